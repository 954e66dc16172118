package io.backstay.archive.diffs;

import io.backstay.archive.diffs.ChainReadCache.OwnedKey;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BackgroundTask;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.NoSpaceException;
import io.backstay.wire.Payload;
import io.backstay.wlog.LogLayout;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Speeds up a sequential read of a long chain. Neighbouring blocks of the volume are in different
 * diffs, and no cache can hold a hundred thousand diffs, so each diff would be opened once for each
 * of its blocks. Instead, the data that the next part of the volume needs is first copied into a
 * temporary file, diff by diff.
 *
 * <p>This is the first phase of an external sort. The file consists of at most 128 runs, each
 * sorted by address, and the reader reads all runs side by side. A <em>window</em> of the volume
 * has at most {@link #EXTENTS_MAX} extents or {@link #WINDOW_BYTES} of stored data, and each diff
 * is read once for each window that needs it.
 *
 * <p>Staging is optional. If data is damaged or there is no space to stage it, it is read directly
 * from its diff. Thread-safe.
 */
final class PayloadReadAheadStager implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(PayloadReadAheadStager.class);

  /** With fewer diffs, the block cache is enough. */
  static final int DIFFS_MIN = 200;

  static final int RUN_BYTES = 8 << 20;

  private static final int INDEX_BITS = 19;
  private static final int EXTENTS_MAX = 280_000;
  private static final int WINDOW_BYTES = 1 << 30;
  private static final int READERS = 8;

  /** A read counts as sequential if it starts within this distance of the previous one. */
  private static final long NEAR_SECTORS = (64 << 20) / LogLayout.SECTOR_BYTES;

  /** Staging starts once sequential reads have accessed this many extents. */
  private static final int EXTENTS_BEFORE = 256;

  /** The extents of the chain are looked up in steps of this size. */
  private static final long STEP_SECTORS = (4 << 20) / LogLayout.SECTOR_BYTES;

  private final DiffBlockReader files;
  private final DiffLayer layer;
  private final DiffStore.Pin pin;
  private final ReentrantReadWriteLock lock = new ReentrantReadWriteLock();
  private Optional<Window> window = Optional.empty();
  private volatile long endSector;
  private long lastSector;
  private int sequentialExtents;

  PayloadReadAheadStager(DiffBlockReader files, DiffLayer layer, DiffStore.Pin pin) {
    this.files = files;
    this.layer = layer;
    this.pin = pin;
  }

  /**
   * Called before a range is read. Stages the window that begins there, if that is worthwhile.
   *
   * @return whether the range is in a staged window
   */
  boolean prepare(long sector, int extentCount, Env env) {
    if (sector >= endSector) {
      lock.writeLock().lock();
      try {
        boolean isNear = Math.abs(sector - lastSector) <= NEAR_SECTORS;
        if (sector >= endSector) sequentialExtents = isNear ? sequentialExtents + extentCount : 0;
        lastSector = sector;
        if (sector >= endSector && sequentialExtents >= EXTENTS_BEFORE) advance(sector, env);
      } finally {
        lock.writeLock().unlock();
      }
    }
    lock.readLock().lock();
    try {
      return sector < endSector
          && window.filter(value -> value.sectors[0] <= sector + STEP_SECTORS).isPresent();
    } finally {
      lock.readLock().unlock();
    }
  }

  private void advance(long sector, Env env) {
    try (BufferPool.Lease run = files.chainCache().staging.acquire()) {
      close();
      Plan plan = new Plan(sector);
      endSector = lastSector = plan.end;
      if (plan.diffs.cardinality() >= DIFFS_MIN)
        window = Optional.of(new Window(plan, run.buffer(), env));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException e) {
      endSector = Long.MAX_VALUE;
      LOG.warn(
          "reading a long diff chain without a temporary file, which is slow: {}", e.toString());
    }
  }

  /**
   * Reads the stored payload of an extent, if it is staged.
   *
   * @param into must have exactly the payload's size remaining; ready for reading on success
   */
  boolean read(ChainExtent extent, ByteBuffer into) {
    lock.readLock().lock();
    try {
      return window.isPresent() && extent.end() <= endSector && window.get().read(extent, into);
    } catch (IOException e) {
      LOG.warn(
          "staged data is unreadable; reading from the original diff instead: {}", e.toString());
      into.rewind();
      return false;
    } finally {
      lock.readLock().unlock();
    }
  }

  /** The payloads that a window needs, sorted by address. The arrays grow to 8 MiB at most. */
  private final class Plan {
    private static final int INITIAL_CAPACITY = 256;

    private long[] sectors = new long[INITIAL_CAPACITY];
    private long[] positions = new long[sectors.length];
    private int[] lengths = new int[sectors.length];

    /** For each payload: its diff's rank in the high bits, and its array index in the low bits. */
    private long[] byDiff = new long[sectors.length];

    private final BitSet diffs = new BitSet();
    private int count;
    private long bytes;
    private long end;

    Plan(long from) throws IOException {
      for (end = from; count < EXTENTS_MAX && bytes < WINDOW_BYTES; end += STEP_SECTORS) {
        Optional<Long> next =
            layer.nextCoveredOffset(layer.endOfZeroes(end * LogLayout.SECTOR_BYTES));
        if (next.isEmpty()) {
          end = Long.MAX_VALUE;
          break;
        }
        end += (next.get() / LogLayout.SECTOR_BYTES - end) / STEP_SECTORS * STEP_SECTORS;
        for (ChainExtent extent : layer.extentsWithin(end, end + STEP_SECTORS))
          if (extent.content() instanceof ChainExtent.PayloadSlice payloadSlice)
            add(extent, payloadSlice.payload());
      }
      Arrays.sort(byDiff, 0, count);
    }

    private void add(ChainExtent extent, ChainExtent.PayloadRef payload) {
      if (count == sectors.length) grow();
      sectors[count] = extent.offsetSectors();
      positions[count] = payload.position();
      // If only a small part of a large payload is needed, do not stage it, to avoid repeated
      // copying.
      boolean isLarge =
          payload.storedBytes() > RUN_BYTES || payload.sectors() > 16L * extent.sectors();
      lengths[count] = isLarge ? 0 : payload.storedBytes();
      byDiff[count] = (long) extent.rank() << INDEX_BITS | count;
      diffs.set(extent.rank());
      bytes += lengths[count++];
    }

    /** The last step may exceed {@link #EXTENTS_MAX} by one extent for each of its sectors. */
    private void grow() {
      int capacity = Math.min(2 * count, EXTENTS_MAX + (int) STEP_SECTORS);
      sectors = Arrays.copyOf(sectors, capacity);
      positions = Arrays.copyOf(positions, capacity);
      lengths = Arrays.copyOf(lengths, capacity);
      byDiff = Arrays.copyOf(byDiff, capacity);
    }

    int rank(int sorted) {
      return (int) (byDiff[sorted] >>> INDEX_BITS);
    }

    int index(int sorted) {
      return (int) (byDiff[sorted] & (1 << INDEX_BITS) - 1);
    }
  }

  private final class Window implements Closeable {
    private static final int NOT_STAGED = -1;

    private final long[] sectors;

    /** The position of each payload in the file. */
    private final int[] offsets;

    private final List<Integer> checksums = new ArrayList<>();
    private final BlockDevice file;

    Window(Plan plan, ByteBuffer run, Env env) throws IOException {
      this.sectors = Arrays.copyOf(plan.sectors, plan.count);
      this.offsets = new int[plan.count];
      Directory directory = pin.scratchDirectory();
      String name = pin.scratchName("staged");
      if (!DiffStore.hasSpaceForCacheFile(directory, plan.bytes + RUN_BYTES))
        throw new NoSpaceException("no space left in " + directory.description());
      try (AppendFile out = directory.openForAppend(name)) {
        for (int from = 0; from < plan.count; ) from = writeRun(plan, from, run, out, env);
        this.file = directory.openDevice(name);
      } finally {
        directory.delete(name); // The open file stays readable.
      }
    }

    /** Copies the next diffs' payloads. Returns the next payload's position in diff order. */
    private int writeRun(Plan plan, int from, ByteBuffer run, AppendFile out, Env env)
        throws IOException {
      int to = from;
      for (long bytes = 0;
          to < plan.count && (bytes += plan.lengths[plan.index(to)]) <= RUN_BYTES; ) to++;
      int base = checksums.size() * Payload.CHECKSUM_BLOCK;
      int length = 0;
      for (int index : IntStream.range(from, to).map(plan::index).sorted().toArray()) {
        offsets[index] = base + length;
        length += plan.lengths[index];
      }
      List<BackgroundTask> readers = new ArrayList<>();
      for (int reader = 0; reader < READERS; reader++) {
        int first = from + (to - from) * reader / READERS;
        int last = from + (to - from) * (reader + 1) / READERS;
        readers.add(new BackgroundTask("stage", () -> copy(plan, first, last, run, base), env));
      }
      readers.forEach(BackgroundTask::awaitQuietly);
      for (BackgroundTask reader : readers) reader.await();
      ByteBuffer blocks = run.slice(0, Payload.blockCount(length) * Payload.CHECKSUM_BLOCK);
      for (int checksum : Payload.checksumsOf(blocks.duplicate())) checksums.add(checksum);
      if (length > 0) out.append(blocks);
      return to;
    }

    private void copy(Plan plan, int from, int to, ByteBuffer run, int base) {
      for (int sorted = from; sorted < to; sorted++) {
        int index = plan.index(sorted);
        int offset = offsets[index];
        offsets[index] = NOT_STAGED;
        if (plan.lengths[index] == 0) continue;
        try {
          ByteBuffer into = run.slice(offset - base, plan.lengths[index]);
          files.read(plan.rank(sorted), plan.positions[index], into);
          offsets[index] = offset;
        } catch (IOException e) {
          LOG.debug("not staged: {}", e.getMessage()); // The reader will hit the same error.
        }
      }
    }

    boolean read(ChainExtent extent, ByteBuffer into) throws IOException {
      // The requested extent may be part of the planned extent, or a continuation of it in the same
      // payload.
      int index =
          BinarySearch.firstMatch(sectors.length, i -> sectors[i] > extent.offsetSectors()) - 1;
      if (index < 0 || offsets[index] == NOT_STAGED) return false;
      for (int at = offsets[index]; into.hasRemaining(); ) {
        int number = at / Payload.CHECKSUM_BLOCK;
        int from = at % Payload.CHECKSUM_BLOCK;
        int length = Math.min(Payload.CHECKSUM_BLOCK - from, into.remaining());
        files
            .chainCache()
            .blocks
            .withValue(
                new OwnedKey<>(this, new DiffBlockReader.BlockId(0, number)),
                () -> load(number),
                block -> into.put(block.slice(from, length)));
        at += length;
      }
      into.flip();
      return true;
    }

    private ByteBuffer load(int number) throws IOException {
      ChainReadCache chainCache = files.chainCache();
      List<ByteBuffer> block = List.of(chainCache.acquire());
      try {
        chainCache.reads.read(
            file, (long) number * Payload.CHECKSUM_BLOCK, Payload.CHECKSUM_BLOCK, block);
        if (Payload.checksumsOf(block.getFirst())[0] != checksums.get(number))
          throw new IOException("block %d of %s is damaged".formatted(number, file));
        return block.getFirst();
      } catch (IOException | RuntimeException e) {
        chainCache.release(block);
        throw e;
      }
    }

    @Override
    public void close() throws IOException {
      files.chainCache().invalidate(this);
      file.close();
    }
  }

  @Override
  public void close() throws IOException {
    Optional<Window> last = window;
    window = Optional.empty();
    if (last.isPresent()) last.get().close();
  }
}
