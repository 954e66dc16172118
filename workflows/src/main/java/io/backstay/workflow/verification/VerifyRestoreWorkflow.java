package io.backstay.workflow.verification;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.policy.ChosenPoint;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Reads a point as a restore would, and compares it with the stored checksums and with the hashes
 * of the source. If there is a difference, the run fails with {@code verification-failed}.
 */
@WorkflowInterface
public interface VerifyRestoreWorkflow {
  String TYPE = "VerifyRestore";

  /**
   * Selects the point like {@link PointSelector}.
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
      Names.requireValid("volume", volume);
      new PointSelector(gid, at, label, maxGap);
      if (archive != null) Names.requireValid("server", archive);
    }

    PointSelector pointSelector() {
      return new PointSelector(gid, at, label, maxGap);
    }

    @Override
    public OperationKind operationKind() {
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
      return "verification of %s at %s".formatted(volume, pointSelector());
    }
  }

  /**
   * @param bytesCompared number of bytes that matched both the checksum and the source hash; for a
   *     bucket, the bytes that were downloaded and authenticated
   * @param time time of the point
   * @param gapSeconds seconds from the point to the requested time; null if no time was requested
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
      ChosenPoint.@Nullable StillValidReason gapEvidence) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
