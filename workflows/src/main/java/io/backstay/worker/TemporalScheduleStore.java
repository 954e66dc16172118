package io.backstay.worker;

import com.google.protobuf.ByteString;
import com.google.protobuf.util.Timestamps;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ScheduleRecord;
import io.backstay.platform.Env;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.wire.UnreachableException;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.common.v1.WorkflowExecution;
import io.temporal.api.enums.v1.ScheduleOverlapPolicy;
import io.temporal.api.schedule.v1.BackfillRequest;
import io.temporal.api.schedule.v1.ScheduleActionResult;
import io.temporal.api.schedule.v1.ScheduleListEntry;
import io.temporal.api.schedule.v1.SchedulePatch;
import io.temporal.api.schedule.v1.TriggerImmediatelyRequest;
import io.temporal.api.workflowservice.v1.CreateScheduleRequest;
import io.temporal.api.workflowservice.v1.DeleteScheduleRequest;
import io.temporal.api.workflowservice.v1.DescribeScheduleRequest;
import io.temporal.api.workflowservice.v1.DescribeScheduleResponse;
import io.temporal.api.workflowservice.v1.ListSchedulesRequest;
import io.temporal.api.workflowservice.v1.ListSchedulesResponse;
import io.temporal.api.workflowservice.v1.PatchScheduleRequest;
import io.temporal.api.workflowservice.v1.UpdateScheduleRequest;
import io.temporal.api.workflowservice.v1.WorkflowServiceGrpc.WorkflowServiceBlockingStub;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;

/**
 * The schedules of a group in Temporal. This class avoids the SDK, because users may edit schedules
 * with other programs, and the SDK cannot read everything that those programs write.
 */
public final class TemporalScheduleStore {
  private static final int PAGE = 200;

  /**
   * Temporal rejects requests for a schedule while it is working on that schedule, which can take
   * many seconds on a loaded host. These limits allow it about half a minute.
   */
  private static final int TRIES_MAX = 20;

  private static final Duration RETRY_MIN = Duration.ofMillis(250);
  private static final Duration RETRY_MAX = Duration.ofSeconds(2);

  private final WorkflowServiceStubs temporal;
  private final TemporalNamespace namespace;
  private final Env env;

  TemporalScheduleStore(TemporalNamespace namespace, Env env) {
    this.temporal = namespace.temporal();
    this.namespace = namespace;
    this.env = env;
  }

  /**
   * The state of a schedule in Temporal.
   *
   * @param last start of its last run
   * @param recentRuns up to ten runs, newest first
   * @param missed number of runs that were never started, because Temporal was unreachable for too
   *     long
   */
  public record ScheduleStatus(
      boolean paused,
      Optional<Instant> next,
      Optional<Instant> last,
      List<RunKey> recentRuns,
      long missed) {

    public Optional<RunKey> lastRun() {
      return recentRuns.stream().findFirst();
    }
  }

  /**
   * @throws BackstayException {@code not-found}, {@code already-exists}, {@code bad-input}
   */
  private <T> T call(String attempted, Function<WorkflowServiceBlockingStub, T> call)
      throws BackstayException, UnreachableException {
    try {
      return callWithRetries(call);
    } catch (StatusRuntimeException e) {
      String found = String.valueOf(e.getStatus().getDescription());
      switch (e.getStatus().getCode()) {
        case ALREADY_EXISTS ->
            throw ErrorCode.ALREADY_EXISTS
                .exception("a schedule with that name already exists")
                .attempted(attempted)
                .next("remove the existing schedule first, or choose another name");
        case NOT_FOUND ->
            throw ErrorCode.NOT_FOUND
                .exception("there is no schedule with this name")
                .attempted(attempted)
                .next("to see all schedules: backstay schedule list");
        case INVALID_ARGUMENT ->
            throw ErrorCode.BAD_INPUT
                .exception("Temporal rejected the schedule")
                .attempted(attempted)
                .found(found);
        case RESOURCE_EXHAUSTED ->
            throw new UnreachableException(
                "%s: Temporal is running but overloaded (%s)".formatted(attempted, found), e);
        default ->
            throw new UnreachableException(
                "%s: Temporal: %s".formatted(attempted, TemporalErrors.describe(e)), e);
      }
    }
  }

  private <T> T callWithRetries(Function<WorkflowServiceBlockingStub, T> call) {
    Duration delay = RETRY_MIN;
    for (int tries = 1; ; tries++) {
      try {
        return call.apply(temporal.blockingStub());
      } catch (StatusRuntimeException e) {
        boolean isBusy = e.getStatus().getCode() == Status.Code.RESOURCE_EXHAUSTED;
        if (!isBusy || tries == TRIES_MAX) throw e;
      }
      try {
        env.sleep(delay);
        delay = ExponentialBackoff.nextDelay(delay, RETRY_MAX);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new StatusRuntimeException(Status.CANCELLED);
      }
    }
  }

  /**
   * @param missed a round that was due in this period is started at once
   */
  void create(ScheduleRecord record, Optional<ScheduleTimeConverter.BackfillPeriod> missed)
      throws BackstayException, UnreachableException {
    SchedulePatch.Builder first = SchedulePatch.newBuilder();
    missed.ifPresent(period -> first.addBackfillRequest(backfill(period.from(), period.to())));
    CreateScheduleRequest wanted =
        CreateScheduleRequest.newBuilder()
            .setNamespace(namespace.name())
            .setScheduleId(record.name())
            .setSchedule(ScheduleConverter.toTemporal(record))
            .setMemo(ScheduleConverter.ownerMemo(namespace.group()))
            .setInitialPatch(first)
            .setRequestId(requestId())
            .build();
    call("write schedule " + record.name(), stub -> stub.createSchedule(wanted));
  }

