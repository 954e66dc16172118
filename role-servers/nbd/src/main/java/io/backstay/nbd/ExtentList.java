package io.backstay.nbd;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;

/** One reply's extents, clipped to the requested range. Merges neighbours of the same kind. */
final class ExtentList implements Export.ExtentConsumer {
  /** Extents beyond this limit are omitted; the client requests them separately. */
  private static final int EXTENTS_MAX = 4096;

  private static final int EXTENT_BYTES = 8;

  /** Start small: most ranges have few extents, and a list is held until the reply is sent. */
  private static final int EXTENTS_FIRST = 16;

  private final int extentsMax;
  private long[] lengths = new long[EXTENTS_FIRST];
  private int[] flags = new int[EXTENTS_FIRST];
  private int count;
  private long bytesLeft;

  private ExtentList(long rangeBytes, int extentsMax) {
    this.bytesLeft = rangeBytes;
    this.extentsMax = extentsMax;
  }

  static ExtentList of(NbdRequest request) {
    boolean isSingleExtent = (request.flags & NbdProtocol.FLAG_REQ_ONE) != 0;
    return new ExtentList(request.lengthBytes, isSingleExtent ? 1 : EXTENTS_MAX);
  }

  @Override
  public void add(long lengthBytes, boolean hole, boolean zero) {
    long length = Math.min(lengthBytes, bytesLeft);
    if (length <= 0) return;
    int kind = (hole ? NbdProtocol.EXTENT_HOLE : 0) | (zero ? NbdProtocol.EXTENT_ZERO : 0);
    if (count > 0 && flags[count - 1] == kind) {
      lengths[count - 1] += length;
    } else if (count < extentsMax) {
      append(length, kind);
    } else {
      // A reply must not have gaps, so later extents must be omitted too.
      bytesLeft = 0;
      return;
    }
    bytesLeft -= length;
  }

  private void append(long length, int kind) {
    if (count == lengths.length) {
      lengths = Arrays.copyOf(lengths, 2 * count);
      flags = Arrays.copyOf(flags, 2 * count);
    }
    lengths[count] = length;
    flags[count++] = kind;
  }

  /** If nothing is known about the range, it counts as data. */
  void finish() {
    if (count == 0) add(bytesLeft, false, false);
  }

  int sizeBytes() {
    return count * EXTENT_BYTES;
  }

  void write(ByteBuf to) {
    for (int i = 0; i < count; i++) to.writeInt((int) lengths[i]).writeInt(flags[i]);
  }
}
