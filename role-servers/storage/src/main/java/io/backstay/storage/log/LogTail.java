package io.backstay.storage.log;

import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.nbd.Export.ReplyCallback;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.NoSpaceException;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The newest part of a volume's log, in shared memory. It serves as the write buffer, contains the
 * part of the log that is not flushed yet, and supplies the newest data for reads. All writes go
 * through it.
 *
 * <pre>
 *    applied              durable                taken               next
 *   ----|--------------------|----------------------|-----------------|----  numbers of entries
 *       | on the log device, | a batch that is      | acknowledged,   |
 *       | to be applied to   | being written and    | in memory only  |
 *       | the data device    | flushed              |                 |
 *        \_ Applier moves it  \_ LogWriter moves it  \_ LogWriter      \_ clients move it
 * </pre>
 *
 * <p>A client's request becomes one or more entries. Each entry gets a position in the log ({@link
 * LogRingAllocator}). Its data is copied to that position in memory that survives the process
 * ({@link TailMemory}), and its commit word is set. The entry is now visible to readers ({@link
 * TailIndex}) and is acknowledged. {@link LogWriter} makes it durable, {@link LogApplier} applies
 * it, and only then is it removed. So after a restart, each acknowledged write is either here or on
 * the data device. Log that is not durable is never on the data device.
 *
 * <p>If there is no space in memory or in the ring, requests wait in order. If the log or the data
 * device fails, all waiting and new requests get an error, and nothing more is written. If the
 * device is merely full, or the volume is closing, clients are told to send their requests again.
 *
 * <p>One lock guards everything. It is held for at most one data copy, and never while responding
 * to a request.
 */
final class LogTail {
  /** Maximum size of a batch. This limits flush latency, as a flush waits for the current batch. */
  private static final int BATCH_BLOCKS = 4 * LogRingAllocator.PACK_BLOCKS_MAX;

  private final CloseableLock lock = new CloseableLock();
  private final TailMemory memory;
  private final LogRingAllocator ring;
  private final Env env;
  private final TailIndex index = new TailIndex();
  private final UnappliedEntries entries;
  private final int recordBytesMax;
  private final PackQueue packs = new PackQueue();
  private final FlushWaitQueue flushWaiters = new FlushWaitQueue();
  private final ArrayDeque<ClientWrite> waiting = new ArrayDeque<>();
  private final LogSignals signals;
  private final WriteOverloadDetector pressure;

  private long durableLsid;
  private boolean ringFull;
  private boolean held;
  private boolean draining;
  private boolean stopping;
  private Optional<IOException> failure = Optional.empty();

  /**
   * @param first number of the next entry; all earlier entries are durable and applied
   */
  LogTail(TailMemory memory, LogRingAllocator ring, Env env, long first) {
    this.memory = memory;
    this.ring = ring;
    this.env = env;
    this.recordBytesMax = LogRingAllocator.recordBytesMax(memory.blocks());
    this.entries = new UnappliedEntries(memory.blocks(), first);
    this.durableLsid = ring.latestLsid();
    this.pressure = new WriteOverloadDetector(env);
    this.signals = LogSignals.of(env);
  }

  /** Adopts a crashed process's entries. All are durable; some may not be applied yet. */
  void adopt(List<TailEntry> found) {
    locked(() -> {
      entries.adopt(found);
      for (TailEntry entry : found) if (entry.kind() != TailEntry.Kind.PADDING) index.put(entry);
      return true;
    });
    signals.apply().signal();
  }

  LogSignals signals() {
    return signals;
  }

  private <T> T locked(Supplier<T> action) {
    try (var _ = lock.acquire()) {
      return action.get();
    }
  }

  // ---- clients

  /** Appends a request, or queues it until there is space. Returns DONE, LATER or an errno. */
  int append(ClientWrite request) {
    return locked(() -> {
      if (failure.isPresent() || stopping) return errno();
      boolean done = waiting.isEmpty() && appendAll(request);
      if (!done && draining) return errno();
      if (done && !request.durable()) return Export.DONE;
      if (done) awaitDurable(entries.nextNumber(), request.callback());
      else waiting.add(request);
      if (!done) signals.apply().signal();
      return Export.DEFERRED;
    });
  }

  /** Completes when all entries below {@code end} are durable. */
  int flush(long end, ReplyCallback callback) {
    return locked(() -> {
      if (failure.isPresent()) return errno();
      long upTo = Math.min(end, entries.nextNumber());
      if (entries.durableNumber() >= upTo) return Export.DONE;
      awaitDurable(upTo, callback);
      return Export.DEFERRED;
    });
  }

  /** EIO after a disk failure; ESHUTDOWN (retry later) on a full disk or during shutdown. */
  private int errno() {
    return failure.filter(cause -> !NoSpaceException.isCauseOf(cause)).isPresent()
        ? Errno.EIO
        : Errno.ESHUTDOWN;
  }

