package io.backstay.device;

import io.backstay.platform.AppendFile;
import java.io.IOException;
import java.nio.ByteBuffer;

/** An append-only file that uses the page cache. */
final class LinuxAppendFile implements AppendFile {
  private final LinuxFile file;
  private long sizeBytes;

  LinuxAppendFile(LinuxFile file) throws IOException {
    this.file = file;
    this.sizeBytes = file.sizeBytes();
  }

  @Override
  public long sizeBytes() {
    return sizeBytes;
  }

  @Override
  public void append(ByteBuffer content) throws IOException {
    int before = content.remaining();
    try {
      file.write(sizeBytes, content);
    } finally {
      sizeBytes += before - content.remaining();
    }
  }

  @Override
  public void allocate(long bytes) throws IOException {
    if (sizeBytes + bytes == 0) return;
    try {
      // Allocate the whole file, which may have holes if it was copied.
      file.allocate(sizeBytes + bytes);
    } catch (IOException e) {
      file.resize(sizeBytes);
      throw e;
    }
    sizeBytes += bytes;
  }

  @Override
  public void sync() throws IOException {
    file.flush();
  }

  @Override
  public void truncate(long newSizeBytes) throws IOException {
    if (newSizeBytes < 0 || newSizeBytes > sizeBytes) {
      throw new IllegalArgumentException(
          "cannot truncate %s from %d bytes to %d".formatted(file.path(), sizeBytes, newSizeBytes));
    }
    file.resize(newSizeBytes);
    sizeBytes = newSizeBytes;
  }

  @Override
  public void close() throws IOException {
    file.close();
  }

  @Override
  public String toString() {
    return file.path();
  }
}
