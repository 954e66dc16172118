package io.backstay.storage.log;

import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.nbd.Export.Answer;
import io.backstay.seam.Guard;
import io.backstay.seam.NoSpaceException;
import io.backstay.seam.Time;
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
 * part of the log that is not flushed yet, and supplies the newest data for reads (rule L2). All
 * writes go through it.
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
 * LogRing}). Its data is copied to that position in memory that survives the process ({@link
 * TailMemory}), and its commit word is set. The entry is now visible to readers ({@link Overlay})
 * and is acknowledged (rule L1). {@link LogWriter} makes it durable, {@link Applier} applies it,
 * and only then is it removed. So after a restart, each acknowledged write is either here or on the
 * data device. Log that is not durable is never on the data device (rule L4).
 *
 * <p>If there is no space in memory or in the ring, requests wait in order. If the log or the data
 * device fails, all waiting and new requests get an error, and nothing more is written. If the
 * device is merely full, or the volume is closing, clients are told to send their requests again.
 *
 * <p>One lock guards everything. It is held for at most one data copy, and never while responding
 * to a request.
 */
final class Tail {
  /** Maximum size of a batch. This limits flush latency, as a flush waits for the current batch. */
  private static final int BATCH_BLOCKS = 4 * LogRing.PACK_BLOCKS_MAX;

  private final Guard lock = new Guard();
  private final TailMemory memory;
  private final LogRing ring;
  private final Time time;
  private final Overlay overlay = new Overlay();
  private final EntryWindow entries;
  private final int recordBytesMax;
  private final PackQueue packs = new PackQueue();
  private final FlushWaiters flushWaiters = new FlushWaiters();
  private final ArrayDeque<ClientWrite> waiting = new ArrayDeque<>();
  private final Gates gates;
  private final Pressure pressure;

  private long durableLsid;
  private boolean ringFull;
  private boolean held;
  private boolean draining;
  private boolean stopping;
  private Optional<IOException> failure = Optional.empty();

  /**
   * @param first number of the next entry; all earlier entries are durable and applied
   */
  Tail(TailMemory memory, LogRing ring, Time time, long first) {
    this.memory = memory;
    this.ring = ring;
    this.time = time;
    this.recordBytesMax = LogRing.recordBytesMax(memory.blocks());
    this.entries = new EntryWindow(memory.blocks(), first);
    this.durableLsid = ring.latest();
    this.pressure = new Pressure(time);
    this.gates = Gates.of(time);
  }

  /** Adopts a crashed process's entries (rule L2). All are durable; some may not be applied yet. */
  void adopt(List<Entry> found) {
    locked(() -> {
      entries.adopt(found);
      for (Entry entry : found) if (entry.kind() != Entry.Kind.PADDING) overlay.put(entry);
      return true;
    });
    gates.apply().open();
  }

  Gates gates() {
    return gates;
  }

