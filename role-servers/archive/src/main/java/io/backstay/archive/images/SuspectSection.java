package io.backstay.archive.images;

/**
 * A section that a reader found damaged or unreadable. Other images may depend on the same file.
 *
 * @param ownerId the image that the section's full file or base was written for
 */
public record SuspectSection(long ownerId, long number) {}
