package io.backstay.pool;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Iterator;
import java.util.Map;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * A checksummed block of keys and values: a record of the journal, or a page of a {@link
 * SortedTable}.
 *
 * <pre>
 *   4  length of the entries
 *   4  CRC32C of the file's id, the block's offset and the entries
 *   each entry:  2 length of key | key, UTF-8 | 4 length of value | value
 * </pre>
 *
 * An empty value means that the key was deleted. Numbers are big-endian.
 */
final class EntryBlockFormat {
  static final int HEADER_BYTES = 8;

  private EntryBlockFormat() {}

  /** The encoded size of an entry. */
  static int encodedBytes(Map.Entry<String, byte[]> entry) {
    return 6 + entry.getKey().getBytes(StandardCharsets.UTF_8).length + entry.getValue().length;
  }

  static byte[] encode(long file, long offset, Collection<Map.Entry<String, byte[]>> entries) {
    int length = entries.stream().mapToInt(EntryBlockFormat::encodedBytes).sum();
    ByteBuffer block = ByteBuffer.allocate(HEADER_BYTES + length).putInt(length).putInt(0);
    for (Map.Entry<String, byte[]> entry : entries) {
      byte[] key = entry.getKey().getBytes(StandardCharsets.UTF_8);
      block.putShort((short) key.length).put(key);
      block.putInt(entry.getValue().length).put(entry.getValue());
    }
    return block.putInt(4, checksum(file, offset, block.slice(HEADER_BYTES, length))).array();
  }

  /** The block at the start of the buffer, if it is complete and intact. */
  static Optional<ByteBuffer> intactBlock(long file, long offset, ByteBuffer bytes) {
    if (bytes.limit() < HEADER_BYTES) return Optional.empty();
    int length = bytes.getInt(0);
    if (length <= 0 || length > bytes.limit() - HEADER_BYTES) return Optional.empty();
    return Optional.of(bytes.slice(0, HEADER_BYTES + length))
        .filter(
            block -> block.getInt(4) == checksum(file, offset, block.slice(HEADER_BYTES, length)));
  }

  /** Decodes an intact block, one entry at a time. */
  static Iterator<Map.Entry<String, byte[]>> decode(ByteBuffer block) {
    ByteBuffer rest = block.duplicate().position(HEADER_BYTES);
    return new Iterator<>() {
      @Override
      public boolean hasNext() {
        return rest.hasRemaining();
      }

      @Override
      public Map.Entry<String, byte[]> next() {
        byte[] key = new byte[rest.getShort()];
        byte[] value = new byte[rest.get(key).getInt()];
        rest.get(value);
        return Map.entry(new String(key, StandardCharsets.UTF_8), value);
      }
    };
  }

  private static int checksum(long file, long offset, ByteBuffer entries) {
    CRC32C crc = new CRC32C();
    crc.update(ByteBuffer.allocate(16).putLong(file).putLong(offset).flip());
    crc.update(entries);
    return (int) crc.getValue();
  }
}
