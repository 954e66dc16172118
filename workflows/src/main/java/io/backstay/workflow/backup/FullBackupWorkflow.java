package io.backstay.workflow.backup;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;

/** Sends a whole volume to an archive. The result is a new point. */
@WorkflowInterface
public interface FullBackupWorkflow {
  String TYPE = "FullBackup";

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
      return OperationKind.FULL_BACKUP;
    }

    @Override
    public String summary() {
      return "full backup of " + volume;
    }
  }

  /**
   * @param time the moment that the point represents
   * @param bytesRead bytes of the volume, including zero ranges
   * @param bytesSent payload bytes on the wire, including those that were sent twice
   * @param bytesResent payload bytes that were resent after an interruption
   * @param proof evidence of whether the source was written to during the backup
   */
  record Result(
      String volume,
      long gid,
      Instant time,
      long bytesRead,
      long bytesSent,
      long bytesResent,
      double seconds,
      Point.ConsistencyProof proof) {
    static Result of(String volume, WorkResult.BackedUp done) {
      return new Result(
          volume,
          done.gid(),
          done.time(),
          done.bytesRead(),
          done.bytesSent(),
          done.bytesResent(),
          done.seconds(),
          done.proof());
    }
  }

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
