package io.backstay.pool;

import io.backstay.model.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * What the {@link MirroredMetadataStore} knows about a file.
 *
 * <pre>
 *   1  number of shards; 0 for a small file, whose content follows
 *   8  sizeBytes | 8 stripes | 4 stale | 1 health | 4 for each shard: its disk
 * </pre>
 *
 * @param stripes the stripes from this one on are zero, whatever the shards hold there
 * @param disks by position; empty for a small file
 * @param stale bit mask of the positions that may have missed a write
 * @param content of a small file; otherwise empty
 */
record Inode(
    long sizeBytes, long stripes, List<Integer> disks, int stale, Health health, Bytes content) {
  /** A file that is only appended to stays in its inode up to this size. */
  static final int SMALL_BYTES_MAX = 64 << 10;

  /** The order is part of the format. */
  enum Health {
    FINE,
    /** Some stripe had too few intact units. */
    DAMAGED,
    /** It was damaged, but a write or a returning disk may have healed it. */
    RECHECK
  }

  static Inode small(byte[] content) {
    return new Inode(content.length, 0, List.of(), 0, Health.FINE, Bytes.of(content));
  }

  static Inode striped(
      long sizeBytes, long stripes, List<Integer> disks, int stale, Health health) {
    return new Inode(sizeBytes, stripes, List.copyOf(disks), stale, health, Bytes.of(new byte[0]));
  }

  boolean isSmall() {
    return disks.isEmpty();
  }

  byte[] encode() {
    if (isSmall())
      return ByteBuffer.allocate(1 + (int) sizeBytes).put((byte) 0).put(content.toArray()).array();
    ByteBuffer bytes = ByteBuffer.allocate(22 + 4 * disks.size()).put((byte) disks.size());
    bytes.putLong(sizeBytes).putLong(stripes).putInt(stale).put((byte) health.ordinal());
    disks.forEach(bytes::putInt);
    return bytes.array();
  }

  static Inode decode(byte[] value) {
    if (value[0] == 0) return small(Arrays.copyOfRange(value, 1, value.length));
    ByteBuffer bytes = ByteBuffer.wrap(value);
    List<Integer> disks = new ArrayList<>();
    for (int i = 0; i < value[0]; i++) disks.add(bytes.getInt(22 + 4 * i));
    Health health = Health.values()[value[21]];
    return striped(bytes.getLong(1), bytes.getLong(9), disks, bytes.getInt(17), health);
  }
}
