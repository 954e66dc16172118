package io.backstay.volume;

import io.backstay.model.Exclusion;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.server.CrashGuard;
import io.backstay.server.DestroyCheck;
import io.backstay.server.EpochCheck;
import io.backstay.server.RoleParts;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the operations of one server, such as a backup or a restore: start, watch, cancel, park and
 * resume (rule K3).
 *
 * <p><b>Start.</b> All operations begin with {@link #start}. For a known id, that method attaches
 * to the operation or returns its result. A new operation must pass the fence (rule K2), the state
 * table and the role's own checks. It is durable in the ledger before its first step.
 *
 * <p><b>The thread of an operation</b> ({@link RetryLoop}) repeats attempts until there is a
 * result, a final refusal, or a request to stop. If nobody is watching, the operation continues for
 * up to {@link #PARK_AFTER}.
 *
 * <p><b>A restart</b> resumes each entry that is RUNNING ({@link #resume}), from its durable
 * progress, unless its run was cancelled meanwhile. If the server keeps crashing, {@link
 * CrashGuard} delays the operation (rule G6).
 */
public final class Operations<M extends VolumeMetadata<M>> {
  /** An operation is parked after going unwatched for this long (rule K3). */
  static final Duration PARK_AFTER = Duration.ofMinutes(30);

  private static final Logger LOG = LoggerFactory.getLogger(Operations.class);

  private final String server;
  private final Time time;
  private final VolumeStore<M> store;
  private final OperationRole<M> role;
  private final EpochCheck epochs;
  private final CrashGuard crashes;
  private final RetryLoop<M> attempts;
  private final Map<String, RunningOperation> running = new ConcurrentSkipListMap<>();
  private final Map<String, ReentrantLock> doors = new ConcurrentHashMap<>();
  private final PeriodicTask parking;
  private volatile Optional<PeriodicTask> meters = Optional.empty();
  private final AtomicBoolean stopped = new AtomicBoolean();
  private final AtomicLong movedByEnded = new AtomicLong();

  /**
   * @param destroying consulted before each attempt at destructive work
   */
  public Operations(
      RoleParts parts, VolumeStore<M> store, OperationRole<M> role, DestroyCheck destroying) {
    this.server = parts.config().name();
    this.time = parts.time();
    this.crashes = parts.crashes();
    this.store = store;
    this.role = role;
    this.epochs = new EpochCheck(destroying.servers());
    this.attempts = new RetryLoop<>(server, time, store, role, destroying);
    this.parking =
        new PeriodicTask(
            time, "suspend abandoned operations", PARK_AFTER.dividedBy(10), this::parkUnwatched);
  }

  /** Resumes all operations that an earlier process left RUNNING. */
  public void resume() {
    for (M volume : store.all()) {
      for (LedgerEntry entry : volume.ledger().entries()) {
        if (entry.state() == State.RUNNING) resume(volume.volume(), entry);
      }
    }
    crashes.forgetEnded();
    parking.start();
  }

  /** Handles commands that concern operations. */
  public Reply answer(Command.ForOperations command)
      throws RefusedException, IOException, InterruptedException {
    return switch (command) {
      case Command.Start start -> new Reply.Operation(start(start));
      case Command.Watch watch -> new Reply.Operation(watch(watch.volume(), watch.operation()));
      case Command.Cancel cancel ->
          new Reply.Operation(cancel(cancel.volume(), cancel.operation()));
      case Command.ListOperations list -> new Reply.Operations(select(list));
      case Command.FindRecord find ->
          new Reply.SignedRecord(
              store
                  .get(find.volume())
                  .signed()
                  .orElseThrow(() ->
                      new RefusedException(
                          RefusalCode.UNKNOWN_VOLUME,
                          "this server has no volume '%s'".formatted(find.volume()))));
    };
  }

  /** Starts the work, attaches to it if it is running, or returns its result if it has finished. */
  public OperationReport start(Command.Start start)
      throws RefusedException, IOException, InterruptedException {
    ReentrantLock door = doors.computeIfAbsent(start.volume(), name -> new ReentrantLock());
    door.lock();
    try {
      Optional<LedgerEntry> known = store.get(start.volume()).ledger().find(start.operation());
      return known.filter(entry -> !entry.isFailureOfEarlierRun(start.asker())).isPresent()
          ? attach(start, known.get())
          : begin(start);
    } finally {
      door.unlock();
    }
  }

  private OperationReport attach(Command.Start start, LedgerEntry entry)
      throws RefusedException, IOException {
    if (!entry.hasSameWork(start.work())) {
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.INPUT_MISMATCH,
                  "this operation was already started with different parameters")
              .attempted("start " + start.operation() + " as " + start.work().kind().word())
              .found(entry.work().withoutGrant().toString()));
    }
    if (entry.state() == State.PARKED) {
      fence(start);
      LedgerEntry again = entry.with(State.RUNNING, time.now());
      attempts.record(start.volume(), again);
      run(start.volume(), again);
    }
    return watch(start.volume(), start.operation());
  }

  private OperationReport begin(Command.Start start)
      throws RefusedException, IOException, InterruptedException {
    fence(start);
    if (store.get(start.volume()).ledger().isBuried(start.operation())) {
      throw new RefusedException(
          Refusal.of(RefusalCode.CANCELLED, "the operation was cancelled before it was started")
              .attempted("start %s of %s".formatted(start.operation(), start.volume()))
              .next("start a new run"));
    }
    if (start.epoch() > 0) supersede(start);
    // If the server is stopping, the superseded operation may only have been suspended, and would
    // resume after the restart.
    requireServing("start " + start.operation());
    role.prepare(start);
    LedgerEntry entry = LedgerEntry.begin(start, time.now());
    store.change(
        start.volume(),
        before -> {
          M admitted = role.admit(before, start, kindsRunning(start.volume()));
          return admitted.with(admitted.ledger().with(entry, time.now()));
        });
    LOG.info(
        "starting {} of {} as {}", entry.work().kind().word(), start.volume(), start.operation());
    run(start.volume(), entry);
    return watch(start.volume(), start.operation());
  }

  /** Refuses a command with a lower epoch than the highest one so far (rule K2). */
  private void fence(Command.Start start) throws RefusedException {
    // A quarantined volume has diverged, so its epochs are not comparable.
    if (Names.isSetAside(start.volume())) return;
    long seen = store.get(start.volume()).ledger().epoch();
    if (Exclusion.reserves(start.work().kind()) && start.epoch() < seen) {
      throw new RefusedException(
          Refusal.of(RefusalCode.FENCED, "a newer run has taken over the volume")
              .attempted("start %s with epoch %d".formatted(start.operation(), start.epoch()))
              .found("epoch %d on %s".formatted(seen, server)));
    }
  }

  /**
   * Records the epoch, if the catalog issued it, so that no older operation can start. Then stops
   * operations with a lower epoch and waits for them to finish (rule K2).
   */
  private void supersede(Command.Start start)
      throws RefusedException, IOException, InterruptedException {
    String volume = start.volume();
    long epoch = start.epoch();
    epochs.require(volume, start.operation(), epoch, store.get(volume).ledger().epoch());
    store.update(volume, before -> before.with(before.ledger().raised(epoch)));
    for (RunningOperation older : runningOn(volume).toList()) {
      if (older.entry().epoch() == 0 || older.entry().epoch() >= epoch) continue;
      older.stop(RunningOperation.Stop.SUPERSEDED);
      older.awaitOver();
    }
  }

  /** Returns the progress. A call counts as watching the operation, which prevents parking. */
  public OperationReport watch(String volume, String operation) throws RefusedException {
    RunningOperation live = running.get(operation);
    if (live != null) {
      live.watched();
      return live.report(server);
    }
    return store
        .get(volume)
        .ledger()
        .find(operation)
        .orElseThrow(() -> unknown(volume, operation))
        .report(volume, server);
  }

  /**
   * Asks the operation to stop and waits until it has stopped. A finished operation is unaffected.
   * An unknown operation is blocked from ever starting, because its start command may still arrive
   * (rule K3).
   */
  public OperationReport cancel(String volume, String operation)
      throws RefusedException, IOException, InterruptedException {
    if (store.get(volume).ledger().find(operation).isEmpty()) bury(volume, operation);
    RunningOperation live = running.get(operation);
    if (live != null) {
      live.stop(RunningOperation.Stop.CANCELLED);
      live.awaitOver();
      requireServing("cancel " + operation);
    }
    LedgerEntry entry =
        store.get(volume).ledger().find(operation).orElseThrow(() -> unknown(volume, operation));
    if (entry.state() == State.PARKED)
      attempts.giveUp(volume, entry.with(State.CANCELLED, time.now()));
    return watch(volume, operation);
  }

  private void requireServing(String attempted) throws RefusedException {
    if (!stopped.get()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.UNREACHABLE, server + " is being stopped")
            .attempted(attempted)
            .next("try again later; operations continue when the server is back"));
  }

  private void bury(String volume, String operation) throws IOException {
    ReentrantLock door = doors.computeIfAbsent(volume, name -> new ReentrantLock());
    door.lock();
    try {
      store.update(
          volume,
          before ->
              before.ledger().find(operation).isPresent()
                  ? before
                  : before.with(before.ledger().burying(operation, time.now())));
    } finally {
      door.unlock();
    }
  }

  private static RefusedException unknown(String volume, String operation) {
    return new RefusedException(
        RefusalCode.UNKNOWN_OPERATION,
        "this server has no operation %s for %s".formatted(operation, volume));
  }

  /** Reads one volume at a time, so that the reports of all ledgers are never in memory at once. */
  List<OperationReport> select(Command.ListOperations wanted) {
    var selection = new ReportSelection(wanted.which());
    for (M known : store.all())
      if (wanted.volume().map(known.volume()::equals).orElse(true)) selection.add(reports(known));
    return selection.newestFirst();
  }

  private List<OperationReport> reports(M known) {
    List<OperationReport> reports = new ArrayList<>();
    for (LedgerEntry entry : known.ledger().entries()) {
      RunningOperation live = running.get(entry.operation());
      reports.add(live == null ? entry.report(known.volume(), server) : live.report(server));
    }
    return reports;
  }

  public List<OperationKind> kindsRunning(String volume) {
    return runningOn(volume).map(live -> live.entry().work().kind()).toList();
  }

  /**
   * Registers the metrics of the operations.
   *
   * @param more runs before each update of the metrics, every few seconds
   */
  public void measure(MeterRegistry registry, Runnable more) {
    meters = Optional.of(VolumeMeters.register(registry, this, more, time));
  }

  long countBlocked() {
    return running.values().stream()
        .filter(live -> live.report(server).obstacle().isPresent())
        .count();
  }

  int countRunning() {
    return running.size();
  }

  long bytesMoved() {
    return movedByEnded.get()
        + running.values().stream().mapToLong(RunningOperation::bytesMovedHere).sum();
  }

  private Stream<RunningOperation> runningOn(String volume) {
    return running.values().stream().filter(live -> live.volume().equals(volume));
  }

  /** Stops all operations so that they can resume later. Returns when they have stopped. */
  public void stop() throws InterruptedException {
    stopped.set(true);
    parking.stop();
    meters.ifPresent(PeriodicTask::stop);
    for (RunningOperation live : running.values()) live.stop(RunningOperation.Stop.SERVER);
    for (RunningOperation live : running.values()) live.awaitOver();
  }

  private void run(String volume, LedgerEntry entry) {
    var watched = crashes.begin(entry.operation(), entry.resumed(volume), entry.position());
    fork(new RunningOperation(time, volume, entry, watched), _ -> {});
  }

  private void resume(String volume, LedgerEntry entry) {
    var watched = crashes.resume(entry.operation(), entry.resumed(volume), entry.position());
    fork(new RunningOperation(time, volume, entry, watched), attempts::stopIfCancelled);
  }

  private void fork(RunningOperation live, Consumer<RunningOperation> first) {
    LedgerEntry entry = live.entry();
    running.put(entry.operation(), live);
    time.fork(
        entry.operation(),
        () -> {
          first.accept(live);
          attempts.untilOver(live, () -> ended(live));
        });
    time.fork("record " + entry.operation(), () -> attempts.recordProgress(live));
  }

  private void ended(RunningOperation live) {
    movedByEnded.addAndGet(live.bytesMovedHere());
    running.remove(live.operation());
  }

  private void parkUnwatched() {
    for (RunningOperation live : running.values())
      if (!live.wasWatchedWithin(PARK_AFTER)) live.stop(RunningOperation.Stop.PARKED);
  }
}