  private void reject(List<ReplyCallback> callbacks) {
    int errno = locked(this::errno);
    for (ReplyCallback callback : callbacks) callback.complete(errno);
  }

  private void awaitDurable(long number, ReplyCallback callback) {
    boolean first = flushWaiters.isEmpty();
    flushWaiters.add(number, callback);
    if (first) signals.log().signal();
  }

  /** Returns false if the whole request does not fit. Parts already appended stay in the log. */
  private boolean appendAll(ClientWrite request) {
    if (held) return false;
    while (request.remainingBytes() > 0) if (!appendOne(request)) return false;
    return true;
  }

  private boolean appendOne(ClientWrite request) {
    long length = request.nextLength(recordBytesMax);
    boolean discard = request.kind() == TailEntry.Kind.DISCARD;
    int blocks = discard ? 0 : LogRingAllocator.blocksFor(length);
    LogRingAllocator.RecordPlacement placement = ring.placementFor(blocks);
    long end = placement.lsid() + blocks;
    if (!ring.hasSpace(end)) {
      if (!ringFull) signals.space().signal();
      ringFull = true;
      return false;
    }
    if (end - firstLsid() > memory.blocks() || !entries.hasSpaceFor(2)) {
      signals.log().signal();
      return false;
    }
    boolean first = packs.isEmpty();
    if (placement.newPack()) packs.openPack(env.now());
    if (placement.paddingBlocks() > 0) commitPadding(placement);
    TailEntry entry =
        new TailEntry(
            entries.nextNumber(),
            request.kind(),
            request.nextOffset(),
            length,
            placement.lsid(),
            placement.pack());
    int checksum =
        discard ? 0 : memory.copyIn(placement.lsid(), request.nextData((int) length), (int) length);
    commit(entry, checksum);
    index.put(entry);
    ring.allocate(placement, blocks);
    request.advance(length);
    boolean much = hasLargeBacklog();
    if (much) pressure.recordStall();
    if (first || much) signals.log().signal();
    return true;
  }

  /** Whether enough unflushed data has accumulated to write the log without a flush request. */
  private boolean hasLargeBacklog() {
    return ring.latestLsid() - durableLsid > memory.blocks() / 4;
  }

  WriteOverloadDetector pressure() {
    return pressure;
  }

  private void commitPadding(LogRingAllocator.RecordPlacement placement) {
    long bytes = (long) placement.paddingBlocks() * LogLayout.LOG_BLOCK;
    commit(
        new TailEntry(
            entries.nextNumber(),
            TailEntry.Kind.PADDING,
            0,
            bytes,
            placement.paddingLsid(),
            placement.pack()),
        0);
  }

  private void commit(TailEntry entry, int checksum) {
    memory.commit(entry, checksum);
    entries.add(entry);
    packs.add(entry);
  }

  /** The first block of memory that is still needed: the header of the oldest entry's pack. */
  private long firstLsid() {
    return entries.allApplied() ? ring.latestLsid() : entries.firstToApply().packLsid();
  }

  /** Like {@link TailIndex#read}. Parts not in the tail can be read from the data device. */
  TailIndex.ReadResult read(long offset, ByteBuffer into) {
    return locked(() -> index.read(offset, into, memory));
  }

  WrittenRangeTracker trackWrites() {
    return locked(index::trackWrites);
  }

  /** Lists the parts of a range that are in the tail, to find out which blocks are zero. */
  void forEachExtent(long start, long end, TailIndex.ExtentVisitor into) {
    locked(() -> {
      index.forEachExtent(start, end, into);
      return true;
    });
  }

  long nextWrittenOffset(long start, long end) {
    return locked(() -> index.nextWrittenOffset(start, end));
  }

  // ---- the log writer

  LogFlushUrgency writeUrgency() {
    return locked(() -> {
      if (failure.isPresent() || entries.allDurable()) return LogFlushUrgency.NONE;
      if (!flushWaiters.isEmpty()) return LogFlushUrgency.FLUSH;
      return stopping || hasLargeBacklog() || !waiting.isEmpty()
          ? LogFlushUrgency.NOW
          : LogFlushUrgency.SOON;
    });
  }

  /** The next packs to write, in order. These packs are closed to new records. */
  Optional<PackQueue.Batch> takeBatch() {
    return locked(() -> {
      packs.closePack(env.now());
      ring.closePack();
      return packs.takeBatch(BATCH_BLOCKS);
    });
  }

