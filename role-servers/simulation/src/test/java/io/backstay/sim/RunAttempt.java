package io.backstay.sim;

import io.backstay.fake.MemoryNetwork;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.Reservation;
import io.backstay.model.Role;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.Env;
import io.backstay.server.FixedGroupKeys;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * One worker's attempt at one run: the steps of all runs, as in the worker of the product (rules
 * K2, K3, X10).
 */
public final class RunAttempt {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(8);
  private static final Duration HOLD_FOR = Duration.ofHours(24);
  private static final Duration RETRY_MAX = Duration.ofSeconds(10);

  private final SimulatedGroup group;
  private final FakeWorkflowEngine engine;
  private final StoredRun run;
  private final long attempt;
  private final ServerRpc servers;
  private final Env env;
  private boolean detached;
  private long lastHeartbeatNanos;

  /** This attempt is no longer valid: another worker has the run, or the run has ended. */
  public static final class ReplacedException extends RuntimeException {
    private static final long serialVersionUID = 1L;
  }

  /** A request to a server, retried until it is answered. */
  public interface Activity<T> {
    T call() throws IOException, BackstayException, InterruptedException;
  }

  /** An operation at a server. */
  public record OperationRequest(
      String server, String operation, long epoch, Work work, Optional<Long> heldGid) {}

  /** Work under a reservation. */
  public interface ReservedWork<T> {
    T run(long epoch) throws BackstayException, StoredRun.CancelledException, InterruptedException;
  }

  RunAttempt(
      SimulatedGroup group,
      FakeWorkflowEngine engine,
      StoredRun run,
      long attempt,
      FakeWorkflowEngine.Worker worker) {
    this.group = group;
    this.engine = engine;
    this.run = run;
    this.attempt = attempt;
    this.servers = worker.servers();
    this.env = worker.env();
    this.lastHeartbeatNanos = group.scheduler().nanos();
  }

  public boolean isCurrent() {
    return run.isOpen() && run.attempt() == attempt;
  }

  public StoredRun thisRun() {
    return run;
  }

  public Reply call(String server, Command command) throws IOException, InterruptedException {
    return servers.call(server, command);
  }

  /** The reply, which must be of this kind. A refusal is thrown. */
  public <T extends Reply> T query(String server, Command command, Class<T> type)
      throws IOException, BackstayException, InterruptedException {
    Reply reply = call(server, command);
    if (reply instanceof Reply.Refused refused) throw new BackstayException(refused.error());
    return type.cast(reply);
  }

  /** Sends a command with an operator's identity, for commands that workers may not send. */
  public <T extends Reply> T queryAsOperator(String server, Command command, Class<T> type)
      throws IOException, BackstayException, InterruptedException {
    // Each call opens a connection: a shared one would stay locked if this worker were killed.
    Peer self = new Peer(FixedGroupKeys.GROUP, "operator", Role.OPERATOR);
    Reply reply =
        group.remoteClient(self, new MemoryNetwork(group.wire(), self), env).call(server, command);
    if (reply instanceof Reply.Refused refused) throw new BackstayException(refused.error());
    return type.cast(reply);
  }

