package io.backstay.pool;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * One position of one file, as a sparse file {@code shards/FOLDER/ID} on one disk. Its methods run
 * in the disk's {@link DiskExecutor}, and are thread-safe for different stripes.
 *
 * <pre>
 *   a group:   4 KiB page of tags | 128 units of 16 KiB
 *   the page:  128 tags | "BKSTSHRD" | 8 pool | 8 file | 4 position | 2 length | the archive's name
 *   a tag:     8 number of the write | 4 CRC32C | 4 zero
 * </pre>
 *
 * Trailing zeroes of the file are not stored. The text behind the tags is only for people who
 * examine a disk: each checksum already covers the file, the position and the stripe.
 */
final class Shard {
  static final int GROUP_UNITS = 128;

  /** The pattern of the names of shard files and their folders. */
  static final String NAME = "[0-7][0-9a-f]{15}";

  private static final int PAGE_BYTES = BufferPool.ALIGNMENT_BYTES;
  private static final int TAG_BYTES = 16;
  private static final long GROUP_BYTES = PAGE_BYTES + (long) GROUP_UNITS * StripeUnitBuffer.BYTES;
  private static final byte[] MAGIC = "BKSTSHRD".getBytes(StandardCharsets.US_ASCII);

  /** Files with neighbouring ids share a folder: 1024 at most. */
  private static final int FOLDER_BITS = 10;

  private static final long NO_GROUP = -1;

  final PoolDisk disk;
  final int position;

  private final DiskLabel label;
  private final long file;
  private final CloseableLock lock = new CloseableLock();
  private final AtomicBoolean incomplete = new AtomicBoolean();
  private final AtomicBoolean closing = new AtomicBoolean();
  private final ByteBuffer tags = ByteBuffer.allocate(GROUP_UNITS * TAG_BYTES);
  private long tagsGroup = NO_GROUP;
  private volatile Optional<DiskHandle> handle = Optional.empty();
  private volatile Optional<BlockDevice> device = Optional.empty();
  private boolean prepared;
  private boolean unnamed;
  private volatile boolean unflushed;

  Shard(DiskLabel label, long file, int position, PoolDisk disk) {
    this.label = label;
    this.file = file;
    this.position = position;
    this.disk = disk;
  }

  static String name(long file) {
    return HexFormat.of().toHexDigits(file);
  }

  static String folderName(long file) {
    return name(file >>> FOLDER_BITS << FOLDER_BITS);
  }

  static void delete(DiskHandle handle, long file) throws IOException {
    if (handle.shardDirectory().exists(folderName(file)))
      handle.shardDirectory().child(folderName(file)).delete(name(file));
  }

  private static long offset(long stripe) {
    return stripe / GROUP_UNITS * GROUP_BYTES
        + PAGE_BYTES
        + stripe % GROUP_UNITS * StripeUnitBuffer.BYTES;
  }

  /** Whether, since the last call, the shard was found to lack more than single units. */
  boolean wasIncomplete() {
    return incomplete.getAndSet(false);
  }

  /** Empty if the file does not exist. */
  private Optional<BlockDevice> open(DiskHandle now) throws IOException {
    if (!handle.equals(Optional.of(now))) {
      if (unflushed) incomplete.set(true);
      close();
      handle = Optional.of(now);
      prepared = false;
      unflushed = false;
    }
    if (device.isEmpty()) {
      Directory folder = now.shardDirectory().child(folderName(file));
      if (folder.exists(name(file))) device = Optional.of(folder.openDevice(name(file)));
    }
    return device;
  }

  /** Closes the file. It is opened again when it is needed. */
  void close() {
    try (var _ = lock.acquire()) {
      Optional<BlockDevice> open = device;
      device = Optional.empty();
      tagsGroup = NO_GROUP;
      if (open.isPresent()) open.get().close();
    } catch (IOException e) {
      // Only a flush says whether data is durable, so this error tells nothing new.
    }
  }

  /** Closes the file in its lane. May be called from any thread. */
  void closeAsync() {
    if (device.isEmpty() || closing.getAndSet(true)) return;
    handle
        .orElseThrow()
        .executor()
        .submit(scratch -> {
          closing.set(false);
          close();
        });
  }

  /** Makes the next read fetch its tags from the disk. */
  void invalidateTags() {
    try (var _ = lock.acquire()) {
      tagsGroup = NO_GROUP;
    }
  }