  /** The id by which Temporal recognises a repeated request. */
  private String requestId() {
    return Long.toHexString(env.random().nextLong());
  }

  void update(ScheduleRecord record) throws BackstayException, UnreachableException {
    UpdateScheduleRequest wanted =
        UpdateScheduleRequest.newBuilder()
            .setNamespace(namespace.name())
            .setScheduleId(record.name())
            .setSchedule(ScheduleConverter.toTemporal(record))
            .setRequestId(requestId())
            .build();
    call("write schedule " + record.name(), stub -> stub.updateSchedule(wanted));
  }

  /** Schedules created by this group, even if edited since. New ones may appear with a delay. */
  Set<String> listOwned() throws BackstayException, UnreachableException {
    Set<String> names = new TreeSet<>();
    ByteString page = ByteString.EMPTY;
    do {
      ListSchedulesRequest wanted =
          ListSchedulesRequest.newBuilder()
              .setNamespace(namespace.name())
              .setMaximumPageSize(PAGE)
              .setNextPageToken(page)
              .build();
      ListSchedulesResponse response = call("list schedules", stub -> list(stub, wanted));
      for (ScheduleListEntry list : response.getSchedulesList())
        if (ScheduleConverter.isOwnedBy(namespace.group(), list.getMemo()))
          names.add(list.getScheduleId());
      page = response.getNextPageToken();
    } while (!page.isEmpty());
    return names;
  }

  private static ListSchedulesResponse list(
      WorkflowServiceBlockingStub stub, ListSchedulesRequest request) {
    try {
      return stub.listSchedules(request);
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() != Status.Code.UNIMPLEMENTED) throw e;
      return ListSchedulesResponse.getDefaultInstance(); // The demo's test server has no schedules.
    }
  }

  /** The schedule with that name, even if another program created it. */
  Optional<DescribeScheduleResponse> find(String name)
      throws BackstayException, UnreachableException {
    DescribeScheduleRequest wanted =
        DescribeScheduleRequest.newBuilder()
            .setNamespace(namespace.name())
            .setScheduleId(name)
            .build();
    try {
      return Optional.of(call("describe schedule " + name, stub -> stub.describeSchedule(wanted)));
    } catch (BackstayException e) {
      if (e.error().code() == ErrorCode.NOT_FOUND) return Optional.empty();
      throw e;
    }
  }

  boolean isOwned(DescribeScheduleResponse found) {
    return ScheduleConverter.isOwnedBy(namespace.group(), found.getMemo());
  }

  static ScheduleStatus toState(DescribeScheduleResponse found) {
    List<ScheduleActionResult> recent = found.getInfo().getRecentActionsList();
    Optional<ScheduleActionResult> last =
        recent.isEmpty() ? Optional.empty() : Optional.of(recent.getLast());
    return new ScheduleStatus(
        found.getSchedule().getState().getPaused(),
        found.getInfo().getFutureActionTimesList().stream().findFirst().map(RunLister::toInstant),
        last.map(result -> RunLister.toInstant(result.getActualTime())),
        recent.reversed().stream()
            .map(ScheduleActionResult::getStartWorkflowResult)
            .filter(run -> !run.getWorkflowId().isEmpty())
            .map(TemporalScheduleStore::key)
            .toList(),
        found.getInfo().getMissedCatchupWindow());
  }

  private static RunKey key(WorkflowExecution run) {
    return new RunKey(run.getWorkflowId(), run.getRunId());
  }

  /** Starts a round now. */
  void trigger(String name) throws BackstayException, UnreachableException {
    patch(
        "trigger",
        name,
        SchedulePatch.newBuilder()
            .setTriggerImmediately(TriggerImmediatelyRequest.getDefaultInstance())
            .build());
  }

  /** Executes, one at a time, the runs that would have started in the given period. */
  void backfill(String name, Instant from, Instant to)
      throws BackstayException, UnreachableException {
    patch(
        "backfill",
        name,
        SchedulePatch.newBuilder().addBackfillRequest(backfill(from, to)).build());
  }

  private static BackfillRequest.Builder backfill(Instant from, Instant to) {
    return BackfillRequest.newBuilder()
        .setStartTime(Timestamps.fromMillis(from.toEpochMilli()))
        .setEndTime(Timestamps.fromMillis(to.toEpochMilli()))
        .setOverlapPolicy(ScheduleOverlapPolicy.SCHEDULE_OVERLAP_POLICY_BUFFER_ALL);
  }

  private void patch(String attempted, String name, SchedulePatch patch)
      throws BackstayException, UnreachableException {
    PatchScheduleRequest wanted =
        PatchScheduleRequest.newBuilder()
            .setNamespace(namespace.name())
            .setScheduleId(name)
            .setPatch(patch)
            .setRequestId(requestId())
            .build();
    call("%s schedule %s".formatted(attempted, name), stub -> stub.patchSchedule(wanted));
  }

  void remove(String name) throws BackstayException, UnreachableException {
    DeleteScheduleRequest wanted =
        DeleteScheduleRequest.newBuilder()
            .setNamespace(namespace.name())
            .setScheduleId(name)
            .build();
    call("remove schedule " + name, stub -> stub.deleteSchedule(wanted));
  }
}
