package io.backstay.client.file;

import io.backstay.wire.Payload;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** A new file that is written from start to end. Blocks of zeroes become holes. */
final class SparseFileWriter implements Closeable {
  private static final ByteBuffer ZEROES =
      ByteBuffer.allocate(Payload.CHECKSUM_BLOCK).asReadOnlyBuffer();

  private final FileChannel file;
  private long position;

  /**
   * Never opens an existing file, whether directly or through a link. Only the owner has access.
   */
  SparseFileWriter(Path path) throws IOException {
    this.file =
        FileChannel.open(
            path,
            Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
  }

  void write(ByteBuffer bytes) throws IOException {
    for (int from = bytes.position(), at = from; from < bytes.limit(); ) {
      int length = Math.min(ZEROES.capacity(), bytes.limit() - at);
      if (length > 0 && bytes.slice(at, length).mismatch(ZEROES.slice(0, length)) >= 0) {
        at += length;
        continue;
      }
      for (ByteBuffer data = bytes.slice(from, at - from); data.hasRemaining(); )
        position += file.write(data, position);
      skip(length);
      at += length;
      from = at;
    }
  }

  void skip(long lengthBytes) {
    position += lengthBytes;
  }

  long position() {
    return position;
  }

  /** Gives the file its full size, in case it ends with a hole. */
  void finish() throws IOException {
    if (file.size() < position) file.write(ByteBuffer.allocate(1), position - 1);
  }

  void sync() throws IOException {
    file.force(true);
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
