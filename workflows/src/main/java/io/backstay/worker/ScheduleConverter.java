package io.backstay.worker;

import com.google.protobuf.Duration;
import com.google.protobuf.util.Durations;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.BatchRunId;
import io.backstay.wire.Cbor;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.RunPayloads;
import io.backstay.workflow.core.SummaryTruncator;
import io.temporal.api.common.v1.Memo;
import io.temporal.api.common.v1.Payload;
import io.temporal.api.common.v1.Payloads;
import io.temporal.api.common.v1.WorkflowType;
import io.temporal.api.enums.v1.ScheduleOverlapPolicy;
import io.temporal.api.schedule.v1.Schedule;
import io.temporal.api.schedule.v1.ScheduleAction;
import io.temporal.api.schedule.v1.SchedulePolicies;
import io.temporal.api.schedule.v1.ScheduleState;
import io.temporal.api.sdk.v1.UserMetadata;
import io.temporal.api.taskqueue.v1.TaskQueue;
import io.temporal.api.workflow.v1.NewWorkflowExecutionInfo;
import java.io.IOException;

/**
 * Converts a schedule from the catalog to Temporal's format, and compares the two. A round starts
 * even if the previous one is still open, and skips the volumes that are busy.
 */
final class ScheduleConverter {
  /** Name of the memo field with the group's id. It survives edits to the schedule in Temporal. */
  private static final String OWNER = "backstay-group";

  /** The memo field, set on each scheduled run, that holds the schedule record's version. */
  private static final String VERSION = "catalog-version";

  private ScheduleConverter() {}

  static Memo ownerMemo(String group) {
    return Memo.newBuilder().putFields(OWNER, payload(group)).build();
  }

  static boolean isOwnedBy(String group, Memo memo) {
    return payload(group).getData().equals(memo.getFieldsOrDefault(OWNER, NOTHING).getData());
  }

  private static final Payload NOTHING = Payload.getDefaultInstance();

  private static Payload payload(Object value) {
    return RunPayloads.converter().toPayload(value).orElseThrow();
  }

  static Schedule toTemporal(ScheduleRecord record) {
    var input =
        new ForEachVolumeWorkflow.Input(
            record.volumes(), record.run(), record.with(), record.concurrency().orElse(null));
    return Schedule.newBuilder()
        .setSpec(ScheduleTimeConverter.toSpec(record.when(), record.since()))
        .setAction(
            ScheduleAction.newBuilder()
                .setStartWorkflow(
                    NewWorkflowExecutionInfo.newBuilder()
                        .setWorkflowId(BatchRunId.prefixForSchedule(record.name()))
                        .setWorkflowType(WorkflowType.newBuilder().setName(input.workflowType()))
                        .setTaskQueue(TaskQueue.newBuilder().setName(TemporalRunClient.TASK_QUEUE))
                        .setInput(Payloads.newBuilder().addPayloads(payload(input)))
                        .setMemo(Memo.newBuilder().putFields(VERSION, payload(record.version())))
                        .setUserMetadata(
                            UserMetadata.newBuilder()
                                .setSummary(
                                    payload(SummaryTruncator.toSummaryLine(input.summary())))
                                .setDetails(payload("Started by the schedule " + record.name())))))
        .setPolicies(
            SchedulePolicies.newBuilder()
                .setOverlapPolicy(ScheduleOverlapPolicy.SCHEDULE_OVERLAP_POLICY_ALLOW_ALL)
                .setCatchupWindow(
                    Durations.fromMillis(
                        ScheduleTimeConverter.catchUpWindow(record.when()).toMillis())))
        .setState(
            ScheduleState.newBuilder()
                .setPaused(record.paused())
                .setNotes(
                    "Created by 'backstay schedule'. You can pause it here; other changes are"
                        + " reverted"))
        .build();
  }

  /** The record version that the schedule was created from; 0 if Backstay did not create it. */
  static long recordVersion(Schedule there) {
    Payload version =
        there.getAction().getStartWorkflow().getMemo().getFieldsOrDefault(VERSION, NOTHING);
    try {
      return version.getData().isEmpty()
          ? 0
          : Cbor.jsonMapper().readTree(version.getData().toByteArray()).asLong();
    } catch (IOException e) {
      return 0;
    }
  }

  /** Whether the two schedules are equivalent, ignoring whether they are paused. */
  static boolean isEquivalent(Schedule there, ScheduleRecord record) {
    return normalize(there).equals(normalize(toTemporal(record)));
  }

  /** Removes human-readable notes, and fields that Temporal adds. */
  private static Schedule normalize(Schedule schedule) {
    NewWorkflowExecutionInfo run = schedule.getAction().getStartWorkflow();
    NewWorkflowExecutionInfo.Builder builder =
        run.toBuilder().clearHeader().clearUserMetadata().clearWorkflowTaskTimeout();
    if (run.getWorkflowRunTimeout().equals(NO_TIME)) builder.clearWorkflowRunTimeout();
    if (run.getWorkflowExecutionTimeout().equals(NO_TIME)) builder.clearWorkflowExecutionTimeout();
    builder.setTaskQueue(TaskQueue.newBuilder().setName(run.getTaskQueue().getName()));
    return schedule.toBuilder()
        .setAction(ScheduleAction.newBuilder().setStartWorkflow(builder))
        .setState(
            ScheduleState.newBuilder().setLimitedActions(schedule.getState().getLimitedActions()))
        .build();
  }

  private static final Duration NO_TIME = Duration.getDefaultInstance();
}
