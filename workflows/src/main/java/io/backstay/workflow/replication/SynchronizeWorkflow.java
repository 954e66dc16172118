package io.backstay.workflow.replication;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;

/**
 * Starts or stops a volume's continuous backup to an archive. An added archive receives each point
 * at the same time as the primary.
 *
 * <p>No diff is lost during the change. After the record is changed, a snapshot is taken.
 * Replication copies everything up to this snapshot. Later diffs are sent under the new record, so
 * a proxy keeps them until they reach the added archive too. The snapshot is needed because an idle
 * volume makes no cuts.
 */
@WorkflowInterface
public interface SynchronizeWorkflow {
  String TYPE = "Synchronize";

  /**
   * @param archive server name of the archive
   * @param stop true to stop sending the log, so that the archive gets points only by replication;
   *     null for false
   * @param rateLimit limit for the initial replications, such as "100MiB/s"; null for no limit
   */
  record Input(String volume, String archive, Boolean stop, String rateLimit)
      implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (archive == null)
        throw new IllegalArgumentException(
            "'archive' is missing: specify the archive that should receive the log");
      Names.requireValid("server", archive);
      stop = Objects.requireNonNullElse(stop, false);
      if (stop && rateLimit != null)
        throw new IllegalArgumentException("'rateLimit' cannot be combined with 'stop'");
      RateParser.parse(rateLimit);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.SYNCHRONIZE;
    }

    @Override
    public String workflowId() {
      return "synchronize/%s/%s".formatted(volume, archive);
    }

    @Override
    public String summary() {
      return stop
          ? "the log of %s is no longer sent to %s".formatted(volume, archive)
          : "the log of %s is also sent to %s".formatted(volume, archive);
    }
  }

  /**
   * @param synchronous whether the archive now receives the log
   * @param version version of the volume's record
   * @param gid the point after which the archive gets all changes from the log; null after a stop
   * @param bytesSent bytes sent by the replications
   */
  record Result(
      String volume, String archive, boolean synchronous, long version, Long gid, long bytesSent) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
