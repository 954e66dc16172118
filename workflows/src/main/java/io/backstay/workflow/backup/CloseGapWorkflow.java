package io.backstay.workflow.backup;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.Optional;

/**
 * Resumes continuous backup with a hash backup, after an overflow or a reset has left a gap in a
 * volume's log. A worker starts one run for each gap.
 */
@WorkflowInterface
public interface CloseGapWorkflow {
  String TYPE = "CloseGap";

  /**
   * @param gap identifies the gap. It is part of the workflow id, so a backup that an operator has
   *     cancelled is not started again
   */
  record Input(String volume, String gap) implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (gap == null || !gap.matches("[0-9-]{1,64}"))
        throw new IllegalArgumentException(
            "'gap' is missing or invalid; to close a gap yourself, start HashBackup");
    }

    /**
     * The run for the volume's current gap; empty if there is none, or if an operator must decide
     * because the storage server was rolled back.
     */
    public static Optional<Input> forCurrentGap(VolumeRecord record, Reply.VolumeInfo atStorage) {
      return atStorage
          .log()
          .filter(log -> log.rolledBack().isEmpty() && !log.protectedNow())
          .map(log ->
              "%d-%d-%d"
                  .formatted(
                      record.createdVersion().orElse(0L),
                      log.session(),
                      log.discarded().map(Instant::getEpochSecond).orElse(0L)))
          .map(gap -> new Input(record.volume(), gap));
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RECOVER;
    }

    @Override
    public String workflowId() {
      return "close-gap/%s/%s".formatted(volume, gap);
    }

    @Override
    public String summary() {
      return "close the gap in the log of " + volume;
    }
  }

  /**
   * @param backupStarted false if another run has closed the gap, or is closing it
   */
  record Result(String volume, boolean backupStarted) {}

  /** The state of the gap. */
  enum GapState {
    CLOSED,
    /** Another operation is running on the volume, and may close it. */
    BUSY,
    OPEN
  }

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
