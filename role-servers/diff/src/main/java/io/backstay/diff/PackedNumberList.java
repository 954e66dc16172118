package io.backstay.diff;

import io.backstay.model.Bytes;
import java.util.Arrays;

/** A list of fixed-width little-endian numbers, as used in sidecars. */
final class PackedNumberList {
  private byte[] content = new byte[256];
  private int bytes;

  void addInt(int number) {
    append(number, Integer.BYTES);
  }

  void addLong(long number) {
    append(number, Long.BYTES);
  }

  private void append(long number, int width) {
    if (content.length - bytes < width) content = Arrays.copyOf(content, 2 * content.length);
    for (int i = 0; i < width; i++) content[bytes++] = (byte) (number >>> Byte.SIZE * i);
  }

  PackedNumberList copy() {
    PackedNumberList copy = new PackedNumberList();
    copy.content = content.clone();
    copy.bytes = bytes;
    return copy;
  }

  Bytes toBytes() {
    return Bytes.of(Arrays.copyOf(content, bytes));
  }
}
