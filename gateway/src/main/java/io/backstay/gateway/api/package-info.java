/** The routes of /api/v1, by subject. */
package io.backstay.gateway.api;