  private void loadTags(BlockDevice open, long group, ByteBuffer scratch) throws IOException {
    if (tagsGroup == group) return;
    tagsGroup = NO_GROUP;
    readPadded(open, group * GROUP_BYTES, scratch.slice(0, PAGE_BYTES));
    tags.put(0, scratch, 0, tags.capacity());
    tagsGroup = group;
  }

  /** An unreadable page is replaced by an empty one, and the whole shard must then be checked. */
  private void loadTagsToChange(BlockDevice open, long group, ByteBuffer scratch) {
    try {
      loadTags(open, group, scratch);
    } catch (IOException e) {
      incomplete.set(true);
      Arrays.fill(tags.array(), (byte) 0);
    }
  }

  private void storeTags(BlockDevice open, long group, ByteBuffer scratch) throws IOException {
    tagsGroup = NO_GROUP;
    byte[] owner = label.owner().getBytes(StandardCharsets.UTF_8);
    ByteBuffer page = scratch.slice(0, PAGE_BYTES).put(tags.array()).put(MAGIC);
    page.putLong(label.pool()).putLong(file).putInt(position);
    StripeUnitBuffer.zero(page.putShort((short) owner.length).put(owner));
    open.write(group * GROUP_BYTES, page.clear());
    tagsGroup = group;
  }

  private static long alignedSize(BlockDevice open) {
    return open.sizeBytes() & -PAGE_BYTES;
  }

  private static void readPadded(BlockDevice open, long offset, ByteBuffer into)
      throws IOException {
    int stored = Math.clamp(alignedSize(open) - offset, 0, into.limit());
    if (stored > 0) open.read(offset, into.slice(0, stored));
    StripeUnitBuffer.zero(into.position(stored));
  }

  /**
   * Reads units of one group into the first slots, and checks them. What cannot be read is marked
   * as not intact. A missing file reads as holes.
   */
  void read(DiskHandle now, ByteBuffer scratch, long stripe, int count, StripeUnitBuffer into)
      throws IOException {
    Optional<BlockDevice> open;
    try (var _ = lock.acquire()) {
      open = open(now);
      if (open.isEmpty()) incomplete.set(true);
      else loadTags(open.get(), stripe / GROUP_UNITS, scratch);
      for (int slot = 0; slot < count; slot++) {
        int at = (int) (stripe % GROUP_UNITS + slot) * TAG_BYTES;
        into.writeNumbers[slot] = open.isEmpty() ? StripeUnitBuffer.HOLE : tags.getLong(at);
        into.checksums[slot] = open.isEmpty() ? 0 : tags.getInt(at + Long.BYTES);
      }
    }
    if (Arrays.stream(into.writeNumbers, 0, count)
        .anyMatch(number -> number != StripeUnitBuffer.HOLE))
      readUnits(open.orElseThrow(), stripe, 0, count, into);
    for (int slot = 0; slot < count; slot++) {
      if (into.writeNumbers[slot] == StripeUnitBuffer.HOLE)
        StripeUnitBuffer.zero(into.slice(slot, 1));
      into.verify(slot, file, position, stripe + slot);
    }
  }

  private static void readUnits(
      BlockDevice open, long stripe, int slot, int count, StripeUnitBuffer into) {
    try {
      readPadded(open, offset(stripe + slot), into.slice(slot, count));
    } catch (IOException e) {
      if (count == 1) into.writeNumbers[slot] = StripeUnitBuffer.INVALID;
      else for (int unit = 0; unit < count; unit++) readUnits(open, stripe, unit, 1, into);
    }
  }

  /**
   * Opens the file for writing. The first time, removes what an earlier process has written beyond
   * the file's stripes but never committed.
   *
   * @param stripes see {@link Inode#stripes}
   */
  BlockDevice openForWrite(DiskHandle now, ByteBuffer scratch, long stripes) throws IOException {
    try (var _ = lock.acquire()) {
      if (open(now).isEmpty() || (stripes == 0 && !prepared)) {
        if (stripes > 0) incomplete.set(true);
        close();
        device =
            Optional.of(now.shardDirectory().child(folderName(file)).createDevice(name(file), 0));
      }
      BlockDevice open = device.orElseThrow();
      if (!prepared || open.sizeBytes() == 0) unnamed = true;
      unflushed = true;
      long end = Math.ceilDiv(open.sizeBytes(), GROUP_BYTES) * GROUP_UNITS;
      if (!prepared && stripes < end) clear(open, scratch, stripes, end);
      prepared = true;
      return open;
    }
  }

