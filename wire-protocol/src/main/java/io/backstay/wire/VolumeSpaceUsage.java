package io.backstay.wire;

/**
 * How much data a volume has at one archive, and how much of its disk space is shared.
 *
 * @param protectedBytes the data in its images before compression and sharing, without zeroes, plus
 *     the size of its diffs. A new copy may need this much at first
 * @param exclusiveBytes the disk space that it does not share
 * @param sharedBytes the size of the files that its images share with other images, counted once
 *     for each of its images
 */
public record VolumeSpaceUsage(long protectedBytes, long exclusiveBytes, long sharedBytes) {}
