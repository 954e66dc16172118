package io.backstay.worker;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.activity.LatestRunInfo;
import io.backstay.activity.RunLiveness;
import io.backstay.activity.TemporalRunLiveness;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationReport;
import io.backstay.model.Reservation;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.policy.BatchRunId;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.RunType;
import io.backstay.workflow.core.RunPayloads;
import io.backstay.workflow.core.RunSearchAttributes;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.common.v1.Memo;
import io.temporal.api.common.v1.Payload;
import io.temporal.api.common.v1.Payloads;
import io.temporal.api.common.v1.WorkflowType;
import io.temporal.api.sdk.v1.UserMetadata;
import io.temporal.api.taskqueue.v1.TaskQueue;
import io.temporal.api.workflowservice.v1.RequestCancelWorkflowExecutionRequest;
import io.temporal.api.workflowservice.v1.StartWorkflowExecutionRequest;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the catalog's list of open runs in step with Temporal, and starts again what Temporal has
 * forgotten. A restarted run has its original run id, so it finds its reservation, its grant and
 * its operations, as after a reset. Child runs are not listed: their parent starts them anew, and
 * they resume the work at the servers.
 *
 * <p>Workflows take no part in this, and never wait for it. A run is recorded before its first
 * activity, and forgotten once Temporal shows that it has ended. If Temporal is lost just in
 * between, the run is repeated, and finds its operations done.
 */
final class OpenRunReconciler {

  private static final Logger LOG = LoggerFactory.getLogger(OpenRunReconciler.class);

  private final ServerRpc servers;
  private final WorkflowServiceStubs temporal;
  private final String namespace;
  private final Env env;

  OpenRunReconciler(ServerRpc servers, WorkflowServiceStubs temporal, String namespace, Env env) {
    this.servers = servers;
    this.temporal = temporal;
    this.namespace = namespace;
    this.env = env;
  }

  /**
   * Records a run, unless it has ended or belongs to a parent.
   *
   * @throws StatusRuntimeException if Temporal cannot be reached
   */
  void record(RunKey key, Optional<OpenRun.SavedPlan> plan)
      throws BackstayException, IOException, InterruptedException {
    Optional<LatestRunInfo> run =
        LatestRunInfo.find(temporal, namespace, key.workflowId(), key.runId())
            .filter(LatestRunInfo::isOpen)
            .filter(OpenRunReconciler::isOwnRun);
    if (run.isPresent())
      servers.callExpectingSuccess(
          ServerRpc.CATALOG, new Command.RecordRun(entry(run.get(), plan)));
  }

  private static boolean isOwnRun(LatestRunInfo run) {
    boolean isIndependent =
        !run.startEvent().hasParentWorkflowExecution()
            || run.startEvent().getMemo().containsFields(RunSearchAttributes.MEMO_INDEPENDENT);
    return isIndependent
        && RunType.byName(run.startEvent().getWorkflowType().getName()).isPresent();
  }

  private static OpenRun entry(LatestRunInfo run, Optional<OpenRun.SavedPlan> plan) {
    String id = run.execution().getWorkflowId();
    return new OpenRun(
        id,
        run.originalRunId(),
        run.startEvent().getWorkflowType().getName(),
        Bytes.of(run.startEvent().getInput().toByteArray()),
        started(run),
        plan,
        new BatchRunId(id).scheduleName(),
        run.description().getWorkflowExtendedInfo().getCancelRequested());
  }

  private static Instant started(LatestRunInfo run) {
    return RunLister.toInstant(run.description().getWorkflowExecutionInfo().getStartTime());
  }

  /** Records all open runs. Needed after a time in which the catalog was unreachable. */
  void recordAll() throws BackstayException, IOException, InterruptedException {
    forEach(
        new RunLister(temporal, namespace, env).listOpen(),
        run -> {
          if (!run.hasParentExecution()
              || run.getMemo().containsFields(RunSearchAttributes.MEMO_INDEPENDENT))
            record(TemporalRunClient.toRunKey(run.getExecution()), Optional.empty());
        });
  }

  private interface PerRunAction<T> {
    void apply(T run) throws BackstayException, IOException, InterruptedException;
  }

