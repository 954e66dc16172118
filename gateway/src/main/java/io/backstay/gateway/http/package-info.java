/** The HTTP server: limits, origin checks, routing and static files. */
package io.backstay.gateway.http;
