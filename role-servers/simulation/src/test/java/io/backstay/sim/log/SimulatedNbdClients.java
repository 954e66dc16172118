package io.backstay.sim.log;

import io.backstay.nbd.Export;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.sim.InvariantViolation;
import io.backstay.storage.log.LogDiscardedException;
import io.backstay.storage.log.LogWatermarks;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wlog.LogRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * The event loop of a volume's NBD server with its clients: requests are handled in arrival order,
 * several at a time, and may be answered at any time.
 */
public final class SimulatedNbdClients {
  /** The environment of the clients. */
  public interface Context {
    VolumeHistory history();

    /** Whether all requests are alike. */
    boolean isUniform();

    /** Whether there is only one client, which flushes after each write. */
    default boolean isSingleClient() {
      return false;
    }

    /** Whether the volume still has connections. */
    default boolean isServing(LoggedVolume volume) {
      return true;
    }

    /** Whether a fault may cause requests to fail. */
    boolean mayFail();

    void trace(String what);

    /** Called after each request. */
    void onRequestSent();

    void onLogRead();

    /** Maximum time for an answer. */
    Duration timeout();
  }

  private static final int BLOCK_BYTES = 4096;
  private static final int SECTOR = VolumeHistory.SECTOR_BYTES;
  private static final int READ_BYTES_MAX = 64 << 10;

  private final Context world;
  private final VolumeHistory history;
  private final LoggedVolume volume;
  private final Env env;
  private final RandomGenerator random;
  private final WakeSignal answered;
  private final ArrayDeque<ByteBuffer> buffers;
  private final List<Connection> connections = new ArrayList<>();
  private final double idle;
  private Connection here;
  private int inFlight;
  private boolean stopping;
  private boolean failed;

  /**
   * @param buffers reusable buffers of {@link #READ_BYTES_MAX} bytes
   */
  public SimulatedNbdClients(
      Context world, LoggedVolume volume, Env env, ArrayDeque<ByteBuffer> buffers) {
    this.world = world;
    this.history = world.history();
    this.volume = volume;
    this.env = env;
    this.random = env.random();
    this.answered = env.newSignal();
    this.buffers = buffers;
    int many = world.isUniform() || world.isSingleClient() ? 1 : 1 + random.nextInt(4);
    for (int i = 0; i < many; i++) connections.add(new Connection());
    this.here = connections.getFirst();
    this.idle = random.nextInt(3) == 0 ? 0.2 : world.isUniform() ? 0.002 : 0.02;
  }

  /** One client. All clients use the volume's only event loop and may write anywhere. */
  private final class Connection {
    private final int depth =
        world.isSingleClient() ? 1 : world.isUniform() ? 64 : 1 << random.nextInt(6);
    private final int writeBytesMax = 4096 << random.nextInt(random.nextInt(6) == 0 ? 10 : 5);
    private int inFlight;

    /** Its answers are lost, so its requests may or may not have been executed. */
    private boolean cut;
  }

  private Connection anyConnection() {
    int index = random.nextInt(connections.size());
    if (connections.size() > 1 && random.nextInt(100) == 0) {
      world.trace("connection %d is cut, another one comes".formatted(index));
      connections.get(index).cut = true;
      connections.set(index, new Connection());
    }
    return connections.get(index);
  }

  /** Sends requests one after the other, and waits only if necessary. */
  public void sendRequests(int requests) throws InterruptedException {
    for (int i = 0; i < requests; i++) {
      here = anyConnection();
      history.onSizeObserved(volume.sizeBytes());
      while (here.inFlight >= here.depth) awaitAnswer();
      if (random.nextDouble() < idle) env.sleep(someTime());
      else if (random.nextInt(4) == 0) Thread.yield();
      if (!world.isServing(volume)) return;
      boolean alone = world.isSingleClient() && random.nextInt(32) > 0;
      int choice = world.isUniform() && random.nextInt(8) > 0 ? 0 : random.nextInt(100);
      if (alone) writeAndFlush();
      else if (choice < 60) write();
      else if (choice < 68) trim();
      else if (choice < 74) zeroes();
      else if (choice < 86) flush();
      else if (choice < 96) read();
      else if (choice < 98) extents();
      else if (random.nextInt(3) == 0) readLog();
      world.onRequestSent();
      if (random.nextInt(3) == 0) volume.onBatchEnd();
      if (volume.failure().isPresent() && random.nextInt(8) == 0) return;
    }
    if (random.nextBoolean()) awaitAll();
  }

