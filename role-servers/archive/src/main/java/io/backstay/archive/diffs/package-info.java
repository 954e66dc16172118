/**
 * The history of a volume at an archive: the diffs between its images and later points. {@link
 * io.backstay.archive.diffs.DiffStore} stores them, and {@link io.backstay.archive.diffs.DiffLayer}
 * reads a chain of them as a single diff.
 */
package io.backstay.archive.diffs;
