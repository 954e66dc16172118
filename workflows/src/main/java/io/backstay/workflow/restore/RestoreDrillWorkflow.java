package io.backstay.workflow.restore;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;

/**
 * Rehearses a restore: the archive restores the newest point to a scratch file, checks the file
 * against the source's hashes, and deletes the file.
 */
@WorkflowInterface
public interface RestoreDrillWorkflow {
  String TYPE = "RestoreDrill";

  /**
   * @param archive name of an archive or a bucket; null for the volume's primary archive
   */
  record Input(String volume, String archive) implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (archive != null) Names.requireValid("server", archive);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RESTORE;
    }

    @Override
    public String workflowId() {
      return "restore-drill/" + volume + (archive == null ? "" : "/" + archive);
    }

    @Override
    public String summary() {
      return "restore drill for " + volume;
    }
  }

  /**
   * @param time time of the point
   * @param ageSeconds age of the point when the drill started; a real restore would have lost the
   *     writes since the point
   * @param bytesCompared number of bytes compared, all of which matched. A point from a bucket is
   *     compared with the archive's own copy, so this is 0 if the archive no longer has it
   * @param seconds duration of the restore, including the comparison
   */
  record Result(
      String volume,
      String archive,
      long gid,
      Instant time,
      double ageSeconds,
      long bytesCompared,
      double seconds) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