  private Duration someTime() {
    return Duration.ofNanos(random.nextLong(1L << random.nextInt(20, 35)) + 1);
  }

  /** From now on, in-flight requests may fail. */
  public void stopping() {
    stopping = true;
  }

  public void awaitAll() throws InterruptedException {
    while (inFlight > 0) awaitAnswer();
  }

  private void awaitAnswer() throws InterruptedException {
    volume.onBatchEnd();
    if (!answered.await(world.timeout()))
      throw new InvariantViolation(
          "9", "no answer within " + world.timeout() + " for " + inFlight + " requests");
  }

  /** Handles an answer. */
  private interface Completion {
    void onComplete();
  }

  private interface Call {
    int call(Export.ReplyCallback callback);
  }

  private void call(String what, Call request, Completion completion) {
    world.trace(what);
    Connection from = here;
    inFlight++;
    from.inFlight++;
    boolean[] over = new boolean[1];
    Export.ReplyCallback later =
        error -> {
          if (over[0]) throw new InvariantViolation("5", what + " was answered twice");
          over[0] = true;
          world.trace(what + " is answered with " + error);
          settle(from, what, error, completion);
          answered.signal();
        };
    int now = request.call(later);
    if (now == Export.DEFERRED) return;
    if (over[0]) throw new InvariantViolation("5", what + " was answered twice");
    over[0] = true;
    settle(from, what, now, completion);
  }

  private void settle(Connection from, String what, int error, Completion completion) {
    inFlight--;
    from.inFlight--;
    failed |= error != Export.DONE;
    if (from.cut) return;
    if (error == Export.DONE) completion.onComplete();
    else if (!stopping && !world.mayFail())
      throw new InvariantViolation(
          "9", "%s failed with %d, and nothing is wrong".formatted(what, error));
  }

  // ---- requests

  private record SectorRange(int from, int to) {
    long offset() {
      return (long) from * SECTOR;
    }

    int bytes() {
      return (to - from) * SECTOR;
    }

    @Override
    public String toString() {
      return "%d..%d".formatted(from, to - 1);
    }
  }

  /** Half of the ranges are aligned to 4 KiB, and a quarter are at the start of the volume. */
  private SectorRange some(int bytesMax) {
    int grain = random.nextBoolean() ? 8 : 1;
    int many = 1 + random.nextInt(Math.max(1, bytesMax / SECTOR / grain));
    int length = Math.min(many * grain, history.sectors());
    int space = (history.sectors() - length) / grain;
    int from = random.nextInt(4) == 0 ? 0 : random.nextInt(space + 1) * grain;
    return new SectorRange(from, from + length);
  }

  private SectorRange block() {
    int from = random.nextInt(history.sectors() / 8) * 8;
    return new SectorRange(from, from + 8);
  }

  /** Waits after each write, so that the log writer may write it before the flush. */
  private void writeAndFlush() throws InterruptedException {
    for (int many = 1 + random.nextInt(2); many > 0; many--) {
      write();
      awaitAll();
      if (random.nextBoolean()) env.sleep(Duration.ofNanos(1));
    }
    flush();
    awaitAll();
  }

  private void write() {
    SectorRange where =
        world.isUniform() || world.isSingleClient() ? block() : some(here.writeBytesMax);
    boolean durable = random.nextInt(world.isUniform() || world.isSingleClient() ? 40 : 10) == 0;
    write(where, history.write(where.from(), where.to()), durable);
  }

  private void write(SectorRange where, SectorChange change, boolean durable) {
    ByteBuffer bytes = ByteBuffer.allocate(where.bytes());
    VolumeHistory.fill(change, bytes);
    bytes.flip();
    int cut = random.nextInt(where.bytes() + 1);
    List<ByteBuffer> parts = List.of(bytes.slice(0, cut), bytes.slice(cut, where.bytes() - cut));
    call(
        change + (durable ? " with FUA" : ""),
        callback -> volume.write(where.offset(), parts, where.bytes(), durable, callback),
        () -> history.acknowledged(change, durable));
  }

  private void trim() {
    SectorRange where =
        some(random.nextInt(4) == 0 ? history.sectors() * SECTOR : here.writeBytesMax);
    boolean durable = random.nextInt(10) == 0;
    trim(where, history.discard(where.from(), where.to()), durable);
  }

  private void trim(SectorRange where, SectorChange change, boolean durable) {
    call(
        change + (durable ? " with FUA" : ""),
        callback -> volume.trim(where.offset(), where.bytes(), durable, callback),
        () -> history.acknowledged(change, durable));
  }