  /** A refusal is thrown only at the end, so that one run does not hold up the others. */
  private static <T> void forEach(Iterable<T> runs, PerRunAction<T> runAction)
      throws BackstayException, IOException, InterruptedException {
    Optional<BackstayException> refused = Optional.empty();
    for (T run : runs) {
      try {
        runAction.apply(run);
      } catch (BackstayException e) {
        refused = Optional.of(e);
      }
    }
    if (refused.isPresent()) throw refused.get();
  }

  List<OpenRun> list() throws BackstayException, IOException, InterruptedException {
    return servers
        .query(ServerRpc.CATALOG, new Command.ListOpenRuns(), Reply.OpenRuns.class)
        .runs();
  }

  /**
   * Compares each listed run with Temporal. Several workers may do so at the same time.
   *
   * @throws StatusRuntimeException if Temporal cannot be reached
   */
  void reconcile() throws BackstayException, IOException, InterruptedException {
    forEach(list(), this::reconcile);
  }

  private void reconcile(OpenRun run) throws BackstayException, IOException, InterruptedException {
    Optional<LatestRunInfo> latest = LatestRunInfo.find(temporal, namespace, run.workflowId(), "");
    Optional<LatestRunInfo> same =
        latest.filter(execution -> execution.originalRunId().equals(run.originalRunId()));
    if (same.filter(LatestRunInfo::isOpen).isPresent()) propagateCancellation(run, same.get());
    else if (same.isPresent()) finish(run, same.get());
    else if (latest.filter(other -> isSuccessor(other, run)).isPresent()) forget(run);
    else if (run.cancelled()) abandon(run);
    // The run may have been cancelled while the earlier ones were being started.
    else if (isWanted(run.originalRunId())) restart(run);
  }

  private boolean isWanted(String originalRunId)
      throws BackstayException, IOException, InterruptedException {
    return list().stream()
        .anyMatch(run -> run.originalRunId().equals(originalRunId) && !run.cancelled());
  }

  /** An earlier run with the same id appears if Temporal's database was restored from a backup. */
  private static boolean isSuccessor(LatestRunInfo other, OpenRun run) {
    return other.isOpen() || started(other).isAfter(run.started());
  }

  private void propagateCancellation(OpenRun run, LatestRunInfo open)
      throws BackstayException, IOException, InterruptedException {
    boolean isRequested = open.description().getWorkflowExtendedInfo().getCancelRequested();
    if (isRequested && !run.cancelled())
      servers.callExpectingSuccess(
          ServerRpc.CATALOG, new Command.RecordRun(run.withPlanAndCancellation(run.plan(), true)));
    if (run.cancelled() && !isRequested)
      temporal
          .blockingStub()
          .requestCancelWorkflowExecution(
              RequestCancelWorkflowExecutionRequest.newBuilder()
                  .setNamespace(namespace)
                  .setIdentity("backstay")
                  .setReason("backstay run cancel")
                  .setWorkflowExecution(open.execution())
                  .build());
  }

  /** Releases leftover reservations, because a restarted run may skip the step that does so. */
  private void finish(OpenRun run, LatestRunInfo ended)
      throws BackstayException, IOException, InterruptedException {
    if (ended.startEvent().getMemo().containsFields(OpenRun.MEMO_ORIGINAL_RUN))
      releaseAll(run, servers.fetchCatalog());
    forget(run);
  }

  private void releaseAll(OpenRun run, CatalogView view)
      throws BackstayException, IOException, InterruptedException {
    for (Reservation held : view.reservations())
      if (held.originalRunId().equals(run.originalRunId())) release(held);
  }

  private void forget(OpenRun run) throws BackstayException, IOException, InterruptedException {
    servers.callExpectingSuccess(ServerRpc.CATALOG, new Command.RemoveRun(run.originalRunId()));
  }

