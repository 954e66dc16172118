/**
 * Builds, merges and reads wdiffs. {@link io.backstay.diff.DiffBuilder} builds a wdiff from part of
 * the log, and {@link io.backstay.diff.MergingDiffReader} merges several. {@link
 * io.backstay.diff.SortedDiffWriter} writes a wdiff. {@link io.backstay.diff.SortedDiffReader} and
 * {@link io.backstay.diff.IndexedDiffReader} read the wdiffs of Backstay and walb. All these
 * classes stream extents in address order, so memory use does not depend on the file sizes.
 */
package io.backstay.diff;