  /**
   * Mirrors a change from another storage. Returns false if this storage no longer serves the
   * volume.
   */
  boolean mirrorChange(SectorChange change) throws InterruptedException {
    while (here.inFlight >= here.depth) awaitAnswer();
    if (!world.isServing(volume)) return false;
    history.add(change);
    SectorRange where = new SectorRange(change.from, change.to);
    boolean durable = random.nextInt(10) == 0;
    if (change.zero) trim(where, change, durable);
    else write(where, change, durable);
    if (random.nextInt(8) == 0) flush();
    return true;
  }

  private void zeroes() {
    SectorRange where = some(here.writeBytesMax);
    boolean keepSpace = random.nextBoolean();
    boolean durable = random.nextInt(10) == 0;
    SectorChange change = history.discard(where.from(), where.to());
    call(
        change + (keepSpace ? " by zeroes" : ""),
        callback ->
            volume.writeZeroes(where.offset(), where.bytes(), keepSpace, false, durable, callback),
        () -> history.acknowledged(change, durable));
  }

  private void flush() {
    long flushing = history.acknowledgedMoment();
    call("flush", volume::flush, () -> history.onFlushed(flushing));
  }

  private void read() {
    SectorRange where = some(Math.min(READ_BYTES_MAX, history.sectors() * SECTOR));
    VolumeHistory.PendingRead reading = history.beginRead(where.from(), where.to());
    ByteBuffer into = buffer().limit(where.bytes());
    call(
        "read of " + where,
        callback -> volume.read(where.offset(), into, callback),
        () -> {
          history.checkRead(reading, into);
          buffers.add(into);
        });
  }

  private ByteBuffer buffer() {
    ByteBuffer free = buffers.poll();
    return free == null ? BufferPool.allocateAligned(READ_BYTES_MAX) : free.clear();
  }

  private void extents() {
    SectorRange where = some(history.sectors() * SECTOR);
    VolumeHistory.PendingRead request = history.beginRead(where.from(), where.to());
    int[] at = {where.from()};
    volume.extents(
        where.offset(),
        where.bytes(),
        (lengthBytes, hole, zero) -> {
          int end = at[0] + (int) (lengthBytes / SECTOR);
          if (zero) history.checkZero(request, at[0], end);
          at[0] = end;
        },
        error -> {
          throw new InvariantViolation("9", "extents of %s were answered late".formatted(where));
        });
    if (at[0] != where.to())
      throw new InvariantViolation("9", "extents of %s end at %d".formatted(where, at[0]));
  }

  /** Reads all retained log while it is still being written. */
  private void readLog() {
    LogWatermarks at = volume.logWatermarks();
    if (at.oldest() == at.durable()) return;
    world.trace("the log is read from %d to %d".formatted(at.oldest(), at.durable()));
    env.startVirtualThread("read-log", () -> readLog(at));
  }

  private void readLog(LogWatermarks at) {
    long[] moment = new long[1];
    try {
      volume
          .newLogReader()
          .forEachPack(
              at.oldest(),
              at.durable(),
              (pack, data) -> {
                for (LogRecord record : pack.records()) {
                  if (record.kind() != LogRecord.Kind.NORMAL) continue;
                  int block = (int) (pack.lsidOf(record) - pack.lsid() - 1);
                  ByteBuffer bytes = data.slice(block * BLOCK_BYTES, record.dataBytes());
                  moment[0] =
                      history.checkLogRecord(moment[0], (int) record.offsetSectors(), bytes);
                }
              });
      world.onLogRead();
    } catch (LogDiscardedException e) {
      world.trace("the log was discarded while it was read");
    } catch (IOException e) {
      world.trace("the log cannot be read: " + e.getMessage());
      if (!stopping && !world.mayFail())
        throw new InvariantViolation("6", "the log cannot be read: " + e);
    }
  }

  /** Reads the whole volume while there are no other requests. */
  public ByteBuffer readAll() throws InterruptedException {
    failed = false;
    int size = history.sectors() * SECTOR;
    ByteBuffer all = ByteBuffer.allocate(size);
    for (int at = 0; at < size; at += READ_BYTES_MAX) {
      int from = at;
      ByteBuffer into = buffer().limit(Math.min(READ_BYTES_MAX, size - at));
      call("look at " + at, callback -> volume.read(from, into, callback), () -> {});
      awaitAll();
      if (failed) return null;
      all.put(into.flip());
      buffers.add(into);
    }
    return all;
  }
}