  /** Cleans up after a cancelled run. Unreachable servers are skipped. */
  private void abandon(OpenRun run) throws BackstayException, IOException, InterruptedException {
    CatalogView view = servers.fetchCatalog();
    List<String> names =
        view.servers().stream()
            .filter(server -> server.role().holdsVolumeData())
            .map(ServerRecord::name)
            .toList();
    var running =
        new ActivityRpcClient(servers, env)
            .callAllReachable(
                names,
                new Command.ListOperations(Command.ListOperations.Filter.RUNNING),
                Reply.Operations.class);
    for (Reply.Operations operations : running.values())
      for (OperationReport report : operations.reports()) {
        if (!Command.StartOperation.runIdOf(report.operation()).equals(run.originalRunId()))
          continue;
        servers.call(
            report.server(), new Command.CancelOperation(report.operation(), report.volume()));
        servers.call(report.server(), new Command.ReleaseHold(report.operation(), report.volume()));
      }
    servers.callExpectingSuccess(ServerRpc.CATALOG, new Command.EndRun(run.originalRunId()));
    releaseAll(run, view);
    forget(run);
    LOG.info("{} was cancelled, so it is not started again", run.workflowId());
  }

  private void restart(OpenRun run) throws IOException {
    Memo.Builder memo =
        Memo.newBuilder().putFields(OpenRun.MEMO_ORIGINAL_RUN, payload(run.originalRunId()));
    run.plan().ifPresent(plan -> memo.putFields(RunSearchAttributes.MEMO_PLAN, payload(plan)));
    try {
      temporal
          .blockingStub()
          .startWorkflowExecution(
              StartWorkflowExecutionRequest.newBuilder()
                  .setNamespace(namespace)
                  .setIdentity("backstay")
                  .setWorkflowId(run.workflowId())
                  .setWorkflowType(WorkflowType.newBuilder().setName(run.type()))
                  .setTaskQueue(TaskQueue.newBuilder().setName(TemporalRunClient.TASK_QUEUE))
                  .setInput(Payloads.parseFrom(run.input().toArray()))
                  .setMemo(memo)
                  .setUserMetadata(
                      UserMetadata.newBuilder()
                          .setDetails(payload("Started again, because Temporal had lost this run")))
                  // Temporal answers a repeated request with the same run, even if that has ended.
                  .setRequestId(run.originalRunId())
                  .build());
      LOG.warn("Temporal has lost {}; started it again", run.workflowId());
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS) throw e;
    }
  }

  private static Payload payload(Object value) {
    return RunPayloads.converter().toPayload(value).orElseThrow();
  }

  /**
   * Releases the reservations of runs that neither Temporal nor the catalog knows, such as the
   * children of a lost run.
   *
   * @throws StatusRuntimeException if Temporal cannot be reached
   */
  void releaseOrphans() throws BackstayException, IOException, InterruptedException {
    CatalogView view = servers.fetchCatalog();
    if (view.isCopy() || view.reservations().isEmpty()) return;
    Set<String> listed = list().stream().map(OpenRun::originalRunId).collect(Collectors.toSet());
    for (Reservation held : view.reservations())
      if (!listed.contains(held.originalRunId())
          && LatestRunInfo.find(temporal, namespace, held.workflowId(), "").isEmpty())
        release(held);
  }

  private void release(Reservation held)
      throws BackstayException, IOException, InterruptedException {
    servers.callExpectingSuccess(
        ServerRpc.CATALOG, new Command.ReleaseReservation(held.volume(), held.epoch()));
    LOG.info("released {}, because {} is gone", held.volume(), held.workflowId());
  }

  /** A run is open if Temporal says so, or if it is about to be restarted. */
  RunLiveness liveness() {
    RunLiveness known = new TemporalRunLiveness(temporal, namespace);
    return (workflowId, originalRunId) ->
        known.isOpen(workflowId, originalRunId) || isAwaitingRestart(workflowId, originalRunId);
  }

  private boolean isAwaitingRestart(String workflowId, String originalRunId) {
    try {
      Optional<LatestRunInfo> latest = LatestRunInfo.find(temporal, namespace, workflowId, "");
      // The run may have been started again since Temporal was asked.
      if (latest.isPresent())
        return latest.get().isOpen() && latest.get().originalRunId().equals(originalRunId);
      return isWanted(originalRunId);
    } catch (BackstayException | IOException | StatusRuntimeException e) {
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return true;
    }
  }
}
