package io.backstay.workflow;

import io.backstay.model.BucketWork;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;

/**
 * Rehearses a restore (rule P17): the archive restores the newest point to a scratch file, checks
 * the file against the source's hashes, and deletes the file.
 */
@WorkflowInterface
public interface RestoreDrill extends Run {
  /**
   * @param archive name of an archive or a bucket; null for the volume's primary archive
   */
  record Input(String volume, String archive) implements RunInput<Result> {
    public Input {
      Names.require("volume", volume);
      if (archive != null) Names.require("server", archive);
    }

    @Override
    public OperationKind kindOfRun() {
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

  @WorkflowMethod(name = "RestoreDrill")
  Result run(Input input);

  /** Tells the archive to rehearse a restore of its newest point. */
  final class Workflow extends SimpleRun implements RestoreDrill {
    public Workflow() {
      super(OperationKind.RESTORE);
    }

    @Override
    public Result run(Input input) {
      return run(
          input,
          choices -> choices.point(input.volume(), input.archive(), WhichPoint.NEWEST),
          plan ->
              plan.bucket()
                  .<Work>map(use -> new BucketWork.DrillBucketPoint(use.name(), plan.gid()))
                  .orElseGet(() -> new io.backstay.model.RestoreDrill(plan.gid())),
          WorkResult.Drilled.class,
          (plan, done) ->
              new Result(
                  plan.volume(),
                  plan.copy(),
                  done.gid(),
                  plan.pointTime(),
                  done.ageSeconds(),
                  done.bytesCompared(),
                  done.seconds()));
    }
  }
}
