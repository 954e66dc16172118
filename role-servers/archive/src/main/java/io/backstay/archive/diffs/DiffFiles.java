package io.backstay.archive.diffs;

import io.backstay.archive.diffs.ChainMemory.Owned;
import io.backstay.diff.CorruptDiffException;
import io.backstay.diff.DiffChecksums;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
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
 * sidecar before it is used (rule X3). Neighbouring records are in the same block, and recently
 * read blocks are cached, so a sequential read of the volume reads each wdiff once.
 *
 * <p>All readers share the memory ({@link ChainMemory}). A sidecar is read when the first block of
 * its diff is needed. A limited number of wdiffs stay open; others are opened for each block.
 */
final class DiffFiles implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(DiffFiles.class);
  private static final int OPEN_MAX = 512;

  private final DiffStore.Pin pin;
  private final List<KeptDiff> chain;
  private final ChainMemory memory;

  /** Whether the volume has been read sequentially. */
  private final AtomicBoolean walked = new AtomicBoolean();

  /** Tracks the running read-aheads, so that callers can wait for them to finish. */
  private final Phaser readingOn = new Phaser(1);

  private final Guard opening = new Guard();
  private final Map<Integer, BlockDevice> open = new HashMap<>();

  /** A 64 KiB block of a wdiff. */
  record Place(int rank, int block) {}

  /** A diff with the checksums of its blocks. */
  static final class Source {
    private final KeptDiff kept;
    private final DiffChecksums checksums;

    private int newest;

    private Source(KeptDiff kept, DiffSidecar sidecar) {
      this.kept = kept;
      this.checksums = new DiffChecksums(sidecar);
    }

    int sizeBytes() {
      return checksums.sizeBytes();
    }
  }

  /**
   * @param pin protects the chain until this object is closed
   */
  DiffFiles(DiffStore.Pin pin, List<KeptDiff> chain, ChainMemory memory) {
    this.pin = pin;
    this.chain = chain;
    this.memory = memory;
  }

  ChainMemory memory() {
    return memory;
  }

  KeptDiff diff(int rank) throws IOException {
    return source(rank).kept;
  }

  private Source source(int rank) throws IOException {
    return memory.sources.get(
        new Owned<>(this, rank),
        () -> {
          try {
            KeptDiff kept = chain.get(rank);
            return new Source(kept, pin.sidecar(kept));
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
    KeptDiff kept = diff(rank);
    int bytes = into.remaining();
    if (position + bytes > kept.fileBytes())
      throw new DamagedDiffException(
          kept,
          position,
          "expected %d bytes at this position, but the whole file has only %d"
              .formatted(bytes, kept.fileBytes()));
    for (long at = position; into.hasRemaining(); ) {
      int from = (int) (at % Payload.CHECKSUM_BLOCK);
      int length = Math.min(Payload.CHECKSUM_BLOCK - from, into.remaining());
      useBlock(rank, at, block -> into.put(block.slice(from, length)));
      at += length;
    }
    return into.flip();
  }

  /** Passes a block to the reader. A block that is not cached is read and verified first. */
  private void useBlock(int rank, long position, SharedCache.Reader<ByteBuffer> reader)
      throws IOException {
    int number = (int) (position / Payload.CHECKSUM_BLOCK);
    Source source = source(rank);
    boolean continues = number == source.newest + 1;
    source.newest = number;
    // Keep the previous block: a parallel read of a neighbouring range may still need it.
    if (continues && number > 1) memory.blocks.usedUp(mine(new Place(rank, number - 2)));
    memory.blocks.use(mine(new Place(rank, number)), () -> load(rank, number), reader);
  }

  private Owned<Place> mine(Place place) {
    return new Owned<>(this, place);
  }

  boolean isThere(Place place) {
    return memory.blocks.isThere(mine(place));
  }

  List<Place> places(int rank, long position, int bytes) {
    long end = position + bytes;
    List<Place> places = new ArrayList<>();
    for (long at = position; at < end; at += Payload.CHECKSUM_BLOCK - at % Payload.CHECKSUM_BLOCK)
      places.add(new Place(rank, (int) (at / Payload.CHECKSUM_BLOCK)));
    return places;
  }

  void compareAll() throws IOException {
    for (int rank = 0; rank < chain.size(); rank++) {
      int blocks = blocks(rank);
      for (int number = 0; number < blocks; number++) memory.giveBack(List.of(load(rank, number)));
    }
  }

  /**
   * Reads a block and prefetches the uncached blocks after it. Long chains get less read-ahead, so
   * that no block is evicted before it is used. The read-aheads of different diffs are staggered,
   * so that they do not all run out at the same time.
   */
  void fetch(Place first) throws IOException {
    if (walked.compareAndSet(false, true)) memory.walking(chain.size());
    int blocks = blocks(first.rank);
    int ahead = memory.runBlocks();
    int number = Math.min(ahead - (first.rank + first.block) % ahead, blocks - first.block);
    List<Owned<Place>> run = new ArrayList<>();
    for (int i = 0; i < number; i++) run.add(mine(new Place(first.rank, first.block + i)));
    memory.blocks.fetch(run, claimed -> load(first.rank, first.block, claimed, memory.runs));
  }

  /** Like {@link #fetch}, but ignores errors: the thread that needs the data will report them. */
  void tryToFetch(Place first) {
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
  void readOn(Place last, Time time) {
    Place next = new Place(last.rank, last.block + 1);
    if (memory.blocks.isKnown(mine(next)) || isAfterEnd(next)) return;
    readingOn.register();
    time.fork(
        "read on",
        () -> {
          try {
            tryToFetch(next);
          } finally {
            readingOn.arriveAndDeregister();
          }
        });
  }

  private boolean isAfterEnd(Place place) {
    try {
      return place.block >= blocks(place.rank);
    } catch (IOException e) {
      return true; // The thread that needs the data will hit the same error.
    }
  }

  /** Waits for all reads started by {@link #readOn} to finish. */
  void awaitReadOn() {
    readingOn.arriveAndAwaitAdvance();
  }

  private ByteBuffer load(int rank, int number) throws IOException {
    return load(rank, number, 1, memory.reads).getFirst();
  }

  private List<ByteBuffer> load(int rank, int first, int number, BlockReads by) throws IOException {
    List<ByteBuffer> blocks = Stream.generate(memory::take).limit(number).toList();
    boolean loaded = false;
    try {
      load(rank, first, blocks, by);
      loaded = true;
      return blocks;
    } finally {
      if (!loaded) memory.giveBack(blocks);
    }
  }

  private void load(int rank, int first, List<ByteBuffer> into, BlockReads by) throws IOException {
    Source source = source(rank);
    KeptDiff kept = source.kept;
    long position = (long) first * Payload.CHECKSUM_BLOCK;
    long bytes = Math.min((long) into.size() * Payload.CHECKSUM_BLOCK, kept.fileBytes() - position);
    load(rank, kept, position, (int) bytes, into, by);
    CRC32C crc = new CRC32C();
    for (int i = 0; i < into.size(); i++) {
      crc.reset();
      crc.update(into.get(i).duplicate());
      int expected = checksum(rank, source, first + i);
      if ((int) crc.getValue() != expected)
        throw new DamagedDiffException(
            kept,
            position + (long) i * Payload.CHECKSUM_BLOCK,
            "CRC32C is %08x, but the sidecar says %08x".formatted(crc.getValue(), expected));
    }
  }

  private int checksum(int rank, Source source, int block) throws IOException {
    try {
      return source.checksums.of(
          block,
          (position, into) -> {
            load(rank, source.kept, position, into.remaining(), List.of(into), memory.reads);
            into.position(into.limit());
          });
    } catch (CorruptDiffException e) {
      throw new DamagedDiffException(source.kept, e);
    }
  }

  private void load(
      int rank, KeptDiff kept, long position, int bytes, List<ByteBuffer> into, BlockReads by)
      throws IOException {
    BlockDevice device = device(rank, kept);
    try {
      if (device.sizeBytes() != kept.fileBytes())
        throw new DamagedDiffException(
            kept,
            position,
            "the file has %d bytes, but its sidecar says %d"
                .formatted(device.sizeBytes(), kept.fileBytes()));
      by.read(device, position, bytes, into);
    } finally {
      release(rank, device);
    }
  }

  private BlockDevice device(int rank, KeptDiff kept) throws IOException {
    try (var _ = opening.hold()) {
      BlockDevice known = open.get(rank);
      if (known != null) return known;
    }
    BlockDevice device = pin.open(kept);
    try (var _ = opening.hold()) {
      // A diff that takes only one read is not worth keeping open.
      boolean isShort = kept.fileBytes() <= Payload.CHECKSUM_BLOCK;
      if (!isShort && open.size() < OPEN_MAX) open.putIfAbsent(rank, device);
      return device;
    }
  }

  private void release(int rank, BlockDevice device) throws IOException {
    try (var _ = opening.hold()) {
      if (device.equals(open.get(rank))) return;
    }
    device.close();
  }

  @Override
  public void close() throws IOException {
    awaitReadOn();
    List<Closeable> all = new ArrayList<>();
    try (var _ = opening.hold()) {
      all.addAll(open.values());
      open.clear();
    }
    memory.forget(this);
    if (walked.compareAndSet(true, false)) memory.walking(-chain.size());
    closeAll(all);
  }

  /** Closes all resources, even if closing one of them fails. */
  static void closeAll(List<? extends Closeable> all) throws IOException {
    IOException first = null;
    for (Closeable one : all) {
      try {
        one.close();
      } catch (IOException e) {
        if (first == null) first = e;
        else first.addSuppressed(e);
      }
    }
    if (first != null) throw first;
  }
}
