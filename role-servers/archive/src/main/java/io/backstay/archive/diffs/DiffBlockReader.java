package io.backstay.archive.diffs;

import io.backstay.archive.diffs.ChainReadCache.OwnedKey;
import io.backstay.diff.CorruptDiffException;
import io.backstay.diff.DiffChecksums;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the wdiffs of a chain in blocks of 64 KiB. Each block is verified against its CRC32C in the
 * sidecar before it is used. Neighbouring records are in the same block, and recently read blocks
 * are cached, so a sequential read of the volume reads each wdiff once.
 *
 * <p>All readers share the memory ({@link ChainReadCache}). A sidecar is read when the first block
 * of its diff is needed. A limited number of wdiffs stay open; others are opened for each block.
 */
final class DiffBlockReader implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(DiffBlockReader.class);
  private static final int OPEN_MAX = 512;

  private final DiffStore.Pin pin;
  private final List<StoredDiff> chain;
  private final ChainReadCache chainCache;

  /** Whether the volume has been read sequentially. */
  private final AtomicBoolean sequential = new AtomicBoolean();

  /** Tracks the running read-aheads, so that callers can wait for them to finish. */
  private final Phaser readAheads = new Phaser(1);

  private final CloseableLock openLock = new CloseableLock();
  private final Map<Integer, BlockDevice> open = new HashMap<>();

  /** A 64 KiB block of a wdiff. */
  record BlockId(int rank, int block) {}

  /** A diff with the checksums of its blocks. */
  static final class ChecksummedDiff {
    private final StoredDiff stored;
    private final DiffChecksums checksums;

    private int newest;

    private ChecksummedDiff(StoredDiff storedDiff, DiffSidecar sidecar) {
      this.stored = storedDiff;
      this.checksums = new DiffChecksums(sidecar);
    }

    int sizeBytes() {
      return checksums.memoryBytes();
    }
  }

  /**
   * @param pin protects the chain until this object is closed
   */
  DiffBlockReader(DiffStore.Pin pin, List<StoredDiff> chain, ChainReadCache chainCache) {
    this.pin = pin;
    this.chain = chain;
    this.chainCache = chainCache;
  }

  ChainReadCache chainCache() {
    return chainCache;
  }

  StoredDiff diff(int rank) throws IOException {
    return source(rank).stored;
  }

  private ChecksummedDiff source(int rank) throws IOException {
    return chainCache.sources.get(
        new OwnedKey<>(this, rank),
        () -> {
          try {
            StoredDiff storedDiff = chain.get(rank);
            return new ChecksummedDiff(storedDiff, pin.readSidecar(storedDiff));
          } catch (UncheckedIOException e) {
            throw e.getCause();
          }
        });
  }

  private int blocks(int rank) throws IOException {
    return (int) Math.ceilDiv(diff(rank).fileBytes(), Payload.CHECKSUM_BLOCK);
  }

  /**
   * Reads data from a wdiff.
   *
   * @param into is filled up to its limit, and is ready for reading afterwards
   * @throws DamagedDiffException if the data does not match the sidecar, or if the wdiff is too
   *     short
   */
  ByteBuffer read(int rank, long position, ByteBuffer into) throws IOException {
    StoredDiff storedDiff = diff(rank);
    int bytes = into.remaining();
    if (position + bytes > storedDiff.fileBytes())
      throw new DamagedDiffException(
          storedDiff,
          position,
          "expected %d bytes at this position, but the whole file has only %d"
              .formatted(bytes, storedDiff.fileBytes()));
    for (long at = position; into.hasRemaining(); ) {
      int from = (int) (at % Payload.CHECKSUM_BLOCK);
      int length = Math.min(Payload.CHECKSUM_BLOCK - from, into.remaining());
      useBlock(rank, at, block -> into.put(block.slice(from, length)));
      at += length;
    }
    return into.flip();
  }

  /** Passes a block to the reader. A block that is not cached is read and verified first. */
  private void useBlock(
      int rank, long position, SharedCache.ValueConsumer<ByteBuffer> valueConsumer)
      throws IOException {
    int number = (int) (position / Payload.CHECKSUM_BLOCK);
    ChecksummedDiff checksummedDiff = source(rank);
    boolean continues = number == checksummedDiff.newest + 1;
    checksummedDiff.newest = number;
    // Keep the previous block: a parallel read of a neighbouring range may still need it.
    if (continues && number > 1)
      chainCache.blocks.markForEviction(cacheKey(new BlockId(rank, number - 2)));
    chainCache.blocks.withValue(
        cacheKey(new BlockId(rank, number)), () -> load(rank, number), valueConsumer);
  }

  private OwnedKey<BlockId> cacheKey(BlockId blockId) {
    return new OwnedKey<>(this, blockId);
  }

  boolean isCached(BlockId blockId) {
    return chainCache.blocks.isCached(cacheKey(blockId));
  }

  List<BlockId> blockIds(int rank, long position, int bytes) {
    long end = position + bytes;
    List<BlockId> blockIds = new ArrayList<>();
    for (long at = position; at < end; at += Payload.CHECKSUM_BLOCK - at % Payload.CHECKSUM_BLOCK)
      blockIds.add(new BlockId(rank, (int) (at / Payload.CHECKSUM_BLOCK)));
    return blockIds;
  }

  void verifyAll() throws IOException {
    for (int rank = 0; rank < chain.size(); rank++) {
      int blocks = blocks(rank);
      for (int number = 0; number < blocks; number++)
        chainCache.release(List.of(load(rank, number)));
    }
  }

  /**
   * Reads a block and prefetches the uncached blocks after it. Long chains get less read-ahead, so
   * that no block is evicted before it is used. The read-aheads of different diffs are staggered,
   * so that they do not all run out at the same time.
   */
  void fetch(BlockId first) throws IOException {
    if (sequential.compareAndSet(false, true)) chainCache.addSequentialDiffs(chain.size());
    int blocks = blocks(first.rank);
    int ahead = chainCache.readAheadBlocks();
    int number = Math.min(ahead - (first.rank + first.block) % ahead, blocks - first.block);
    List<OwnedKey<BlockId>> run = new ArrayList<>();
    for (int i = 0; i < number; i++) run.add(cacheKey(new BlockId(first.rank, first.block + i)));
    chainCache.blocks.prefetch(run, claimed -> readAhead(first, claimed));
  }

  private List<ByteBuffer> readAhead(BlockId first, int blocks) throws IOException {
    chainCache.readAheadPermits.acquireUninterruptibly();
    try {
      return load(first.rank, first.block, blocks, chainCache.readAheads);
    } finally {
      chainCache.readAheadPermits.release();
    }
  }

  /** Like {@link #fetch}, but ignores errors: the thread that needs the data will report them. */
  void tryToFetch(BlockId first) {
    try {
      fetch(first);
    } catch (IOException e) {
      LOG.debug("read ahead: {}", e.getMessage());
    }
  }

  /**
   * Starts the next read-ahead if this cached block ends the current one. Without this, parallel
   * readers of neighbouring ranges would all stall on those blocks at the same time.
   */
  void continueReadAhead(BlockId last, Env env) {
    BlockId next = new BlockId(last.rank, last.block + 1);
    if (chainCache.blocks.isCachedOrLoading(cacheKey(next)) || isAfterEnd(next)) return;
    readAheads.register();
    env.startVirtualThread(
        "read on",
        () -> {
          try {
            tryToFetch(next);
          } finally {
            readAheads.arriveAndDeregister();
          }
        });
  }

  private boolean isAfterEnd(BlockId blockId) {
    try {
      return blockId.block >= blocks(blockId.rank);
    } catch (IOException e) {
      return true; // The thread that needs the data will hit the same error.
    }
  }

  /** Waits for all reads started by {@link #continueReadAhead} to finish. */
  void awaitReadAhead() {
    readAheads.arriveAndAwaitAdvance();
  }

  private ByteBuffer load(int rank, int number) throws IOException {
    return load(rank, number, 1, chainCache.reads).getFirst();
  }

  private List<ByteBuffer> load(int rank, int first, int number, BounceBufferReader by)
      throws IOException {
    List<ByteBuffer> blocks = Stream.generate(chainCache::acquire).limit(number).toList();
    boolean loaded = false;
    try {
      load(rank, first, blocks, by);
      loaded = true;
      return blocks;
    } finally {
      if (!loaded) chainCache.release(blocks);
    }
  }

  private void load(int rank, int first, List<ByteBuffer> into, BounceBufferReader by)
      throws IOException {
    ChecksummedDiff checksummedDiff = source(rank);
    StoredDiff storedDiff = checksummedDiff.stored;
    long position = (long) first * Payload.CHECKSUM_BLOCK;
    long bytes =
        Math.min((long) into.size() * Payload.CHECKSUM_BLOCK, storedDiff.fileBytes() - position);
    load(rank, storedDiff, position, (int) bytes, into, by);
    CRC32C crc = new CRC32C();
    for (int i = 0; i < into.size(); i++) {
      crc.reset();
      crc.update(into.get(i).duplicate());
      int expected = checksum(rank, checksummedDiff, first + i);
      if ((int) crc.getValue() != expected)
        throw new DamagedDiffException(
            storedDiff,
            position + (long) i * Payload.CHECKSUM_BLOCK,
            "CRC32C is %08x, but the sidecar says %08x".formatted(crc.getValue(), expected));
    }
  }

  private int checksum(int rank, ChecksummedDiff checksummedDiff, int block) throws IOException {
    try {
      return checksummedDiff.checksums.checksumOf(
          block,
          (position, into) -> {
            load(
                rank,
                checksummedDiff.stored,
                position,
                into.remaining(),
                List.of(into),
                chainCache.reads);
            into.position(into.limit());
          });
    } catch (CorruptDiffException e) {
      throw new DamagedDiffException(checksummedDiff.stored, e);
    }
  }

  private void load(
      int rank,
      StoredDiff storedDiff,
      long position,
      int bytes,
      List<ByteBuffer> into,
      BounceBufferReader by)
      throws IOException {
    BlockDevice device = device(rank, storedDiff);
    try {
      if (device.sizeBytes() != storedDiff.fileBytes())
        throw new DamagedDiffException(
            storedDiff,
            position,
            "the file has %d bytes, but its sidecar says %d"
                .formatted(device.sizeBytes(), storedDiff.fileBytes()));
      by.read(device, position, bytes, into);
    } finally {
      release(rank, device);
    }
  }

  private BlockDevice device(int rank, StoredDiff storedDiff) throws IOException {
    try (var _ = openLock.acquire()) {
      BlockDevice known = open.get(rank);
      if (known != null) return known;
    }
    BlockDevice device = pin.openDiff(storedDiff);
    try (var _ = openLock.acquire()) {
      // A diff that takes only one read is not worth keeping open.
      boolean isShort = storedDiff.fileBytes() <= Payload.CHECKSUM_BLOCK;
      if (!isShort && open.size() < OPEN_MAX) open.putIfAbsent(rank, device);
      return device;
    }
  }

  private void release(int rank, BlockDevice device) throws IOException {
    try (var _ = openLock.acquire()) {
      if (device.equals(open.get(rank))) return;
    }
    device.close();
  }

  @Override
  public void close() throws IOException {
    awaitReadAhead();
    List<Closeable> all = new ArrayList<>();
    try (var _ = openLock.acquire()) {
      all.addAll(open.values());
      open.clear();
    }
    chainCache.invalidate(this);
    if (sequential.compareAndSet(true, false)) chainCache.addSequentialDiffs(-chain.size());
    closeAll(all);
  }

  /** Closes all resources, even if closing one of them fails. */
  static void closeAll(List<? extends Closeable> all) throws IOException {
    IOException first = null;
    for (Closeable closeable : all) {
      try {
        closeable.close();
      } catch (IOException e) {
        if (first == null) first = e;
        else first.addSuppressed(e);
      }
    }
    if (first != null) throw first;
  }
}
