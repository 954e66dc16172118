package io.backstay.diff;

import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.MalformedDiffException;
import java.nio.ByteBuffer;

/** Caches the last decompressed payload, so that it is decompressed once for all its parts. */
final class LastPayloadCache {
  private static final int FIRST_BYTES = 64 << 10;

  private ByteBuffer buffer = ByteBuffer.allocateDirect(0);
  private boolean filled;

  ByteBuffer decompress(String name, CodecSet codecs, DiffRecord record, ByteBuffer stored)
      throws MalformedDiffException {
    if (!filled) {
      int bytes = record.uncompressedBytes();
      if (buffer.capacity() < bytes)
        buffer = ByteBuffer.allocateDirect(Math.max(bytes, FIRST_BYTES));
      buffer.clear().limit(bytes);
      try {
        codecs.decompress(record, stored, buffer);
      } catch (MalformedDiffException e) {
        throw new MalformedDiffException(
            "%s, sector %d: %s".formatted(name, record.offsetSectors(), e.getMessage()));
      }
      buffer.flip();
      filled = true;
    }
    return buffer.slice();
  }

  void clear() {
    filled = false;
  }
}
