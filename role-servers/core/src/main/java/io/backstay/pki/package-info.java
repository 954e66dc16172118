/**
 * Issues the certificates of a group: a private CA, one certificate per server, and the signing
 * certificates for the catalog and operators. {@link io.backstay.authority} reads them.
 */
package io.backstay.pki;
