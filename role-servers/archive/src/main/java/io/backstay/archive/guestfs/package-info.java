/**
 * Reads individual files from a point. The point is exposed as a local file, and external tools
 * read its file systems.
 */
package io.backstay.archive.guestfs;
