package io.backstay.workflow.verification;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Verifies an archive against the source, even while clients are writing. If there is a difference,
 * the run fails with {@code verification-failed}.
 */
@WorkflowInterface
public interface VerifySourceWorkflow {
  String TYPE = "VerifySource";

  /**
   * @param archive server name; null for the volume's primary archive
   * @param rateLimit such as "100MiB/s"; null for no limit
   */
  record Input(String volume, String archive, String rateLimit) implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (archive != null) Names.requireValid("server", archive);
      RateParser.parse(rateLimit);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.VERIFY;
    }

    @Override
    public String workflowId() {
      return "verify-source/" + volume + (archive == null ? "" : "/" + archive);
    }

    @Override
    public String summary() {
      return "comparison of %s with its source".formatted(volume);
    }
  }

  /**
   * @param gid the newest point that was compared
   * @param proven whether all data was compared and matched
   * @param bytesCompared number of bytes known to match
   * @param time time of the point
   * @param reason why the comparison was inconclusive; null if {@code proven}
   */
  record Result(
      String volume,
      long gid,
      String archive,
      boolean proven,
      long bytesCompared,
      double seconds,
      Instant time,
      @Nullable String reason) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