  /** One recorded step: all later attempts get its result. */
  public <T> T step(String name, Activity<T> activity)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    while (!run.history().containsKey(name)) {
      if (!isCurrent()) throw new ReplacedException();
      if (run.cancelRequested() && !detached) throw new StoredRun.CancelledException();
      Object result = attempted(activity);
      if (!isCurrent()) throw new ReplacedException();
      run.history().put(name, result);
    }
    Object known = run.history().get(name);
    if (known instanceof ErrorInfo error) throw new BackstayException(error);
    @SuppressWarnings("unchecked")
    T result = (T) known;
    return result;
  }

  private <T> Object attempted(Activity<T> activity)
      throws StoredRun.CancelledException, InterruptedException {
    Duration delay = Duration.ofSeconds(1);
    while (true) {
      try {
        return activity.call();
      } catch (BackstayException e) {
        if (e.error().code().retryAdvice() != ErrorCode.RetryAdvice.RETRY)
          return superseded(e.error());
      } catch (IOException e) {
        // unreachable: retry
      }
      env.sleep(delay);
      if (!isCurrent()) throw new ReplacedException();
      if (run.cancelRequested() && !detached) throw new StoredRun.CancelledException();
      delay = delay.multipliedBy(2);
      if (delay.compareTo(RETRY_MAX) > 0) delay = RETRY_MAX;
    }
  }

  /** Maps every refusal that means a lost reservation to one common refusal. */
  private static ErrorInfo superseded(ErrorInfo error) {
    return error.code().retryAdvice() == ErrorCode.RetryAdvice.FENCED
        ? new ErrorInfo(
            ErrorCode.SUPERSEDED, error.message(), error.attempted(), error.found(), error.next())
        : error;
  }

  /** Reserves the volume, does the work, and always releases the volume. */
  public <T> T withReservation(OperationKind kind, ReservedWork<T> work)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    Reservation held = step("reserve", () -> reserve(kind));
    T result;
    try {
      result = work.run(held.epoch());
    } catch (BackstayException e) {
      if (e.error().code() != ErrorCode.SUPERSEDED) release(held);
      throw e;
    } catch (StoredRun.CancelledException e) {
      release(held);
      throw e;
    }
    release(held);
    return result;
  }

  private Reservation reserve(OperationKind kind)
      throws IOException, BackstayException, InterruptedException {
    Optional<Long> supersedes = Optional.empty();
    while (true) {
      Reply reply =
          call(
              "c0",
              new Command.ReserveVolume(
                  run.volume(), kind, run.workflowId(), run.runId(), "input", supersedes));
      if (reply instanceof Reply.Reserved reserved) return reserved.reservation();
      Reply.Refused refused = (Reply.Refused) reply;
      boolean over = refused.holder().filter(holder -> !engine.isOpen(holder)).isPresent();
      if (!over) throw new BackstayException(refused.error());
      supersedes = Optional.of(refused.holder().get().epoch());
    }
  }

  private void release(Reservation held)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    detached(
        "release",
        () ->
            query(
                "c0",
                new Command.ReleaseReservation(held.volume(), held.epoch()),
                Reply.Done.class));
  }

  /** A step that is executed even after the run was cancelled. */
  public <T> T detached(String name, Activity<T> activity)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    boolean before = detached;
    detached = true;
    try {
      return step(name, activity);
    } finally {
      detached = before;
    }
  }

  public OperationRequest request(String server, String step, long epoch, Work work) {
    return new OperationRequest(server, run.runId() + "/" + step, epoch, work, Optional.empty());
  }

  public OperationRequest requestWithHold(String server, String step, long gid, Work work) {
    return new OperationRequest(server, run.runId() + "/" + step, 0, work, Optional.of(gid));
  }

  /** Starts one operation and watches it until it finishes. Stops it if the run is cancelled. */
  public <T extends WorkResult> T execute(OperationRequest request, Class<T> type)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    try {
      return type.cast(step("carry out " + request.operation(), () -> watched(request)));
    } catch (StoredRun.CancelledException e) {
      Optional<WorkResult> finished =
          detached("stop " + request.operation(), () -> stopped(request));
      if (finished.isEmpty()) throw e;
      return type.cast(finished.get());
    }
  }

  /** Like {@link #execute}, for a run that was already cancelled. */
  public <T extends WorkResult> T executeDetached(OperationRequest request, Class<T> type)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    boolean before = detached;
    detached = true;
    try {
      return execute(request, type);
    } finally {
      detached = before;
    }
  }

  private WorkResult watched(OperationRequest request)
      throws IOException, BackstayException, InterruptedException {
    Command.StartOperation start =
        new Command.StartOperation(
            request.operation(), run.volume(), request.epoch(), request.work());
    boolean attached = false;
    long heldNanos = Long.MIN_VALUE;
    while (true) {
      if (request.heldGid().isPresent()
          && group.scheduler().nanos() - heldNanos > 600_000_000_000L) {
        takeHold(request);
        heldNanos = group.scheduler().nanos();
      }
      Reply reply =
          attached
              ? call(
                  request.server(), new Command.WatchOperation(request.operation(), run.volume()))
              : call(request.server(), start);
      if (reply instanceof Reply.Refused refused) {
        if (!attached || refused.error().code() != ErrorCode.UNKNOWN_OPERATION)
          throw new BackstayException(refused.error());
        attached = false;
        continue;
      }
      OperationReport report = ((Reply.Operation) reply).report();
      attached = report.state() != OperationReport.State.PARKED;
      switch (report.state()) {
        case DONE -> {
          return report.result().orElseThrow();
        }
        case REFUSED -> throw new BackstayException(report.error().orElseThrow());
        case CANCELLED -> throw ErrorCode.CANCELLED.exception("cancelled at its server");
        case RUNNING, PARKED -> heartbeat();
      }
      env.sleep(POLL_INTERVAL);
    }
  }

  /**
   * Contacts the engine occasionally. This is the only time that a worker notices that its run has
   * ended.
   */
  private void heartbeat() throws BackstayException, IOException {
    if (group.scheduler().nanos() - lastHeartbeatNanos < HEARTBEAT_INTERVAL.toNanos()) return;
    lastHeartbeatNanos = group.scheduler().nanos();
    if (!isCurrent()) throw new ReplacedException();
    if (run.cancelRequested() && !detached) throw new IOException("asked to stop");
  }

  private Optional<WorkResult> stopped(OperationRequest request)
      throws IOException, BackstayException, InterruptedException {
    Reply reply =
        call(request.server(), new Command.CancelOperation(request.operation(), run.volume()));
    while (reply instanceof Reply.Operation(OperationReport report) && report.isRunning()) {
      env.sleep(POLL_INTERVAL);
      reply = call(request.server(), new Command.WatchOperation(request.operation(), run.volume()));
    }
    if (reply instanceof Reply.Operation(OperationReport report)) return report.result();
    ErrorInfo error = ((Reply.Refused) reply).error();
    boolean gone =
        error.code() == ErrorCode.UNKNOWN_OPERATION
            || error.code() == ErrorCode.UNKNOWN_VOLUME
            || error.code().retryAdvice() == ErrorCode.RetryAdvice.FENCED;
    if (gone) return Optional.empty();
    throw new BackstayException(error);
  }

  private Reply takeHold(OperationRequest request)
      throws IOException, BackstayException, InterruptedException {
    return query(
        request.server(),
        new Command.TakeHold(
            request.operation(), run.volume(), request.heldGid().orElseThrow(), HOLD_FOR),
        Reply.Done.class);
  }

  /** Holds the point before the operation starts, and releases it at the end. */
  public <T extends WorkResult> T executeWithHold(OperationRequest request, Class<T> type)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    step("hold", () -> takeHold(request));
    T result;
    try {
      result = execute(request, type);
    } catch (BackstayException | StoredRun.CancelledException e) {
      releaseHold(request);
      throw e;
    }
    releaseHold(request);
    return result;
  }

  private void releaseHold(OperationRequest request)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    detached(
        "let go",
        () ->
            query(
                request.server(),
                new Command.ReleaseHold(request.operation(), run.volume()),
                Reply.Done.class));
  }

  @Override
  public String toString() {
    return "attempt " + attempt;
  }
}
