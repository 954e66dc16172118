package io.backstay.bucket;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Receives parts of a volume. Offsets and lengths are in bytes, and multiples of 512. */
public interface ExtentSink {
  /** The buffer's remaining bytes belong at this offset. They lie within one range of 1 MiB. */
  void writeData(long offset, ByteBuffer bytes) throws IOException;

  void writeZeroes(long offset, long lengthBytes) throws IOException;

  /** Discards everything, for a download that only verifies. */
  ExtentSink IGNORED =
      new ExtentSink() {
        @Override
        public void writeData(long offset, ByteBuffer bytes) {}

        @Override
        public void writeZeroes(long offset, long lengthBytes) {}
      };
}
