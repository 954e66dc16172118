/** Exchanges links for tokens, and verifies tokens. */
package io.backstay.gateway.auth;
