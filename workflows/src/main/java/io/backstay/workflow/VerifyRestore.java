package io.backstay.workflow;

import io.backstay.model.BucketWork;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.ChosenPoint;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Reads a point as a restore would, and compares it with the stored checksums and with the hashes
 * of the source. If there is a difference, the run fails with {@code verification-failed}.
 */
@WorkflowInterface
public interface VerifyRestore extends Run {
  /**
   * Selects the point like {@link WhichPoint}.
   *
   * @param gid null if another field selects the point
   * @param archive name of an archive or a bucket; null for the volume's primary archive
   */
  record Input(String volume, Long gid, Instant at, String label, String maxGap, String archive)
      implements RunInput<Result> {
    /** Verifies a point of the primary archive. */
    public Input(String volume, Long gid) {
      this(volume, gid, null);
    }

    public Input(String volume, Long gid, String archive) {
      this(volume, gid, null, null, null, archive);
    }

    public Input {
      Names.require("volume", volume);
      new WhichPoint(gid, at, label, maxGap);
      if (archive != null) Names.require("server", archive);
    }

    WhichPoint which() {
      return new WhichPoint(gid, at, label, maxGap);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.VERIFY;
    }

    @Override
    public String workflowId() {
      String id = "verify-restore/" + volume + point();
      return archive == null ? id : id + "/" + archive;
    }

    private String point() {
      if (gid != null) return "/" + gid;
      if (label != null) return "/label/" + label;
      return at == null ? "" : "/" + at;
    }

    @Override
    public String summary() {
      return "verification of %s at %s".formatted(volume, which());
    }
  }

  /**
   * @param bytesCompared number of bytes that matched both the checksum and the source hash; for a
   *     bucket, the bytes that were downloaded and authenticated
   * @param time time of the point
   * @param gapSeconds seconds from the point to the requested time (rule M4); null if no time was
   *     requested
   * @param gapEvidence reason why the point is valid for the requested time; null if no time was
   *     requested
   */
  record Result(
      String volume,
      long gid,
      long bytesCompared,
      double seconds,
      Instant time,
      Double gapSeconds,
      ChosenPoint.@Nullable Evidence gapEvidence) {}

  @WorkflowMethod(name = "VerifyRestore")
  Result run(Input input);

  /** Tells the archive to read and compare the point. */
  final class Workflow extends SimpleRun implements VerifyRestore {
    public Workflow() {
      super(OperationKind.VERIFY);
    }

    @Override
    public Result run(Input input) {
      return run(
          input,
          choices -> choices.point(input.volume(), input.archive(), input.which()),
          plan ->
              plan.bucket()
                  .<Work>map(use -> new BucketWork.VerifyBucketPoint(use.name(), plan.gid()))
                  .orElseGet(() -> new Work.Verify(plan.gid(), 0)),
          WorkResult.Verified.class,
          (plan, done) ->
              new Result(
                  plan.volume(),
                  done.gid(),
                  done.bytesCompared(),
                  done.seconds(),
                  plan.pointTime(),
                  plan.gap().map(ChosenPoint.Gap::seconds).orElse(null),
                  plan.gap().map(ChosenPoint.Gap::evidence).orElse(null)));
    }
  }
}
