package io.backstay.storage.log;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.SuperSector;
import io.backstay.wlog.SuperSectorPair;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** A log device in walb's format: a super sector, and a ring addressed by lsid. */
final class LogDevice implements Closeable {
  /** Minimum device size: enough for the first super sector. */
  static final int BYTES_MIN = SuperSectorPair.HEAD_OFFSET_BYTES + SuperSectorPair.HEAD_BYTES;

  private static final int ZERO_BYTES = 1 << 20;

  private final BlockDevice device;
  private final LogLayout layout;
  private final CloseableLock flushLock = new CloseableLock();
  private Optional<IOException> flushFailure = Optional.empty();
  private Optional<TailMemory> tail = Optional.empty();
  private volatile SuperSector superSector;

  private LogDevice(BlockDevice device, SuperSector superSector) {
    this.device = device;
    this.layout = superSector.layout();
    this.superSector = superSector;
  }

  /**
   * @throws MalformedLogException if it is not a log device
   */
  static LogDevice open(BlockDevice device) throws IOException {
    ByteBuffer head = BufferPool.allocateAligned(SuperSectorPair.HEAD_BYTES);
    device.read(SuperSectorPair.HEAD_OFFSET_BYTES, head);
    SuperSector found = SuperSectorPair.read(head.flip()).validSector();
    if (found.blockBytes() != LogLayout.LOG_BLOCK) {
      throw new MalformedLogException(
          "%s has a block size of %d bytes, but this release supports only %d"
              .formatted(device, found.blockBytes(), LogLayout.LOG_BLOCK));
    }
    if (found.layout().sizeBytes() > device.sizeBytes()) {
      throw new MalformedLogException(
          "%s has %d bytes, but its super sector says %d"
              .formatted(device, device.sizeBytes(), found.layout().sizeBytes()));
    }
    return new LogDevice(device, found);
  }

  /**
   * Initialises a log device, destroying its previous content. The whole device is overwritten with
   * zeroes, so that no later flush has to change the file's extents. The super sectors are written
   * last. Durable when this returns.
   */
  static LogDevice format(BlockDevice device, SuperSector sector) throws IOException {
    LogDevice log = new LogDevice(device, sector);
    log.writeZeroes(0, sector.layout().sizeBytes());
    log.flush();
    log.writeSuperSector(sector);
    return log;
  }

  /** As {@link #format(BlockDevice, SuperSector)}, for the device of a new volume. */
  static SuperSector format(LogContext context, long volumeBytes) throws IOException {
    try (BlockDevice device =
        context.devices().openExclusive(context.logPath(), CacheMode.DIRECT)) {
      LogLayout layout = LogLayout.forDevice(LogLayout.LOG_BLOCK, device.sizeBytes());
      long needed = (long) LogRingAllocator.RING_TAILS_MIN * context.settings().tailBlocks();
      if (layout.ringBlocks() < needed) {
        throw new IOException(
            "%s has space for a log of %d blocks, but a tail of %d KiB requires %d: enlarge the log or shrink the tail"
                .formatted(
                    device, layout.ringBlocks(), context.settings().tailBytes() >> 10, needed));
      }
      SuperSector sector =
          SuperSector.forEmptyLog(
              layout,
              context.env().random().nextInt(),
              LogOpener.newSessionUuid(context),
              truncateVolumeName(context.volume()),
              0,
              volumeBytes / LogLayout.SECTOR_BYTES);
      return format(device, sector).superSector();
    }
  }

  /** The volume's name, shortened to the length that fits into a super sector. */
  static String truncateVolumeName(String volume) {
    return volume.substring(0, Math.min(31, volume.length()));
  }

  LogLayout layout() {
    return layout;
  }

  /** The durable super sector. */
  SuperSector superSector() {
    return superSector;
  }

  /** Durably writes both copies of the super sector: copy 2, then copy 1. */
  void writeSuperSector(SuperSector sector) throws IOException {
    ByteBuffer block = BufferPool.allocateAligned(LogLayout.LOG_BLOCK);
    sector.write(block);
    device.write(layout.secondSuperOffsetBytes(), block.flip());
    flush();
    device.write(LogLayout.FIRST_SUPER_BYTES, block.rewind());
    flush();
    superSector = sector;
  }

  void read(long lsid, ByteBuffer blocks) throws IOException {
    forEachSegment(lsid, blocks, device::read);
  }

  /** The data is durable only after {@link #flush}. */
  void write(long lsid, ByteBuffer blocks) throws IOException {
    forEachSegment(lsid, blocks, device::write);
  }

  private interface SegmentAction {
    void apply(long offset, ByteBuffer bytes) throws IOException;
  }

  /** Splits the I/O at the point where the ring wraps. */
  private void forEachSegment(long lsid, ByteBuffer blocks, SegmentAction segmentAction)
      throws IOException {
    long at = lsid;
    while (blocks.hasRemaining()) {
      int length =
          (int) Math.min(blocks.remaining(), layout.blocksToRingEnd(at) * LogLayout.LOG_BLOCK);
      segmentAction.apply(layout.physicalOffsetBytes(at), blocks.slice(blocks.position(), length));
      blocks.position(blocks.position() + length);
      at += length / LogLayout.LOG_BLOCK;
    }
  }

  /**
   * Makes all writes durable. After one failure, all later flushes fail too, because the device
   * might otherwise report success even though data was lost.
   */
  void flush() throws IOException {
    flushLock.lock();
    try {
      if (flushFailure.isPresent())
        throw new IOException(
            "an earlier flush of %s failed: %s".formatted(device, flushFailure.get().getMessage()),
            flushFailure.get());
      tail.ifPresent(memory -> memory.setFlushMark(TailMemory.UnconfirmedFlushFlag.LOG));
      device.flush();
      tail.ifPresent(memory -> memory.clearFlushMark(TailMemory.UnconfirmedFlushFlag.LOG));
    } catch (IOException e) {
      if (flushFailure.isEmpty()) flushFailure = Optional.of(e);
      throw e;
    } finally {
      flushLock.unlock();
    }
  }

  /** From now on, each flush in progress is marked in the given tail. */
  void trackFlushesIn(TailMemory memory) {
    try (var _ = flushLock.acquire()) {
      tail = Optional.of(memory);
    }
  }

  /** Zeroes these blocks. Durable when this returns. */
  void zeroBlocks(long lsid, long blocks) throws IOException {
    long first = Math.min(blocks, layout.blocksToRingEnd(lsid));
    writeZeroes(layout.physicalOffsetBytes(lsid), first * LogLayout.LOG_BLOCK);
    if (first < blocks)
      writeZeroes(layout.physicalOffsetBytes(lsid + first), (blocks - first) * LogLayout.LOG_BLOCK);
    flush();
  }

  /** Writes zeroes instead of punching a hole: see {@link #format}. */
  private void writeZeroes(long offset, long lengthBytes) throws IOException {
    ByteBuffer zeroes = BufferPool.allocateAligned(ZERO_BYTES);
    long end = offset + lengthBytes;
    for (long at = offset; at < end; at += ZERO_BYTES)
      device.write(at, zeroes.clear().limit((int) Math.min(ZERO_BYTES, end - at)));
  }

  @Override
  public void close() throws IOException {
    device.close();
  }

  @Override
  public String toString() {
    return device.toString();
  }
}
