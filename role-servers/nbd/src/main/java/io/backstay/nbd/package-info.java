/**
 * Serves volumes as block devices to NBD clients: negotiation, requests and replies on Netty's
 * event loops. Volumes implement {@link io.backstay.nbd.Export}.
 */
package io.backstay.nbd;
