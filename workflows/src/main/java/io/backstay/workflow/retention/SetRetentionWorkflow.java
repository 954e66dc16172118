package io.backstay.workflow.retention;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.BucketWork;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Work;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Optional;

/** Sets a volume's retention policy at one archive. */
@WorkflowInterface
public interface SetRetentionWorkflow {
  String TYPE = "SetRetention";

  /**
   * @param archive name of an archive or a bucket; null for the volume's primary archive
   * @param policy null to keep all points
   * @param keepAlert true to leave a ransomware alert in force; null to acknowledge it
   */
  record Input(
      String volume,
      String archive,
      RetentionPolicy policy,
      @JsonInclude(JsonInclude.Include.NON_NULL) Boolean keepAlert)
      implements RunInput<Result> {
    public Input(String volume, String archive, RetentionPolicy policy) {
      this(volume, archive, policy, null);
    }

    public Input {
      Names.requireValid("volume", volume);
      if (archive != null) Names.requireValid("server", archive);
    }

    /** The work, without its grant, if {@code archive} names an archive. */
    public Work.SetRetention archiveWork() {
      return new Work.SetRetention(Optional.ofNullable(policy), Optional.empty(), keepAlert);
    }

    /** The work, without its grant, if {@code archive} names a bucket. */
    public BucketWork.SetBucketRetention bucketWork(String bucket) {
      return new BucketWork.SetBucketRetention(
          bucket, Optional.ofNullable(policy), Optional.empty());
    }

    @Override
    public boolean needsGrant() {
      return true;
    }

    @Override
    public OperationKind operationKind() {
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

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