  /** Called once the batch has been flushed to the log device. */
  void markDurable(PackQueue.Batch batch) {
    long first = locked(entries::durableNumber);
    List<ReplyCallback> callbacks =
        locked(() -> {
          entries.markDurable(batch.endNumber());
          durableLsid = batch.endLsid();
          memory.markDurable(batch.endNumber());
          if (position().needsCheckpoint()) signals.space().signal();
          return flushWaiters.removeUpTo(batch.endNumber());
        });
    for (ReplyCallback callback : callbacks) callback.complete(Export.DONE);
    // Wake waiting clients first. Wake the applier only if it may be asleep, that is, if all
    // earlier entries are applied.
    if (locked(entries::appliedNumber) == first || needsApply()) signals.apply().signal();
  }

  // ---- cuts and sessions

  /** Closes the current pack, so that a cut can be made here. */
  PackBoundary markBoundary() {
    PackBoundary packBoundary =
        locked(() -> {
          Instant now = env.now();
          packs.closePack(now);
          ring.closePack();
          return new PackBoundary(ring.latestLsid(), now);
        });
    signals.log().signal();
    return packBoundary;
  }

  /** Queues new requests until {@link #resumeWrites} is called. */
  void holdWrites() {
    locked(() -> held = true);
    signals.apply().signal();
  }

  void resumeWrites() {
    locked(() -> held = false);
    admitWaiting();
  }

  // ---- the applier

  /** Whether a thread is waiting for the applier or there is enough data for an efficient write. */
  boolean needsApply() {
    return locked(() ->
        (stopping || held || failure.isPresent() || !waiting.isEmpty())
            || durableLsid - firstLsid() > memory.blocks() / 8);
  }

  List<TailEntry> nextToApply(int entriesMax, long bytesMax) {
    return locked(
        () -> failure.isPresent() ? List.of() : entries.nextToApply(entriesMax, bytesMax));
  }

  TailMemory memory() {
    return memory;
  }

  /** Called when these entries are on the data device. Later reads fetch the data from there. */
  void markApplied(List<TailEntry> done) {
    locked(() -> {
      for (TailEntry entry : done) if (entry.kind() != TailEntry.Kind.PADDING) index.remove(entry);
      entries.removeApplied(done);
      memory.markApplied(entries.appliedNumber());
      return true;
    });
    admitWaiting();
  }

  // ---- the checkpointer

  /** The lsid below which all log is applied. Always the start of a pack. */
  long appliedLsid() {
    return locked(() -> firstLsid());
  }

  /** Called when these positions are durable in the super sector. */
  void onCheckpoint(long oldest, long written) {
    locked(() -> {
      ring.release(oldest, written);
      return ringFull = false;
    });
    admitWaiting();
  }

  /** Appends waiting requests while there is space. */
  private void admitWaiting() {
    List<ReplyCallback> callbacks =
        locked(() -> {
          List<ReplyCallback> done = new ArrayList<>();
          while (!waiting.isEmpty() && failure.isEmpty() && appendAll(waiting.peek())) {
            ClientWrite request = waiting.poll();
            if (request.durable()) awaitDurable(entries.nextNumber(), request.callback());
            else done.add(request.callback());
          }
          return done;
        });
    for (ReplyCallback callback : callbacks) callback.complete(Export.DONE);
  }

  // ---- all threads

  /** Rejects writes that wait for log space, now and later, so that they cannot block shutdown. */
  void rejectBlockedWrites() {
    reject(
        locked(() -> {
          draining = true;
          return takeWaiting();
        }));
  }

  /** Refuses new and waiting requests. Existing entries still become durable and are applied. */
  void stop() {
    List<ReplyCallback> callbacks =
        locked(() -> {
          stopping = true;
          return takeWaiting();
        });
    signals.log().signal();
    signals.apply().signal();
    reject(callbacks);
  }

  private List<ReplyCallback> takeWaiting() {
    List<ReplyCallback> all = new ArrayList<>(waiting.stream().map(ClientWrite::callback).toList());
    waiting.clear();
    return all;
  }

  /** Whether the log is complete: nothing more will be written to it. */
  boolean isStoppedAndWritten() {
    return locked(() -> failure.isPresent() || stopping && entries.allDurable());
  }

  /** Whether all entries are applied and no more will come. */
  boolean isStoppedAndApplied() {
    return locked(() -> failure.isPresent() || stopping && entries.allApplied());
  }

  /** Called after a device failure. From now on, no entry is written or applied. */
  void fail(IOException cause) {
    List<ReplyCallback> callbacks =
        locked(() -> {
          List<ReplyCallback> all = flushWaiters.removeUpTo(Long.MAX_VALUE);
          all.addAll(takeWaiting());
          if (failure.isEmpty()) failure = Optional.of(cause);
          return all;
        });
    signals.apply().signal();
    reject(callbacks);
  }

  Optional<IOException> failure() {
    return locked(() -> failure);
  }

  LogWatermarks position() {
    return locked(() -> ring.position(durableLsid, ringFull));
  }
}