  private <T> T locked(Supplier<T> action) {
    try (var _ = lock.hold()) {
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
      if (done) awaitDurable(entries.next(), request.answer());
      else waiting.add(request);
      if (!done) gates.apply().open();
      return Export.LATER;
    });
  }

  /** Completes when all entries below {@code end} are durable (rule L3). */
  int flush(long end, Answer answer) {
    return locked(() -> {
      if (failure.isPresent()) return errno();
      long upTo = Math.min(end, entries.next());
      if (entries.durable() >= upTo) return Export.DONE;
      awaitDurable(upTo, answer);
      return Export.LATER;
    });
  }

  /** EIO after a disk failure; ESHUTDOWN (retry later) on a full disk or during shutdown. */
  private int errno() {
    return failure.filter(cause -> !NoSpaceException.isCauseOf(cause)).isPresent()
        ? Errno.EIO
        : Errno.ESHUTDOWN;
  }

  private void refuse(List<Answer> answers) {
    int errno = locked(this::errno);
    for (Answer answer : answers) answer.done(errno);
  }

  private void awaitDurable(long number, Answer answer) {
    boolean first = flushWaiters.isEmpty();
    flushWaiters.add(number, answer);
    if (first) gates.log().open();
  }

  /** Returns false if the whole request does not fit. Parts already appended stay in the log. */
  private boolean appendAll(ClientWrite request) {
    if (held) return false;
    while (request.lengthLeft() > 0) if (!appendOne(request)) return false;
    return true;
  }

  private boolean appendOne(ClientWrite request) {
    long length = request.nextLength(recordBytesMax);
    boolean discard = request.kind() == Entry.Kind.DISCARD;
    int blocks = discard ? 0 : LogRing.blocksFor(length);
    LogRing.Place place = ring.place(blocks);
    long end = place.lsid() + blocks;
    if (!ring.hasRoom(end)) {
      if (!ringFull) gates.room().open();
      ringFull = true;
      return false;
    }
    if (end - firstLsid() > memory.blocks() || !entries.hasRoomFor(2)) {
      gates.log().open();
      return false;
    }
    boolean first = packs.isEmpty();
    if (place.newPack()) packs.begin(time.now());
    if (place.paddingBlocks() > 0) commitPadding(place);
    Entry entry =
        new Entry(
            entries.next(),
            request.kind(),
            request.nextOffset(),
            length,
            place.lsid(),
            place.pack());
    int checksum =
        discard ? 0 : memory.copyIn(place.lsid(), request.nextData((int) length), (int) length);
    commit(entry, checksum);
    overlay.put(entry);
    ring.take(place, blocks);
    request.advance(length);
    boolean much = isMuch();
    if (much) pressure.felt();
    if (first || much) gates.log().open();
    return true;
  }

  /** Whether enough unflushed data has accumulated to write the log without a flush request. */
  private boolean isMuch() {
    return ring.latest() - durableLsid > memory.blocks() / 4;
  }

  Pressure pressure() {
    return pressure;
  }

  private void commitPadding(LogRing.Place place) {
    long bytes = (long) place.paddingBlocks() * LogLayout.LOG_BLOCK;
    commit(
        new Entry(entries.next(), Entry.Kind.PADDING, 0, bytes, place.paddingLsid(), place.pack()),
        0);
  }

  private void commit(Entry entry, int checksum) {
    memory.commit(entry, checksum);
    entries.add(entry);
    packs.add(entry);
  }

  /** The first block of memory that is still needed: the header of the oldest entry's pack. */
  private long firstLsid() {
    return entries.allApplied() ? ring.latest() : entries.firstToApply().pack();
  }

  /** Like {@link Overlay#read}. Parts not in the tail can be read from the data device. */
  Overlay.Found read(long offset, ByteBuffer into) {
    return locked(() -> overlay.read(offset, into, memory));
  }

  WrittenRanges watch() {
    return locked(overlay::watch);
  }

  /** Lists the parts of a range that are in the tail, to find out which blocks are zero. */
  void pieces(long start, long end, Overlay.Pieces into) {
    locked(() -> {
      overlay.pieces(start, end, into);
      return true;
    });
  }

  long nextWrite(long start, long end) {
    return locked(() -> overlay.nextWrite(start, end));
  }

  // ---- the log writer

  WriteUrgency demand() {
    return locked(() -> {
      if (failure.isPresent() || entries.allDurable()) return WriteUrgency.NONE;
      if (!flushWaiters.isEmpty()) return WriteUrgency.FLUSH;
      return stopping || isMuch() || !waiting.isEmpty() ? WriteUrgency.NOW : WriteUrgency.SOON;
    });
  }

  /** The next packs to write, in order. These packs are closed to new records. */
  Optional<PackQueue.Batch> take() {
    return locked(() -> {
      packs.close(time.now());
      ring.closePack();
      return packs.take(BATCH_BLOCKS);
    });
  }

  /** Called once the batch has been flushed to the log device. */
  void durable(PackQueue.Batch batch) {
    long first = locked(entries::durable);
    List<Answer> answers =
        locked(() -> {
          entries.durable(batch.endNumber());
          durableLsid = batch.endLsid();
          memory.durable(batch.endNumber());
          if (position().wantsCheckpoint()) gates.room().open();
          return flushWaiters.upTo(batch.endNumber());
        });
    for (Answer answer : answers) answer.done(Export.DONE);
    // Wake waiting clients first. Wake the applier only if it may be asleep, that is, if all
    // earlier entries are applied.
    if (locked(entries::applied) == first || wantsApplying()) gates.apply().open();
  }

  // ---- cuts and sessions

  /** Closes the current pack, so that a cut can be made here. */
  Mark mark() {
    Mark mark =
        locked(() -> {
          Instant now = time.now();
          packs.close(now);
          ring.closePack();
          return new Mark(ring.latest(), now);
        });
    gates.log().open();
    return mark;
  }

  /** Queues new requests until {@link #resume} is called. */
  void hold() {
    locked(() -> held = true);
    gates.apply().open();
  }

  void resume() {
    locked(() -> held = false);
    letIn();
  }

  // ---- the applier

  /** Whether a thread is waiting for the applier or there is enough data for an efficient write. */
  boolean wantsApplying() {
    return locked(() ->
        (stopping || held || failure.isPresent() || !waiting.isEmpty())
            || durableLsid - firstLsid() > memory.blocks() / 8);
  }

  List<Entry> toApply(int entriesMax, long bytesMax) {
    return locked(() -> failure.isPresent() ? List.of() : entries.toApply(entriesMax, bytesMax));
  }

  TailMemory memory() {
    return memory;
  }

  /** Called when these entries are on the data device. Later reads fetch the data from there. */
  void applied(List<Entry> done) {
    locked(() -> {
      for (Entry entry : done) if (entry.kind() != Entry.Kind.PADDING) overlay.remove(entry);
      entries.applied(done);
      memory.applied(entries.applied());
      return true;
    });
    letIn();
  }

  // ---- the checkpointer

  /** The lsid below which all log is applied. Always the start of a pack. */
  long appliedLsid() {
    return locked(() -> firstLsid());
  }

  /** Called when these positions are durable in the super sector. */
  void released(long oldest, long written) {
    locked(() -> {
      ring.release(oldest, written);
      return ringFull = false;
    });
    letIn();
  }

  /** Appends waiting requests while there is space. */
  private void letIn() {
    List<Answer> answers =
        locked(() -> {
          List<Answer> done = new ArrayList<>();
          while (!waiting.isEmpty() && failure.isEmpty() && appendAll(waiting.peek())) {
            ClientWrite request = waiting.poll();
            if (request.durable()) awaitDurable(entries.next(), request.answer());
            else done.add(request.answer());
          }
          return done;
        });
    for (Answer answer : answers) answer.done(Export.DONE);
  }

  // ---- all threads

  /** Rejects writes that wait for log space, now and later, so that they cannot block shutdown. */
  void drain() {
    refuse(
        locked(() -> {
          draining = true;
          return takeWaiting();
        }));
  }

  /** Refuses new and waiting requests. Existing entries still become durable and are applied. */
  void stop() {
    List<Answer> answers =
        locked(() -> {
          stopping = true;
          return takeWaiting();
        });
    gates.log().open();
    gates.apply().open();
    refuse(answers);
  }

  private List<Answer> takeWaiting() {
    List<Answer> all = new ArrayList<>(waiting.stream().map(ClientWrite::answer).toList());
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
    List<Answer> answers =
        locked(() -> {
          List<Answer> all = flushWaiters.upTo(Long.MAX_VALUE);
          all.addAll(takeWaiting());
          if (failure.isEmpty()) failure = Optional.of(cause);
          return all;
        });
    gates.apply().open();
    refuse(answers);
  }

  Optional<IOException> failure() {
    return locked(() -> failure);
  }

  LogPosition position() {
    return locked(() -> ring.position(durableLsid, ringFull));
  }
}
