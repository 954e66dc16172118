package io.backstay.sim;

import java.io.IOException;
import java.util.Arrays;
import java.util.random.RandomGenerator;

/** The data of a volume at one moment, in the model. Versions share equal ranges. */
final class ModelImage {
  static final int RANGE_BYTES = 1 << 20;
  private static final int BLOCK_BYTES = 64 * 1024;

  private final long sizeBytes;
  private final byte[][] ranges;

  private ModelImage(long sizeBytes, byte[][] ranges) {
    this.sizeBytes = sizeBytes;
    this.ranges = ranges;
  }

  /** Random data interspersed with zeroes: single blocks, whole ranges and long stretches. */
  static ModelImage random(long sizeBytes, RandomGenerator random) {
    byte[][] ranges = new byte[(int) ((sizeBytes + RANGE_BYTES - 1) / RANGE_BYTES)][];
    double zeroRanges = random.nextDouble() * 0.6;
    for (int i = 0; i < ranges.length; i++) {
      int length = (int) Math.min(RANGE_BYTES, sizeBytes - (long) i * RANGE_BYTES);
      ranges[i] = new byte[length];
      if (random.nextDouble() < zeroRanges) continue;
      for (int at = 0; at < length; at += BLOCK_BYTES) {
        if (random.nextInt(3) > 0) fill(ranges[i], at, random);
      }
    }
    return new ModelImage(sizeBytes, ranges);
  }

  /** Usually random data, sometimes only a few bytes of a block. */
  private static void fill(byte[] range, int at, RandomGenerator random) {
    int length = Math.min(BLOCK_BYTES, range.length - at);
    if (random.nextInt(8) == 0) {
      range[at + random.nextInt(length)] = 1;
      return;
    }
    byte[] block = new byte[length];
    random.nextBytes(block);
    System.arraycopy(block, 0, range, at, length);
  }

  long sizeBytes() {
    return sizeBytes;
  }

  int ranges() {
    return ranges.length;
  }

  byte[] range(int i) {
    return ranges[i];
  }

  /** The same image with one range replaced. */
  ModelImage withRange(int i, byte[] range) {
    byte[][] next = ranges.clone();
    next[i] = range;
    return new ModelImage(sizeBytes, next);
  }

  /** New content for a range: different blocks, or zeroes. */
  byte[] mutateRange(int i, RandomGenerator random) {
    byte[] range = ranges[i].clone();
    int at = random.nextInt((range.length + BLOCK_BYTES - 1) / BLOCK_BYTES) * BLOCK_BYTES;
    if (random.nextInt(4) == 0) Arrays.fill(range, (byte) 0);
    else fill(range, at, random);
    // Each change must really change the data.
    if (Arrays.equals(range, ranges[i])) range[at] ^= 0x55;
    return range;
  }

  /** A file or a stored image. */
  interface RangeReader {
    /** The range at this offset, which is short at the end of the data. */
    byte[] read(long offset) throws IOException;
  }

  /** Position of the first range that differs from the stored data below {@code upTo}, or -1. */
  long firstDifference(RangeReader stored, long upTo) throws IOException {
    for (int i = 0; i < ranges.length && (long) i * RANGE_BYTES < upTo; i++) {
      long from = (long) i * RANGE_BYTES;
      byte[] found = stored.read(from);
      int length = (int) Math.min(ranges[i].length, upTo - from);
      if (found.length < length || !Arrays.equals(found, 0, length, ranges[i], 0, length))
        return from;
    }
    return -1;
  }
}
