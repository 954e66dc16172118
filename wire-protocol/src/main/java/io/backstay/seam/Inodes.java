package io.backstay.seam;

/** The inodes of a file system. Each file and each directory takes one. */
public record Inodes(long free, long total) {}
