package io.backstay.workflow;

import io.backstay.model.BucketWork;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;

/** Applies a volume's retention policy at one archive, removing expired points (rule T2). */
@WorkflowInterface
public interface Retain extends Run {
  /**
   * @param archive name of an archive or a bucket; null for the volume's primary archive
   * @param grant a signed {@link io.backstay.model.SharedRetention}, for volumes without a policy
   *     of their own; null for none
   */
  record Input(String volume, String archive, String grant) implements RunInput<Result> {
    public Input(String volume, String archive) {
      this(volume, archive, null);
    }

    public Input {
      Names.require("volume", volume);
      if (archive != null) Names.require("server", archive);
      Grants.decode(grant);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.RETAIN;
    }

    @Override
    public String workflowId() {
      return "retain/" + volume + (archive == null ? "" : "/" + archive);
    }

    @Override
    public String summary() {
      return "remove old points of " + volume;
    }
  }

  /**
   * @param kept number of points kept
   * @param removed number of points removed
   */
  record Result(String volume, String archive, int kept, int removed, double seconds) {}

  @WorkflowMethod(name = "Retain")
  Result run(Input input);

  /** Tells the archive to select and remove points. */
  final class Workflow extends SimpleRun implements Retain {
    public Workflow() {
      super(OperationKind.RETAIN);
    }

    @Override
    public Result run(Input input) {
      return run(
          input,
          choices -> choices.archive(input.volume(), input.archive()),
          plan ->
              plan.bucket()
                  .<Work>map(
                      bucket -> new BucketWork.RetainInBucket(bucket, Grants.decode(input.grant())))
                  .orElseGet(() -> new Work.Retain(Grants.decode(input.grant()))),
          WorkResult.Retained.class,
          (plan, done) ->
              new Result(plan.volume(), plan.copy(), done.kept(), done.removed(), done.seconds()));
    }
  }
}
