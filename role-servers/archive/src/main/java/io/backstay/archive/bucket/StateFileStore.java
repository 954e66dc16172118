package io.backstay.archive.bucket;

import io.backstay.platform.Directory;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Small files in the archive's own directory, each a CRC32C followed by CBOR. A damaged file is
 * treated as missing. That is safe, because an archive deletes from a bucket only what these files
 * name.
 */
final class StateFileStore {
  private static final Logger LOG = LoggerFactory.getLogger(StateFileStore.class);

  private final Directory directory;

  StateFileStore(Directory directory) {
    this.directory = directory;
  }

  /** The subdirectory's name is durable when this returns. */
  StateFileStore child(String name) throws IOException {
    boolean isNew = !directory.exists(name);
    Directory child = directory.child(name);
    if (isNew) directory.sync();
    return new StateFileStore(child);
  }

  /** The names with this prefix, without the leftovers of interrupted writes. */
  List<String> names(String prefix) throws IOException {
    return directory.list().stream()
        .filter(name -> name.startsWith(prefix) && !name.endsWith(".tmp"))
        .toList();
  }

  <T> Optional<T> read(String name, Class<T> type) throws IOException {
    if (!directory.exists(name)) return Optional.empty();
    byte[] file = directory.read(name);
    byte[] content = Arrays.copyOfRange(file, Math.min(file.length, Integer.BYTES), file.length);
    if (content.length > 0 && ByteBuffer.wrap(file).getInt() == checksum(content))
      return Optional.of(Cbor.read(content, type));
    LOG.warn("{} in {} is damaged and is ignored", name, directory.description());
    return Optional.empty();
  }

  /** Replaces the file atomically. The new content is on disk when this returns. */
  void write(String name, Object value) throws IOException {
    byte[] content = Cbor.write(value);
    directory.writeAtomically(
        name,
        ByteBuffer.allocate(Integer.BYTES + content.length)
            .putInt(checksum(content))
            .put(content)
            .array());
  }

  void delete(String name) throws IOException {
    directory.delete(name);
    directory.sync();
  }

  private static int checksum(byte[] content) {
    CRC32C crc = new CRC32C();
    crc.update(content);
    return (int) crc.getValue();
  }
}
