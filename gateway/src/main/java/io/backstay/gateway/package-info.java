/** The gateway: a stateless server for the web console and the HTTP API. */
package io.backstay.gateway;
