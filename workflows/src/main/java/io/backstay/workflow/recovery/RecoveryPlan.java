package io.backstay.workflow.recovery;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonSubTypes.Type;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.Cbor;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.ResizeWorkflow;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The next step towards making all copies of a volume healthy. It is recomputed after each step, so
 * a new run can resume an interrupted recovery.
 *
 * @param run the child workflow that performs the action; null if it needs none
 * @param loses describes the data that will be lost; empty if none
 * @param provenBy healthy archives that receive the log; used at the end to prove that the backup
 *     works again
 * @param left remaining problems that do not affect the protection of this volume
 */
public record RecoveryPlan(
    Head head,
    VolumeRecord record,
    ProcedureKind procedure,
    RecoveryAction action,
    Cause cause,
    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, include = JsonTypeInfo.As.WRAPPER_OBJECT)
        @JsonSubTypes({
          @Type(value = AddVolumeWorkflow.Input.class, name = AddVolumeWorkflow.TYPE),
          @Type(value = ChangePrimaryWorkflow.Input.class, name = ChangePrimaryWorkflow.TYPE),
          @Type(value = ChangeStandbyWorkflow.Input.class, name = ChangeStandbyWorkflow.TYPE),
          @Type(value = FullBackupWorkflow.Input.class, name = FullBackupWorkflow.TYPE),
          @Type(value = HashBackupWorkflow.Input.class, name = HashBackupWorkflow.TYPE),
          @Type(value = HealWorkflow.Input.class, name = HealWorkflow.TYPE),
          @Type(value = ReplicateWorkflow.Input.class, name = ReplicateWorkflow.TYPE),
          @Type(value = ResizeWorkflow.Input.class, name = ResizeWorkflow.TYPE),
          @Type(value = RestoreSourceWorkflow.Input.class, name = RestoreSourceWorkflow.TYPE),
          @Type(value = RestoreWorkflow.Input.class, name = RestoreWorkflow.TYPE),
          @Type(value = SwitchTargetWorkflow.Input.class, name = SwitchTargetWorkflow.TYPE),
          @Type(value = SynchronizeWorkflow.Input.class, name = SynchronizeWorkflow.TYPE)
        })
        @Nullable RunInput<?> run,
    boolean needsApproval,
    String loses,
    List<String> provenBy,
    List<String> left)
    implements Plan {
  private static final int KEY_CHARACTERS = 12;

  /**
   * The finding that calls for the action. All fields are empty if there is none.
   *
   * @param kind as {@code doctor} reports it, such as "log-overflow"
   * @param server the server that the action concerns
   * @param description one sentence for people
   */
  public record Cause(String kind, String server, String description) {}

  public RecoveryPlan {
    provenBy = List.copyOf(provenBy);
    left = List.copyOf(left);
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return cause.server();
  }

  /**
   * Identifies the action with its input. An approval is valid only for one key, so it lapses if
   * the situation changes.
   */
  public String actionKey() {
    return Cbor.hash(List.of(action, run == null ? "" : run.inputHash()))
        .substring(0, KEY_CHARACTERS);
  }

  /** Whether both plans perform the same step on the same server. */
  public boolean isSameStepAs(RecoveryPlan other) {
    return server().equals(other.server()) && actionKey().equals(other.actionKey());
  }

  /** The refusal for a recovery that stops before the volume is protected again. */
  public ErrorInfo unresolvedError() {
    String next = "backstay doctor " + volume();
    if (action == RecoveryAction.AWAIT_SERVER)
      next = "start %s ('backstay doctor' shows how), then rerun the command".formatted(server());
    if (needsApproval) next = "to be asked again: backstay recover run " + volume();
    return ErrorInfo.of(ErrorCode.WRONG_STATE, volume() + " could not be recovered")
        .attempted("recover " + volume())
        .found(cause.description())
        .next(next);
  }

  @Override
  public String description() {
    String because = ", because " + cause.description();
    if (run != null) return run.summary() + because;
    return switch (action) {
      case NONE -> "nothing is wrong with " + volume();
      case AWAIT_CHANGES -> "wait for the newest changes to reach " + server();
      case AWAIT_SERVER -> "wait for " + server() + because;
      case AWAIT_PROXY ->
          "wait for a proxy to finish sending the newest changes to " + server() + because;
      case RESEND -> "send again" + because;
      case ACCEPT_LOSS -> "accept the loss of " + loses + because;
      default -> "no copy is left: " + cause.description();
    };
  }
}
