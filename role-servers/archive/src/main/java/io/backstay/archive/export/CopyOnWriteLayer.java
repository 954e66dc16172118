package io.backstay.archive.export;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.platform.Directory;
import io.backstay.platform.NoSpaceException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores what clients write to a writable export, in three files of the export's directory:
 *
 * <pre>
 *   data   a sparse file as long as the point: the data of changed blocks, at their own offset
 *   map    {@link DurableChangeMapFile}: which blocks are changed, as of the last flush
 *   live   {@link LiveChangeMapFile}: which are changed now, valid across process restarts until the host reboots
 * </pre>
 *
 * <p><b>A write.</b> If an unchanged block is written only in part, the rest is first copied from
 * the point. The data is written to the data file. The bits are then set in the live map, and
 * finally in the in-memory map that serves reads. A block is therefore read either entirely from
 * the point or entirely from the data file. Data whose bit is not set is ignored. The write is
 * acknowledged only after these steps, so it survives a process crash.
 *
 * <p><b>A flush.</b> The current bits are copied, the data file is flushed, and then the bits are
 * written to the map file, which is flushed, too. After a loss of power, the live map is not valid,
 * and every block marked in the map file is complete. No flushed data is lost. A 4 KiB block with
 * unflushed changes reverts to the point's data, unless an earlier change to it was flushed; in
 * that case each of its sectors may be old or new.
 *
 * <p><b>A failed flush</b> is not retried, because the retry would succeed even though data is
 * lost. All later writes and flushes fail, even after a process restart. After a power loss, the
 * flushed data is served.
 *
 * <p>Only one thread may write at a time, and one other thread may flush concurrently. Any thread
 * may read.
 */
