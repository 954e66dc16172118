package io.backstay.workflow.placement;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;

/**
 * Makes another archive the primary of a volume, without restarting any server. Restores and
 * backups then use the new primary by default.
 */
@WorkflowInterface
public interface ChangePrimaryWorkflow {
  String TYPE = "ChangePrimary";

  /**
   * @param to server name of the archive
   * @param acceptGap whether to proceed if the archive lacks points that another archive has; null
   *     for false
   * @param failover makes the change temporary; null for a lasting change
   */
  record Input(String volume, String to, Boolean acceptGap, Failover failover)
      implements RunInput<Result> {
    public Input(String volume, String to, Boolean acceptGap) {
      this(volume, to, acceptGap, null);
    }

    public Input {
      Names.requireValid("volume", volume);
      if (to == null)
        throw new IllegalArgumentException("'to' is missing: specify the new primary archive");
      Names.requireValid("server", to);
      acceptGap = Objects.requireNonNullElse(acceptGap, false);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.SET_VOLUME;
    }

    @Override
    public String workflowId() {
      return "change-primary/" + volume;
    }

    @Override
    public String summary() {
      return "make %s the primary archive of %s".formatted(to, volume);
    }
  }

  /**
   * The backup that is waiting for the unreachable primary. It is terminated and started again.
   *
   * @param full true for a full backup, false for a hash backup
   * @param rateLimit such as "100MiB/s"; null for no limit
   */
  record Failover(boolean full, String rateLimit) {
    RunInput<?> backupInput(String volume) {
      return full
          ? new FullBackupWorkflow.Input(volume, rateLimit, null)
          : new HashBackupWorkflow.Input(volume, rateLimit, null);
    }
  }

  /**
   * @param before the previous primary archive
   * @param version version of the volume's record
   * @param gapSeconds how far the new primary archive lagged behind the other copies; null if not
   *     known
   */
  record Result(String volume, String primary, String before, long version, Long gapSeconds) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
