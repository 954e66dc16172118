/** Servers and hosts in the catalog. */
package io.backstay.client.server;
