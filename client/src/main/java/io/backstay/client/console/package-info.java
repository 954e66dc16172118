/** Tokens for the web console and the HTTP API, and the requests that a gateway forwards. */
package io.backstay.client.console;
