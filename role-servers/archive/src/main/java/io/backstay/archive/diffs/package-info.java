/**
 * The history of a volume at an archive: the diffs between its images and later points. {@link
 * io.backstay.archive.diffs.DiffStore} stores them, and {@link io.backstay.archive.diffs.DiffLayer}
 * reads a chain of them as a single diff.
 *
 * <p>A diff is either <i>loose</i>, with its own wdiff and sidecar files, or a <i>member</i> of a
 * bundle. <i>The set</i> is the list of diffs that new readers see.
 */
package io.backstay.archive.diffs;
