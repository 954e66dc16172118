package io.backstay.workflow.backup;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Compares a volume with the newest point of an archive and sends only the differences. For a plain
 * volume, this creates the next point. For a logged volume, it resumes the backup after a gap in
 * the log.
 */
@WorkflowInterface
public interface HashBackupWorkflow {
  String TYPE = "HashBackup";

  /**
   * @param rateLimit such as "100MiB/s"; null for no limit
   * @param archive server name; null for the volume's primary archive
   */
  record Input(String volume, String rateLimit, String archive) implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      RateParser.parse(rateLimit);
      if (archive != null) Names.requireValid("server", archive);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.HASH_BACKUP;
    }

    @Override
    public String summary() {
      return "hash backup of " + volume;
    }
  }

  /**
   * @param gid the new point; null if none was made
   * @param time the moment that the point represents; null if none was made
   * @param bytesCompared size of the volume, or less if some ranges are known to be unchanged
   * @param bytesSent payload bytes on the wire, including those that were sent twice
   * @param noGap whether no point was made, because the log had no gap. Only a backup that another
   *     run has started ends in this way
   */
  record Result(
      String volume,
      Long gid,
      @Nullable Instant time,
      long bytesCompared,
      long bytesSent,
      double seconds,
      boolean noGap) {
    static Result of(String volume, WorkResult.BackedUp done) {
      return new Result(
          volume,
          done.gid(),
          done.time(),
          done.bytesRead(),
          done.bytesSent(),
          done.seconds(),
          false);
    }
  }

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
