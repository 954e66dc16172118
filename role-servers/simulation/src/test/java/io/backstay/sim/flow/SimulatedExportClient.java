package io.backstay.sim.flow;

import io.backstay.nbd.Export;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedProcess;
import io.backstay.sim.log.VolumeHistory;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * The only client of an export during one process of its archive. It runs entirely on the event
 * loop.
 */
final class SimulatedExportClient {
  private static final int SECTOR = VolumeHistory.SECTOR_BYTES;
  private static final int READ_BYTES_MAX = 64 << 10;
  private static final int WRITE_SECTORS_MAX = 48;
  private static final int IN_FLIGHT_MAX = 8;
  private static final Duration TIMEOUT = Duration.ofHours(2);

  private final SimulatedGroup group;
  private final FlowReplyChecker replyChecker;
  private final ExportModel exportModel;
  private final Export export;
  private final Env env;
  private final RandomGenerator random;
  private final WakeSignal answered;
  private int inFlight;
  private boolean failed;

  SimulatedExportClient(
      SimulatedGroup group,
      FlowReplyChecker replyChecker,
      ExportModel exportModel,
      Export export,
      Env env) {
    this.group = group;
    this.replyChecker = replyChecker;
    this.exportModel = exportModel;
    this.export = export;
    this.env = env;
    this.random = env.random();
    this.answered = env.newSignal();
  }

  /** Compares all data, and then reads and writes until the loan or the export ends. */
  void run(SimulatedProcess process) throws InterruptedException {
    ByteBuffer all = readAll();
    while (all == null && isThere()) {
      env.sleep(Duration.ofSeconds(1));
      all = readAll();
    }
    if (all == null) return;
    exportModel.checkContent(all, process);
    replyChecker.count("export compared");
    while (!exportModel.isClosing() && isThere()) {
      for (int i = random.nextInt(8); i >= 0 && isThere(); i--) request();
      if (random.nextInt(4) > 0) awaitAll();
      env.sleep(Duration.ofNanos(random.nextLong(1L << random.nextInt(22, 35)) + 1));
    }
    awaitAll();
  }

  /** Whether its archive still serves the same export, so that its connections still exist. */
  private boolean isThere() {
    return group
        .export(exportModel.archive(), exportModel.name())
        .filter(export::equals)
        .isPresent();
  }

  private ByteBuffer readAll() throws InterruptedException {
    failed = false;
    int size = (int) export.sizeBytes();
    ByteBuffer all = ByteBuffer.allocate(size);
    for (int at = 0; at < size; at += READ_BYTES_MAX) {
      ByteBuffer into = BufferPool.allocateAligned(Math.min(READ_BYTES_MAX, size - at));
      int from = at;
      ask("look at " + at, callback -> export.read(from, into, callback), () -> {});
      awaitAll();
      if (failed) return null;
      all.put(into.position(0));
    }
    return all.flip();
  }

  private void request() throws InterruptedException {
    while (inFlight >= IN_FLIGHT_MAX) awaitAnswer();
    int choice = exportModel.writable() ? random.nextInt(100) : random.nextInt(45);
    if (choice < 38) read();
    else if (choice < 45) extents();
    else if (choice < 72) write();
    else if (choice < 86) zeroes();
    else flush();
  }

  // ---- requests and answers

  private interface Call {
    int call(Export.ReplyCallback callback);
  }

  private void ask(String what, Call request, Runnable done) {
    inFlight++;
    boolean[] over = new boolean[1];
    int now =
        request.call(error -> {
          settle(what, error, done, over);
          answered.signal();
        });
    if (now != Export.DEFERRED) settle(what, now, done, over);
  }

  /** Called on any thread. Errors are reported to the common list. */
  private void settle(String what, int error, Runnable done, boolean[] over) {
    try {
      if (over[0])
        throw new InvariantViolation(
            "5", "%s of %s was answered twice".formatted(what, exportModel));
      over[0] = true;
      inFlight--;
      failed |= error != Export.DONE;
      if (error == Export.DONE) done.run();
      else if (!exportModel.mayFail() && isThere())
        throw new InvariantViolation(
            "9",
            "%s of %s failed with %d, and nothing is wrong".formatted(what, exportModel, error));
    } catch (InvariantViolation e) {
      replyChecker.recordViolation(e);
    }
  }

  private void awaitAll() throws InterruptedException {
    while (inFlight > 0) awaitAnswer();
  }

  private void awaitAnswer() throws InterruptedException {
    if (!answered.await(TIMEOUT))
      throw new InvariantViolation(
          "9", "no answer within %s from %s".formatted(TIMEOUT, exportModel));
  }

  // ---- requests

  private int anyLength(int sectorsMax) {
    int grain = random.nextBoolean() ? 8 : 1;
    return Math.min(
        exportModel.overlay().sectors(), grain * (1 + random.nextInt(sectorsMax / grain)));
  }

  private int anySector(int length) {
    int space = exportModel.overlay().sectors() - length;
    return random.nextInt(3) == 0 ? 0 : random.nextInt(space + 1) / 8 * 8;
  }

  private void read() {
    int length = anyLength(READ_BYTES_MAX / SECTOR);
    int from = anySector(length);
    int[] reading = exportModel.overlay().beginRead(from, from + length);
    ByteBuffer into = BufferPool.allocateAligned(length * SECTOR);
    ask(
        "read",
        callback -> export.read((long) from * SECTOR, into, callback),
        () -> exportModel.overlay().checkRead(from, reading, into.position(0)));
  }

  /** Checks the extents, but only while no writes are in flight. */
  private void extents() throws InterruptedException {
    awaitAll();
    int length = anyLength(exportModel.overlay().sectors());
    int from = anySector(length);
    int[] at = {from};
    ask(
        "extents",
        callback ->
            export.extents(
                (long) from * SECTOR,
                (long) length * SECTOR,
                (bytes, hole, zero) -> {
                  int end = at[0] + (int) (bytes / SECTOR);
                  if (zero) exportModel.overlay().checkZero(at[0], end);
                  at[0] = end;
                },
                callback),
        () -> {});
    awaitAll();
  }

  private void write() {
    int length = anyLength(WRITE_SECTORS_MAX);
    int from = anySector(length);
    boolean durable = random.nextInt(6) == 0;
    ExportContentModel.Write write = exportModel.overlay().write(from, from + length, false);
    ByteBuffer bytes = BufferPool.allocateAligned(length * SECTOR);
    ExportContentModel.fill(write, bytes);
    bytes.flip();
    int cut = random.nextInt(length + 1) * SECTOR;
    List<ByteBuffer> parts =
        List.of(bytes.slice(0, cut), bytes.slice(cut, bytes.remaining() - cut));
    ask(
        "write",
        callback -> export.write((long) from * SECTOR, parts, length * SECTOR, durable, callback),
        () -> write.acknowledged(durable));
  }

  private void zeroes() {
    int length = anyLength(WRITE_SECTORS_MAX);
    int from = anySector(length);
    boolean keep = random.nextBoolean();
    boolean durable = random.nextInt(6) == 0;
    ExportContentModel.Write write = exportModel.overlay().write(from, from + length, true);
    ask(
        "zeroes",
        callback ->
            export.writeZeroes(
                (long) from * SECTOR, (long) length * SECTOR, keep, false, durable, callback),
        () -> write.acknowledged(durable));
  }

  private void flush() {
    List<ExportContentModel.Write> flushing = exportModel.overlay().beginFlush();
    ask("flush", export::flush, () -> ExportContentModel.onFlushed(flushing));
  }
}
