/**
 * Diff files in walb's formats, sorted and indexed, so that walb-tools and Backstay can read each
 * other's files. Backstay stores additional metadata for each diff in a separate file ({@link
 * io.backstay.wdiff.DiffSidecar}). Positions and lengths are in sectors of 512 bytes; integers are
 * little-endian.
 */
package io.backstay.wdiff;
