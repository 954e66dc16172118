package io.backstay.workflow;

import io.backstay.model.BucketWork;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Optional;

/** Sets a volume's retention policy at one archive (rule T1). */
@WorkflowInterface
public interface SetRetention extends Run {
  /**
   * @param archive name of an archive or a bucket; null for the volume's primary archive
   * @param policy null to keep all points
   */
  record Input(String volume, String archive, RetentionPolicy policy) implements RunInput<Result> {
    public Input {
      Names.require("volume", volume);
      if (archive != null) Names.require("server", archive);
    }

    /** The work, without its grant, if {@code archive} names an archive. */
    public Work.SetRetention atArchive() {
      return new Work.SetRetention(Optional.ofNullable(policy), Optional.empty());
    }

    /** The work, without its grant, if {@code archive} names a bucket. */
    public BucketWork.SetBucketRetention inBucket(String bucket) {
      return new BucketWork.SetBucketRetention(
          bucket, Optional.ofNullable(policy), Optional.empty());
    }

    @Override
    public boolean needsGrant() {
      return true;
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.SET_RETENTION;
    }

    @Override
    public String workflowId() {
      return "set-retention/" + volume + (archive == null ? "" : "/" + archive);
    }

    @Override
    public String summary() {
      return "set which points of %s are kept".formatted(volume);
    }
  }

  record Result(String volume, String archive) {}

  @WorkflowMethod(name = "SetRetention")
  Result run(Input input);

  /** Sends the policy to the archive. */
  final class Workflow extends SimpleRun implements SetRetention {
    public Workflow() {
      super(OperationKind.SET_RETENTION);
    }

    @Override
    public Result run(Input input) {
      return run(
          input,
          choices -> choices.archive(input.volume(), input.archive()),
          plan -> plan.bucket().<Work>map(input::inBucket).orElseGet(input::atArchive),
          WorkResult.RetentionSet.class,
          (plan, done) -> new Result(plan.volume(), plan.copy()));
    }
  }
}
