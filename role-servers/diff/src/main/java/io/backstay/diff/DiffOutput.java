package io.backstay.diff;

import io.backstay.platform.AppendFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;

/** Receives the bytes of a wdiff in order. */
@FunctionalInterface
public interface DiffOutput {
  /** Writes the buffer from its position to its limit. Afterwards, the caller may change it. */
  void write(ByteBuffer bytes) throws IOException;

  /** Appends to a file. The caller must sync it. */
  static DiffOutput to(AppendFile file) {
    return file::append;
  }

  static DiffOutput to(WritableByteChannel channel) {
    return bytes -> {
      while (bytes.hasRemaining()) channel.write(bytes);
    };
  }
}
