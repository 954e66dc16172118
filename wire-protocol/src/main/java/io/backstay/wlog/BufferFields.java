package io.backstay.wlog;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Reads and writes little-endian fields of a buffer. */
public final class BufferFields {
  private BufferFields() {}

  /** Returns the next bytes as a separate slice, and advances the buffer. */
  public static ByteBuffer nextSlice(ByteBuffer from, int length) {
    ByteBuffer taken = from.slice(from.position(), length).order(ByteOrder.LITTLE_ENDIAN);
    from.position(from.position() + length);
    return taken;
  }

  /** Zero-fills the range between two absolute indexes, which must be a multiple of 8 apart. */
  public static void zero(ByteBuffer bytes, int from, int end) {
    for (int at = from; at < end; at += 8) bytes.putLong(at, 0);
  }
}
