package io.backstay.operation;

import io.backstay.model.BackstayException;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.platform.Env;
import io.backstay.platform.KeyedLock;
import io.backstay.platform.PeriodicTask;
import io.backstay.server.CrashLoopBreaker;
import io.backstay.server.DestroyAuthoriser;
import io.backstay.server.EpochValidator;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the operations of one server, such as a backup or a restore: start, watch, cancel, park and
 * resume.
 *
 * <p><b>Start.</b> All operations begin with {@link #startOrAttachOperation}. For a known id, that
 * method attaches to the operation or returns its result. A new operation must pass the fence, the
 * state table and the role's own checks. It is durable in the ledger before its first step.
 *
 * <p><b>The thread of an operation</b> ({@link OperationRetryLoop}) repeats attempts until there is
 * a result, a final refusal, or a request to stop. If nobody is watching, the operation continues
 * for up to {@link #PARK_AFTER}.
 *
 * <p><b>A restart</b> resumes each entry that is RUNNING ({@link #resume}), from its durable
 * progress, unless its run was cancelled meanwhile. If the server keeps crashing, {@link
 * CrashLoopBreaker} delays the operation.
 */
public final class OperationExecutor<M extends VolumeMetadata<M>> {
  /** An operation is parked after going unwatched for this long. */
  static final Duration PARK_AFTER = Duration.ofMinutes(30);

  private static final Logger LOG = LoggerFactory.getLogger(OperationExecutor.class);

  private final String server;
  private final Env env;
  private final VolumeMetadataStore<M> store;
  private final OperationHandler<M> handler;
  private final EpochValidator epochs;
  private final CrashLoopBreaker crashes;
  private final OperationRetryLoop<M> attempts;
  private final Map<String, RunningOperation> running = new ConcurrentSkipListMap<>();
  private final KeyedLock admissionLocks = new KeyedLock();
  private final PeriodicTask parking;
  private volatile Optional<PeriodicTask> meters = Optional.empty();
  private final AtomicBoolean stopped = new AtomicBoolean();
  private final AtomicLong finishedBytes = new AtomicLong();

  /**
   * @param destroyAuthoriser consulted before each attempt at destructive work
   */
  public OperationExecutor(
      ServerContext context,
      VolumeMetadataStore<M> store,
      OperationHandler<M> handler,
      DestroyAuthoriser destroyAuthoriser) {
    this.server = context.config().name();
    this.env = context.env();
    this.crashes = context.crashLoopBreaker();
    this.store = store;
    this.handler = handler;
    this.epochs = new EpochValidator(destroyAuthoriser.serverRpc());
    this.attempts = new OperationRetryLoop<>(server, env, store, handler, destroyAuthoriser);
    this.parking =
        new PeriodicTask(
            env, "suspend abandoned operations", PARK_AFTER.dividedBy(10), this::parkUnwatched);
  }

  /** Resumes all operations that an earlier process left RUNNING. */
  public void resume() {
    for (M volume : store.all()) {
      for (LedgerEntry entry : volume.ledger().entries()) {
        if (entry.state() == State.RUNNING) resume(volume.volume(), entry);
      }
    }
    crashes.pruneFinished();
    parking.start();
  }

  /** Handles commands that concern operations. */
  public Reply handle(Command.ForVolumeServers command)
      throws BackstayException, IOException, InterruptedException {
    return switch (command) {
      case Command.StartOperation start -> new Reply.Operation(startOrAttachOperation(start));
      case Command.WatchOperation watch ->
          new Reply.Operation(pollReport(watch.volume(), watch.operation()));
      case Command.CancelOperation cancel ->
          new Reply.Operation(cancelOperation(cancel.volume(), cancel.operation()));
      case Command.ListOperations list -> new Reply.Operations(listReports(list));
      case Command.FindVolumeRecord find ->
          new Reply.SignedVolumeRecord(
              store
                  .get(find.volume())
                  .signed()
                  .orElseThrow(() ->
                      ErrorCode.UNKNOWN_VOLUME.exception(
                          "this server has no volume '%s'".formatted(find.volume()))));
    };
  }

  /** Starts the work, attaches to it if it is running, or returns its result if it has finished. */
  public OperationReport startOrAttachOperation(Command.StartOperation start)
      throws BackstayException, IOException, InterruptedException {
    try (var _ = admissionLocks.acquire(start.volume())) {
      Optional<LedgerEntry> known = store.get(start.volume()).ledger().find(start.operation());
      return known.filter(entry -> !entry.isFailureOfEarlierRun(start.requester())).isPresent()
          ? attach(start, known.get())
          : begin(start);
    }
  }

  private OperationReport attach(Command.StartOperation start, LedgerEntry entry)
      throws BackstayException, IOException {
    if (!entry.hasSameWork(start.work())) {
      throw ErrorCode.INPUT_MISMATCH
          .exception("this operation was already started with different parameters")
          .attempted("start " + start.operation() + " as " + start.work().kind().externalName())
          .found(entry.work().withoutGrant().toString());
    }
    if (entry.state() == State.PARKED) {
      fence(start);
      LedgerEntry again = entry.with(State.RUNNING, env.now());
      attempts.saveEntry(start.volume(), again);
      run(start.volume(), again);
    }
    return pollReport(start.volume(), start.operation());
  }

  private OperationReport begin(Command.StartOperation start)
      throws BackstayException, IOException, InterruptedException {
    fence(start);
    if (store.get(start.volume()).ledger().hasTombstone(start.operation())) {
      throw ErrorCode.CANCELLED
          .exception("the operation was cancelled before it was started")
          .attempted("start %s of %s".formatted(start.operation(), start.volume()))
          .next("start a new run");
    }
    if (start.epoch() > 0) supersede(start);
    // If the server is stopping, the superseded operation may only have been suspended, and would
    // resume after the restart.
    requireServing("start " + start.operation());
    handler.stopBlockingTransfers(start);
    LedgerEntry entry = LedgerEntry.begin(start, env.now());
    store.updateOrRefuse(
        start.volume(),
        before -> {
          M admitted = handler.admit(before, start, runningKinds(start.volume()));
          return admitted.withLedger(admitted.ledger().withEntry(entry, env.now()));
        });
    LOG.info(
        "starting {} of {} as {}",
        entry.work().kind().externalName(),
        start.volume(),
        start.operation());
    run(start.volume(), entry);
    return pollReport(start.volume(), start.operation());
  }

  /** Refuses a command with a lower epoch than the highest one so far. */
  private void fence(Command.StartOperation start) throws BackstayException {
    // A quarantined volume has diverged, so its epochs are not comparable.
    if (Names.isQuarantined(start.volume())) return;
    long seen = store.get(start.volume()).ledger().epoch();
    if (ConcurrencyRules.needsReservation(start.work().kind()) && start.epoch() < seen) {
      throw ErrorCode.FENCED
          .exception("a newer run has taken over the volume")
          .attempted("start %s with epoch %d".formatted(start.operation(), start.epoch()))
          .found("epoch %d on %s".formatted(seen, server));
    }
  }

  /**
   * Records the epoch, if the catalog issued it, so that no older operation can start. Then stops
   * operations with a lower epoch and waits for them to finish.
   */
  private void supersede(Command.StartOperation start)
      throws BackstayException, IOException, InterruptedException {
    String volume = start.volume();
    long epoch = start.epoch();
    epochs.requireIssued(volume, start.operation(), epoch, store.get(volume).ledger().epoch());
    store.update(volume, before -> before.withLedger(before.ledger().withEpochAtLeast(epoch)));
    for (RunningOperation older : runningOn(volume).toList()) {
      if (older.ledgerEntry().epoch() == 0 || older.ledgerEntry().epoch() >= epoch) continue;
      older.stop(RunningOperation.StopReason.SUPERSEDED);
      older.awaitFinished();
    }
  }

  /** Returns the progress. A call counts as watching the operation, which prevents parking. */
  public OperationReport pollReport(String volume, String operation) throws BackstayException {
    RunningOperation live = running.get(operation);
    if (live != null) {
      live.markWatched();
      return live.report(server);
    }
    return store
        .get(volume)
        .ledger()
        .find(operation)
        .orElseThrow(() -> unknownOperationError(volume, operation))
        .toReport(volume, server);
  }

  /**
   * Asks the operation to stop and waits until it has stopped. A finished operation is unaffected.
   * An unknown operation is blocked from ever starting, because its start command may still arrive.
   */
  public OperationReport cancelOperation(String volume, String operation)
      throws BackstayException, IOException, InterruptedException {
    if (store.get(volume).ledger().find(operation).isEmpty()) addTombstone(volume, operation);
    RunningOperation live = running.get(operation);
    if (live != null) {
      live.stop(RunningOperation.StopReason.CANCELLED);
      live.awaitFinished();
      requireServing("cancel " + operation);
    }
    LedgerEntry entry =
        store
            .get(volume)
            .ledger()
            .find(operation)
            .orElseThrow(() -> unknownOperationError(volume, operation));
    if (entry.state() == State.PARKED)
      attempts.abort(volume, entry.with(State.CANCELLED, env.now()));
    return pollReport(volume, operation);
  }

  private void requireServing(String attempted) throws BackstayException {
    if (!stopped.get()) return;
    throw ErrorCode.UNREACHABLE
        .exception(server + " is being stopped")
        .attempted(attempted)
        .next("try again later; operations continue when the server is back");
  }

  private void addTombstone(String volume, String operation) throws IOException {
    try (var _ = admissionLocks.acquire(volume)) {
      store.update(
          volume,
          before ->
              before.ledger().find(operation).isPresent()
                  ? before
                  : before.withLedger(before.ledger().withTombstone(operation, env.now())));
    }
  }

  private static BackstayException unknownOperationError(String volume, String operation) {
    return ErrorCode.UNKNOWN_OPERATION.exception(
        "this server has no operation %s for %s".formatted(operation, volume));
  }

  /** Reads one volume at a time, so that the reports of all ledgers are never in memory at once. */
  List<OperationReport> listReports(Command.ListOperations wanted) {
    var selection = new BoundedReportCollector(wanted.filter());
    for (M known : store.all())
      if (wanted.volume().map(known.volume()::equals).orElse(true)) selection.add(reports(known));
    return selection.newestFirst();
  }

  private List<OperationReport> reports(M known) {
    List<OperationReport> reports = new ArrayList<>();
    for (LedgerEntry entry : known.ledger().entries()) {
      RunningOperation live = running.get(entry.operation());
      reports.add(live == null ? entry.toReport(known.volume(), server) : live.report(server));
    }
    return reports;
  }

  public List<OperationKind> runningKinds(String volume) {
    return runningOn(volume).map(live -> live.ledgerEntry().work().kind()).toList();
  }

  /**
   * Registers the metrics of the operations.
   *
   * @param more runs before each update of the metrics, every few seconds
   */
  public void registerMetrics(MeterRegistry registry, Runnable more) {
    meters = Optional.of(OperationMetrics.register(registry, this, more, env));
  }

  long countBlocked() {
    return running.values().stream()
        .filter(live -> live.report(server).obstacle().isPresent())
        .count();
  }

  int countRunning() {
    return running.size();
  }

  long bytesTransferred() {
    return finishedBytes.get()
        + running.values().stream().mapToLong(RunningOperation::bytesSentByProcess).sum();
  }

  private Stream<RunningOperation> runningOn(String volume) {
    return running.values().stream().filter(live -> live.volume().equals(volume));
  }

  /** Stops all operations so that they can resume later. Returns when they have stopped. */
  public void suspendAllOperations() throws InterruptedException {
    stopped.set(true);
    parking.stop();
    meters.ifPresent(PeriodicTask::stop);
    for (RunningOperation live : running.values()) live.stop(RunningOperation.StopReason.SHUTDOWN);
    for (RunningOperation live : running.values()) live.awaitFinished();
  }

  private void run(String volume, LedgerEntry entry) {
    var trackedWork =
        crashes.trackNew(entry.operation(), entry.toResumedWork(volume), entry.progressPosition());
    fork(new RunningOperation(env, volume, entry, trackedWork), _ -> {});
  }

  private void resume(String volume, LedgerEntry entry) {
    var trackedWork =
        crashes.trackResumed(
            entry.operation(), entry.toResumedWork(volume), entry.progressPosition());
    fork(new RunningOperation(env, volume, entry, trackedWork), attempts::stopIfCancelled);
  }

  private void fork(RunningOperation live, Consumer<RunningOperation> first) {
    LedgerEntry entry = live.ledgerEntry();
    running.put(entry.operation(), live);
    env.startVirtualThread(
        entry.operation(),
        () -> {
          first.accept(live);
          attempts.runToCompletion(live, () -> onFinished(live));
        });
    env.startVirtualThread("record " + entry.operation(), () -> attempts.recordProgress(live));
  }

  private void onFinished(RunningOperation live) {
    finishedBytes.addAndGet(live.bytesSentByProcess());
    running.remove(live.operationId());
  }

  private void parkUnwatched() {
    for (RunningOperation live : running.values())
      if (!live.wasWatchedWithin(PARK_AFTER)) live.stop(RunningOperation.StopReason.PARKED);
  }
}
