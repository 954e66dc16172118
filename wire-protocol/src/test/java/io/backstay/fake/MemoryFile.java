package io.backstay.fake;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.random.RandomGenerator;

/**
 * The bytes of a file or block device, and their possible states after a loss of power.
 *
 * <p><b>Chunks.</b> Bytes are in chunks of 4 KiB. All-zero chunks are not stored. The array of a
 * chunk never changes: a write replaces it. So copies and older versions share arrays and need no
 * memory.
 *
 * <p><b>Versions.</b> A chunk written since the last flush keeps its older versions, the durable
 * one first. After a loss of power, each chunk, or each of its sectors of 512 bytes, has one of
 * these versions: so writes can be lost, torn or reordered. A successful flush deletes the older
 * versions.
 *
 * <p><b>Failed flush.</b> As with a real kernel, later flushes do not rewrite the data of a failed
 * one. Its sectors are doomed: they stay uncertain, even after successful flushes, until they are
 * written again (rule L3).
 *
 * <p>Not thread-safe: {@link MemoryDisk} holds its lock during every call.
 */
final class MemoryFile implements MemoryInode {
  static final int CHUNK_BYTES = 4096;
  static final int SECTOR_BYTES = 512;
  private static final int SECTORS = CHUNK_BYTES / SECTOR_BYTES;
  private static final int ALL_SECTORS = (1 << SECTORS) - 1;

  /**
   * Maximum number of older versions of a chunk. If there are more, the oldest ones are dropped,
   * but not the durable one.
   */
  private static final int VERSIONS_MAX = 4;

  private static final byte[] ZEROES = new byte[CHUNK_BYTES];

  /** The possible versions of a chunk after a loss of power, except for its current content. */
  private static final class History {
    final List<byte[]> older = new ArrayList<>();
    int doomedSectors;
  }

  private final long inode;
  private final boolean blockDevice;
  private final TreeMap<Long, byte[]> chunks = new TreeMap<>();
  private final TreeMap<Long, History> unflushed = new TreeMap<>();
  private long sizeBytes;
  private long durableSizeBytes;
  private long changes;
  private boolean everLinked;
  private Optional<MemoryOpenFile> writer = Optional.empty();
  private final List<MemoryOpenFile> writers = new ArrayList<>();

  private MemoryFile(long inode, boolean blockDevice, long sizeBytes) {
    this.inode = inode;
    this.blockDevice = blockDevice;
    this.sizeBytes = sizeBytes;
    this.durableSizeBytes = sizeBytes;
  }

  static MemoryFile file(long inode) {
    return new MemoryFile(inode, false, 0);
  }

  static MemoryFile blockDevice(long inode, long sizeBytes) {
    return new MemoryFile(inode, true, sizeBytes);
  }

  /** A frozen copy, which shares the chunks. */
  MemoryFile copy(long inode) {
    MemoryFile copy = new MemoryFile(inode, false, sizeBytes);
    copy.chunks.putAll(chunks);
    return copy;
  }

  /** A copy with the same inode, in which everything is durable. */
  MemoryFile durableCopy() {
    MemoryFile copy = new MemoryFile(inode, blockDevice, sizeBytes);
    copy.chunks.putAll(chunks);
    copy.changes = changes;
    copy.everLinked = everLinked;
    return copy;
  }

  /** A copy that has lost its power. This file does not change. */
  MemoryFile copyAfterPowerLoss(RandomGenerator random) {
    MemoryFile copy = durableCopy();
    copy.unflushed.putAll(unflushed);
    copy.durableSizeBytes = durableSizeBytes;
    copy.losePower(random);
    return copy;
  }

  @Override
  public long inode() {
    return inode;
  }

  /** If false, the file has at most one name, which saves searching for others. */
  boolean wasEverLinked() {
    return everLinked;
  }

  void markLinked() {
    everLinked = true;
  }

  boolean isBlockDevice() {
    return blockDevice;
  }

  long sizeBytes() {
    return sizeBytes;
  }

  /** Whether a live process has opened the block device for writing. */
  boolean isClaimed() {
    return writer.isPresent() && writer.get().isOpen();
  }