final class CopyOnWriteLayer implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(CopyOnWriteLayer.class);

  private static final String DATA = "data";
  private static final String MAP = "map";
  private static final String LIVE = "live";

  /** What to tell the operator if the files are damaged. */
  static final String ADVICE = "the changes are lost; close the export and open it again";

  private static final int ZERO_BYTES = 256 << 10;

  /** Number of map pages that a flush holds in memory at a time (1 MiB). */
  private static final int FLUSH_BATCH = 256;

  interface BackingImage {
    long sizeBytes();

    void read(long offset, ByteBuffer into) throws IOException;
  }

  /** Number of bytes written between free-space checks. */
  private static final long SPACE_CHECK_BYTES = 1 << 20;

  private final Directory directory;
  private final BackingImage backing;
  private final BlockDevice data;
  private final DurableChangeMapFile file;
  private final LiveChangeMapFile live;
  private final ChangeMap map;
  private final CloseableLock flushLock = new CloseableLock();
  private final ByteBuffer block = ByteBuffer.allocateDirect(ChangeMap.BLOCK_BYTES);
  private final ByteBuffer zeroes = ByteBuffer.allocateDirect(ZERO_BYTES);
  private volatile Optional<IOException> failure = Optional.empty();

  /** Bytes written since the last check. Used only by the writing thread. */
  private long writtenBytes = SPACE_CHECK_BYTES;

  private CopyOnWriteLayer(
      Directory directory,
      BackingImage backing,
      BlockDevice data,
      DurableChangeMapFile file,
      LiveChangeMapFile live,
      ChangeMap map) {
    this.directory = directory;
    this.backing = backing;
    this.data = data;
    this.file = file;
    this.live = live;
    this.map = map;
  }

  /** Creates the files with no changes recorded. They are durable when this returns. */
  static void create(Directory directory, long sizeBytes) throws IOException {
    int pages = ChangeMap.pageCount(sizeBytes);
    directory.createDevice(DATA, ChangeMap.blockCount(sizeBytes) * ChangeMap.BLOCK_BYTES).close();
    directory.createDevice(MAP, DurableChangeMapFile.sizeBytes(pages)).close();
    directory.sync();
  }

  /**
   * @param bootId identifies the current boot of the host
   */
  static CopyOnWriteLayer open(
      Directory directory,
      DeviceProvider devices,
      String bootId,
      BackingImage backing,
      ChangeMapCache recent)
      throws IOException {
    List<Closeable> opened = new ArrayList<>();
    try {
      int pages = ChangeMap.pageCount(backing.sizeBytes());
      BlockDevice data = open(directory, devices, DATA, opened);
      requireSize(data, ChangeMap.blockCount(backing.sizeBytes()) * ChangeMap.BLOCK_BYTES);
      BlockDevice flushed = open(directory, devices, MAP, opened);
      requireSize(flushed, DurableChangeMapFile.sizeBytes(pages));
      DurableChangeMapFile file = DurableChangeMapFile.open(flushed);
      LiveChangeMapFile live = live(directory, devices, bootId, backing.sizeBytes(), opened);
      ChangeMap map = new ChangeMap(new FilePageStore(live, file), recent, live.pages());
      return new CopyOnWriteLayer(directory, backing, data, file, live, map);
    } catch (IOException | RuntimeException e) {
      for (Closeable closeable : opened) closeable.close();
      throw e;
    }
  }

  private static LiveChangeMapFile live(
      Directory directory,
      DeviceProvider devices,
      String bootId,
      long sizeBytes,
      List<Closeable> opened)
      throws IOException {
    if (directory.exists(LIVE)) {
      BlockDevice found = open(directory, devices, LIVE, opened);
      requireSize(found, LiveChangeMapFile.sizeBytes(ChangeMap.pageCount(sizeBytes)));
      Optional<LiveChangeMapFile> adopted = LiveChangeMapFile.recover(found, bootId);
      if (adopted.isPresent()) return adopted.get();
      found.close();
    }
    directory
        .createDevice(LIVE, LiveChangeMapFile.sizeBytes(ChangeMap.pageCount(sizeBytes)))
        .close();
    return LiveChangeMapFile.create(open(directory, devices, LIVE, opened), bootId);
  }

  /**
   * The map on disk. A page that has changed since the host booted is in the live map, along with
   * all its earlier changes. Any other page is read from the map file; this is safe because no
   * flush can be writing that page.
   */
  private static final class FilePageStore implements ChangeMap.PageStore {
    private final LiveChangeMapFile live;
    private final DurableChangeMapFile flushed;

    FilePageStore(LiveChangeMapFile live, DurableChangeMapFile flushed) {
      this.live = live;
      this.flushed = flushed;
    }

    @Override
    public Optional<long[]> read(int number) throws IOException {
      Optional<long[]> now = live.read(number);
      return now.isPresent() ? now : flushed.read(number);
    }

    @Override
    public void write(int number, long[] blocks) throws IOException {
      live.write(number, blocks);
    }
  }

  /** Uses the page cache, so that written data can be read back without waiting for the disk. */
  private static BlockDevice open(
      Directory directory, DeviceProvider devices, String name, List<Closeable> opened)
      throws IOException {
    String path = directory.description() + "/" + name;
    if (!directory.exists(name)) throw new IOException("%s is missing: %s".formatted(path, ADVICE));
    BlockDevice device = devices.openExclusive(path, CacheMode.CACHED);
    opened.add(device);
    return device;
  }

  private static void requireSize(BlockDevice file, long bytes) throws IOException {
    if (file.sizeBytes() == bytes) return;
    throw new IOException(
        "%s has %d bytes, %d were expected: %s".formatted(file, file.sizeBytes(), bytes, ADVICE));
  }

  // ---- changes

  void write(long offset, List<ByteBuffer> bytes) throws IOException {
    requireHealthy();
    long end = offset;
    for (ByteBuffer piece : bytes) end += piece.remaining();
    requireSpace(offset, end);
    copyUpEdges(offset, end);
    long at = offset;
    for (ByteBuffer piece : bytes) {
      int length = piece.remaining();
      data.write(at, piece.duplicate());
      at += length;
    }
    mark(offset, end);
  }

  /** Makes the range read as zeroes and frees its space. */
  void trim(long offset, long lengthBytes) throws IOException {
    requireHealthy();
    copyUpEdges(offset, offset + lengthBytes);
    // Zero even unchanged blocks: they may hold data from a write that a power loss interrupted.
    data.zero(offset, lengthBytes);
    mark(offset, offset + lengthBytes);
  }

  /** Like {@link #trim}, but the space stays allocated. */
  void writeZeroes(long offset, long lengthBytes) throws IOException {
    requireHealthy();
    requireSpace(offset, offset + lengthBytes);
    copyUpEdges(offset, offset + lengthBytes);
    for (long done = 0; done < lengthBytes; done += ZERO_BYTES) {
      int length = (int) Math.min(ZERO_BYTES, lengthBytes - done);
      data.write(offset + done, zeroes.slice(0, length));
    }
    mark(offset, offset + lengthBytes);
  }

  private void requireSpace(long offset, long end) throws IOException {
    writtenBytes += end - offset;
    if (writtenBytes < SPACE_CHECK_BYTES) return;
    try {
      directory.requireSpace(end - offset);
      writtenBytes = 0;
    } catch (NoSpaceException e) {
      // An overwrite needs no new space, unless the block was trimmed.
      if (!isStored(offset, end)) throw e;
    }
  }

  private boolean isStored(long offset, long end) throws IOException {
    for (long at = offset;
        at < end;
        at = (at / ChangeMap.BLOCK_BYTES + 1) * ChangeMap.BLOCK_BYTES) {
      if (!map.isChanged(at / ChangeMap.BLOCK_BYTES) || data.nextDataOffset(at) != at) return false;
    }
    return true;
  }

  private void copyUpEdges(long offset, long end) throws IOException {
    if (offset % ChangeMap.BLOCK_BYTES != 0) copyUp(offset / ChangeMap.BLOCK_BYTES);
    if (end % ChangeMap.BLOCK_BYTES != 0 && end != backing.sizeBytes())
      copyUp(end / ChangeMap.BLOCK_BYTES);
  }

  /** Copies a block from the point to the data file, before a partial write to that block. */
  private void copyUp(long number) throws IOException {
    if (map.isChanged(number)) return;
    long at = number * ChangeMap.BLOCK_BYTES;
    block.clear().limit((int) Math.min(ChangeMap.BLOCK_BYTES, backing.sizeBytes() - at));
    backing.read(at, block);
    data.write(at, block.flip());
  }

  private void mark(long offset, long end) throws IOException {
    map.markChanged(offset / ChangeMap.BLOCK_BYTES, ChangeMap.blockCount(end));
  }

  /** All earlier writes are durable when this returns. */
  void flush() throws IOException {
    try (var _ = flushLock.acquire()) {
      requireHealthy();
      BitSet changed = map.takeUnflushed();
      boolean done = false;
      try {
        flush(changed);
        done = true;
      } finally {
        if (!done) map.restoreUnflushed(changed);
      }
    }
  }

  /**
   * Snapshots the map pages before flushing the data, so that the snapshot excludes later writes.
   */
  private void flush(BitSet changed) throws IOException {
    int next = changed.nextSetBit(0);
    do {
      Map<Integer, long[]> pages = new TreeMap<>();
      for (; next >= 0 && pages.size() < FLUSH_BATCH; next = changed.nextSetBit(next + 1))
        pages.put(next, map.page(next));
      flushOrFail(data::flush);
      file.write(pages);
    } while (next >= 0);
    if (!changed.isEmpty()) flushOrFail(file::flush);
  }

  private interface FlushAction {
    void run() throws IOException;
  }

  private void flushOrFail(FlushAction flush) throws IOException {
    try {
      flush.run();
    } catch (IOException e) {
      fail(e);
      throw e;
    }
  }

  private void fail(IOException cause) {
    failure = Optional.of(cause);
    try {
      live.recordFailedFlush();
    } catch (IOException e) {
      LOG.error("could not record that a flush failed", e);
    }
  }

  private void requireHealthy() throws IOException {
    if (failure.isPresent())
      throw new IOException("a flush failed before: " + failure.get().getMessage(), failure.get());
  }

  Optional<IOException> failure() {
    return failure;
  }

  // ---- reading

  ChangeMap map() {
    return map;
  }

  /** Like {@link BlockDevice#readCached}, for changed blocks. */
  boolean readCached(long offset, ByteBuffer into) throws IOException {
    return data.readCached(offset, into);
  }

  /** Fills the buffer from changed blocks. */
  void read(long offset, ByteBuffer into) throws IOException {
    data.read(offset, into);
  }

  /** Like {@link BlockDevice#nextDataOffset}, for changed blocks. */
  long nextData(long offset) throws IOException {
    return data.nextDataOffset(offset);
  }

  /** Unflushed changes survive a process restart, but not a host reboot. */
  @Override
  public void close() throws IOException {
    try (data;
        file) {
      map.evictPages();
      live.close();
    }
  }
}
