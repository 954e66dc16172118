/**
 * Encrypts an archive's files. Start with {@link io.backstay.archive.encryption.ArchiveEncryption}.
 */
package io.backstay.archive.encryption;
