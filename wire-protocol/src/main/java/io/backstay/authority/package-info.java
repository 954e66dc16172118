/**
 * Reads the group's certificates, and creates and verifies signatures. Uses only the JDK.
 * Certificates are issued by {@code io.backstay.pki}.
 */
package io.backstay.authority;