  /** Writes units to consecutive stripes of one group, after {@link #openForWrite}. */
  void write(
      BlockDevice open, ByteBuffer scratch, long stripe, StripeUnitBuffer from, int slot, int count)
      throws IOException {
    long group = stripe / GROUP_UNITS;
    ByteBuffer bytes = from.slice(slot, count);
    int used = StripeUnitBuffer.usedBytes(bytes);
    try (var _ = lock.acquire()) {
      long needed = used > 0 ? offset(stripe) + used : group * GROUP_BYTES + PAGE_BYTES;
      long size = Math.ceilDiv(open.refreshSize(), PAGE_BYTES) * PAGE_BYTES;
      if (Math.max(needed, size) > open.sizeBytes()) open.extend(Math.max(needed, size));
      bytes.limit(Math.clamp(open.sizeBytes() - offset(stripe), 0, bytes.limit()));
    }
    if (bytes.hasRemaining()) open.write(offset(stripe), bytes);
    try (var _ = lock.acquire()) {
      loadTagsToChange(open, group, scratch);
      for (int i = 0; i < count; i++) {
        int at = (int) (stripe % GROUP_UNITS + i) * TAG_BYTES;
        tags.putLong(at, from.writeNumbers[slot + i])
            .putInt(at + Long.BYTES, from.checksums[slot + i]);
      }
      storeTags(open, group, scratch);
    }
  }

  /** Turns stripes into holes, after {@link #openForWrite}. */
  void clear(BlockDevice open, ByteBuffer scratch, long from, long to) throws IOException {
    try (var _ = lock.acquire()) {
      long firstWhole = Math.min(to, Math.ceilDiv(from, GROUP_UNITS) * GROUP_UNITS);
      long endWhole = Math.max(firstWhole, to / GROUP_UNITS * GROUP_UNITS);
      clearInGroup(open, scratch, from, firstWhole);
      tagsGroup = NO_GROUP;
      punch(open, firstWhole / GROUP_UNITS * GROUP_BYTES, endWhole / GROUP_UNITS * GROUP_BYTES);
      clearInGroup(open, scratch, endWhole, to);
    }
  }

  private void clearInGroup(BlockDevice open, ByteBuffer scratch, long from, long to)
      throws IOException {
    if (from == to) return;
    loadTagsToChange(open, from / GROUP_UNITS, scratch);
    byte[] before = tags.array().clone();
    int at = (int) (from % GROUP_UNITS) * TAG_BYTES;
    Arrays.fill(tags.array(), at, at + (int) (to - from) * TAG_BYTES, (byte) 0);
    if (!Arrays.equals(before, tags.array())) storeTags(open, from / GROUP_UNITS, scratch);
    punch(open, offset(from), offset(to - 1) + StripeUnitBuffer.BYTES);
  }

  private static void punch(BlockDevice open, long from, long to) throws IOException {
    long end = Math.min(to, alignedSize(open));
    if (from < end) open.zero(from, end - from);
  }

  /**
   * The first stripe from this one on that may have a unit here; {@code Long.MAX_VALUE} if none.
   */
  long nextDataStripe(DiskHandle now, long stripe) throws IOException {
    try (var _ = lock.acquire()) {
      Optional<BlockDevice> open = open(now);
      long page = stripe / GROUP_UNITS * GROUP_BYTES;
      if (open.isEmpty() || page >= alignedSize(open.get())) return Long.MAX_VALUE;
      long data = open.get().nextDataOffset(page);
      if (data >= open.get().sizeBytes()) return Long.MAX_VALUE;
      return Math.max(stripe, data / GROUP_BYTES * GROUP_UNITS);
    }
  }

  /** Whether there are writes that {@link #flush} has not made durable. */
  boolean isUnflushed() {
    return unflushed;
  }

  /** Makes all writes durable, and the file's name. */
  void flush(DiskHandle now) throws IOException {
    try (var _ = lock.acquire()) {
      if (open(now).isEmpty()) incomplete.set(true);
      else device.orElseThrow().flush();
      if (unnamed) {
        now.shardDirectory().child(folderName(file)).sync();
        now.shardDirectory().sync();
      }
      unnamed = false;
      unflushed = false;
    }
  }
}
