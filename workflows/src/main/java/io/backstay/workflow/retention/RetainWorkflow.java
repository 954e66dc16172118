package io.backstay.workflow.retention;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.wire.GrantCodec;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;

/** Applies a volume's retention policy at one archive, removing expired points. */
@WorkflowInterface
public interface RetainWorkflow {
  String TYPE = "Retain";

  /**
   * @param archive name of an archive or a bucket; null for the volume's primary archive
   * @param grant a signed {@link io.backstay.model.SharedRetention}, for volumes without a policy
   *     of their own; null for none
   */
  record Input(String volume, String archive, String grant) implements RunInput<Result> {

    public Input {
      Names.requireValid("volume", volume);
      if (archive != null) Names.requireValid("server", archive);
      GrantCodec.decode(grant);
    }

    @Override
    public OperationKind operationKind() {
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

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
