package io.backstay.client.file;

import io.backstay.files.FileSink;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Writes a copy to a single stream, which cannot look complete before {@link #finish}. */
abstract class StreamSink implements FileSink {
  private final byte[] buffer = new byte[1 << 18];

  abstract void write(byte[] bytes, int length) throws IOException;

  /** Called only if the archive has confirmed that the copy is complete. */
  abstract void finish() throws BackstayException, IOException;

  @Override
  public void write(ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) {
      int length = Math.min(buffer.length, bytes.remaining());
      bytes.get(buffer, 0, length);
      write(buffer, length);
    }
  }

  @Override
  public void writeZeroes(long lengthBytes) throws IOException {
    Arrays.fill(buffer, 0, (int) Math.min(lengthBytes, buffer.length), (byte) 0);
    for (long left = lengthBytes; left > 0; left -= buffer.length)
      write(buffer, (int) Math.min(left, buffer.length));
  }

  @Override
  public void discardAllAndRestart() throws BackstayException {
    throw incompleteError("a file is damaged");
  }

  static BackstayException incompleteError(String problem) {
    return ErrorCode.CORRUPT
        .exception("the download would be incomplete")
        .found(problem)
        .next("to copy whatever can be read: backstay file get");
  }
}
