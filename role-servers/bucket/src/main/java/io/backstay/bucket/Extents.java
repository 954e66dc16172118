package io.backstay.bucket;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Receives parts of a volume. Offsets and lengths are in bytes, and multiples of 512. */
public interface Extents {
  /** The buffer's remaining bytes belong at this offset. They lie within one range of 1 MiB. */
  void data(long offset, ByteBuffer bytes) throws IOException;

  void zeroes(long offset, long lengthBytes) throws IOException;

  /** Discards everything, for a download that only verifies. */
  Extents IGNORED =
      new Extents() {
        @Override
        public void data(long offset, ByteBuffer bytes) {}

        @Override
        public void zeroes(long offset, long lengthBytes) {}
      };
}
