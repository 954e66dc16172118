package io.backstay.workflow.verification;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.List;
import java.util.Objects;

/**
 * Scrubs now: reads everything that the archives store, one copy after the other, and heals damage
 * from other archives. Fails with {@code corrupt} if damage remains.
 */
@WorkflowInterface
public interface VerifyAllWorkflow {
  String TYPE = "VerifyAll";

  /**
   * @param volume null or {@code *} for all volumes, and for the parity of pools
   * @param archive server name; null for all archives
   */
  record Input(String volume, String archive) implements RunInput<Result> {
    private static final String ALL = "*";

    public Input {
      volume = Objects.requireNonNullElse(volume, ALL);
      if (!volume.equals(ALL)) Names.requireValid("volume", volume);
      if (archive != null) Names.requireValid("server", archive);
    }

    public boolean coversAllVolumes() {
      return volume.equals(ALL);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.VERIFY;
    }

    @Override
    public String workflowId() {
      return "verify-all/" + volume + (archive == null ? "" : "/" + archive);
    }

    @Override
    public String summary() {
      return "scrub %s%s"
          .formatted(
              coversAllVolumes() ? "all volumes" : volume, archive == null ? "" : " on " + archive);
    }
  }

  /**
   * @param copies number of copies that were read; a volume without a backup has none
   * @param repaired number of places that were rewritten from a second copy or from parity
   * @param healed the damage that was repaired with data from another archive
   */
  record Result(
      String volume,
      int copies,
      long bytesRead,
      long repaired,
      List<String> healed,
      double seconds) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