  void claim(MemoryOpenFile by) {
    writer = Optional.of(by);
  }

  /** Whether another process has opened it for writing. */
  boolean hasOtherWriter(MemoryDisk.Mount process) {
    writers.removeIf(file -> !file.isOpen());
    return writers.stream().anyMatch(file -> !file.isOwnedBy(process));
  }

  void write(MemoryOpenFile by) {
    writers.removeIf(file -> !file.isOpen());
    writers.add(by);
  }

  /** Increases with every change of bytes or size. */
  long changes() {
    return changes;
  }

  long usedBytes() {
    return blockDevice ? 0 : (long) chunks.size() * CHUNK_BYTES;
  }

  void read(long offset, ByteBuffer into) {
    long at = offset;
    while (into.hasRemaining()) {
      int from = (int) (at % CHUNK_BYTES);
      int length = Math.min(CHUNK_BYTES - from, into.remaining());
      into.put(chunks.getOrDefault(at / CHUNK_BYTES, ZEROES), from, length);
      at += length;
    }
  }

  /**
   * Writes bytes until the buffer is empty or the space is used up. Extends the file if necessary.
   *
   * @param freeBytes space for new chunks
   */
  void write(long offset, ByteBuffer from, long freeBytes) {
    long at = offset;
    long free = freeBytes;
    while (from.hasRemaining()) {
      long index = at / CHUNK_BYTES;
      byte[] old = chunks.get(index);
      if (old == null && (free -= CHUNK_BYTES) < 0) break;
      int start = (int) (at % CHUNK_BYTES);
      int length = Math.min(CHUNK_BYTES - start, from.remaining());
      byte[] content = old == null ? new byte[CHUNK_BYTES] : old.clone();
      from.get(content, start, length);
      put(index, content, sectors(start, length));
      at += length;
    }
    sizeBytes = Math.max(sizeBytes, at);
  }

  /** Extends the file with allocated all-zero chunks. Durable immediately. */
  boolean allocate(long bytes, long freeBytes) {
    long end = (sizeBytes + bytes + CHUNK_BYTES - 1) / CHUNK_BYTES;
    if ((end - chunks.headMap(end).size()) * CHUNK_BYTES > freeBytes) return false;
    for (long index = 0; index < end; index++) chunks.putIfAbsent(index, ZEROES);
    resizeDurably(sizeBytes + bytes);
    return true;
  }

  void zero(long offset, long lengthBytes) {
    long end = offset + lengthBytes;
    long first = offset / CHUNK_BYTES;
    long last = (end + CHUNK_BYTES - 1) / CHUNK_BYTES;
    TreeSet<Long> touched = new TreeSet<>(chunks.subMap(first, last).keySet());
    // Zero sectors whose flush failed must also be rewritten.
    touched.addAll(unflushed.subMap(first, last).keySet());
    for (long index : touched) {
      int start = (int) Math.max(0, offset - index * CHUNK_BYTES);
      int stop = (int) Math.min(CHUNK_BYTES, end - index * CHUNK_BYTES);
      byte[] content = chunks.getOrDefault(index, ZEROES).clone();
      Arrays.fill(content, start, stop, (byte) 0);
      put(index, content, sectors(start, stop - start));
    }
    changes++;
  }

  void resize(long newSizeBytes) {
    if (newSizeBytes < sizeBytes) zero(newSizeBytes, sizeBytes - newSizeBytes);
    sizeBytes = newSizeBytes;
    changes++;
  }

  /** Like {@link #resize}, but durable immediately. */
  void resizeDurably(long newSizeBytes) {
    resize(newSizeBytes);
    durableSizeBytes = newSizeBytes;
  }

  /** Position of the first chunk at or after the offset, or the file's size. */
  long nextData(long offset) {
    Long index = chunks.ceilingKey(offset / CHUNK_BYTES);
    return index == null ? sizeBytes : Math.min(sizeBytes, Math.max(offset, index * CHUNK_BYTES));
  }

  void flush() {
    unflushed
        .entrySet()
        .removeIf(entry -> {
          History history = entry.getValue();
          byte[] now = chunks.getOrDefault(entry.getKey(), ZEROES);
          history.older.replaceAll(old -> mixed(now, old, history.doomedSectors));
          return history.doomedSectors == 0;
        });
    durableSizeBytes = sizeBytes;
  }

  void failFlush() {
    for (History history : unflushed.values()) history.doomedSectors = ALL_SECTORS;
  }

  /** Flips a bit permanently: not even a power loss restores the old value. */
  void flipBit(long offset, int bit) {
    long index = offset / CHUNK_BYTES;
    int at = (int) (offset % CHUNK_BYTES);
    chunks.put(index, flipped(chunks.getOrDefault(index, ZEROES), at, bit));
    History history = unflushed.get(index);
    if (history != null) history.older.replaceAll(old -> flipped(old, at, bit));
  }

  @Override
  public void losePower(RandomGenerator random) {
    double keep = keepProbability(random);
    for (Map.Entry<Long, History> entry : unflushed.entrySet()) {
      store(entry.getKey(), survivor(entry.getKey(), entry.getValue(), keep, random));
    }
    unflushed.clear();
    long low = Math.min(durableSizeBytes, sizeBytes);
    long high = Math.max(durableSizeBytes, sizeBytes);
    long size = random.nextDouble() < keep ? sizeBytes : durableSizeBytes;
    resizeDurably(random.nextInt(3) == 0 ? low + random.nextLong(high - low + 1) : size);
    unflushed.clear();
  }

  /**
   * Either no changes, all changes or some of them: in practice, the extremes are the most common.
   */
  static double keepProbability(RandomGenerator random) {
    return switch (random.nextInt(4)) {
      case 0 -> 0;
      case 1 -> 1;
      default -> random.nextDouble();
    };
  }

  private byte[] survivor(long index, History history, double keep, RandomGenerator random) {
    byte[] now = chunks.getOrDefault(index, ZEROES);
    if (random.nextInt(4) > 0) return version(now, history, keep, random);
    byte[] torn = new byte[CHUNK_BYTES];
    for (int sector = 0; sector < SECTORS; sector++) {
      byte[] version = version(now, history, keep, random);
      System.arraycopy(version, sector * SECTOR_BYTES, torn, sector * SECTOR_BYTES, SECTOR_BYTES);
    }
    return torn;
  }

  private static byte[] version(byte[] now, History history, double keep, RandomGenerator random) {
    if (random.nextDouble() < keep) return now;
    // The durable version is as likely as all later ones together.
    boolean durable = random.nextBoolean();
    return history.older.get(durable ? 0 : random.nextInt(history.older.size()));
  }

  private void put(long index, byte[] content, int sectors) {
    History history = unflushed.computeIfAbsent(index, fresh -> new History());
    history.older.add(chunks.getOrDefault(index, ZEROES));
    if (history.older.size() > VERSIONS_MAX) history.older.remove(1);
    history.doomedSectors &= ~sectors;
    store(index, content);
    changes++;
  }

  private void store(long index, byte[] content) {
    if (Arrays.equals(content, ZEROES)) chunks.remove(index);
    else chunks.put(index, content);
  }

  private static byte[] flipped(byte[] old, int at, int bit) {
    byte[] rotten = old.clone();
    rotten[at] = (byte) (rotten[at] ^ 1 << bit);
    return rotten;
  }

  /** The current content, in which doomed sectors have an older version. */
  private static byte[] mixed(byte[] now, byte[] old, int doomedSectors) {
    if (doomedSectors == ALL_SECTORS) return old;
    byte[] mixed = now.clone();
    for (int sector = 0; sector < SECTORS; sector++) {
      if ((doomedSectors >>> sector & 1) == 1) {
        System.arraycopy(old, sector * SECTOR_BYTES, mixed, sector * SECTOR_BYTES, SECTOR_BYTES);
      }
    }
    return mixed;
  }

  /** One bit for each sector that a range of a chunk touches. */
  private static int sectors(int start, int length) {
    int first = start / SECTOR_BYTES;
    int last = (start + length - 1) / SECTOR_BYTES;
    return (1 << last + 1) - (1 << first);
  }
}
