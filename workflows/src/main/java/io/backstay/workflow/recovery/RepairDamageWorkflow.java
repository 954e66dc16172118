package io.backstay.workflow.recovery;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.List;

/**
 * Repairs the damage that a scrub has found in one copy of a volume. It tries once a day for three
 * days, and then leaves the rest to an operator. It never takes a full backup, which could fill the
 * archive.
 */
@WorkflowInterface
public interface RepairDamageWorkflow {
  String TYPE = "RepairDamage";

  int DAYS_MAX = 3;

  /**
   * @param found when the scrub found the damage. It is part of the workflow id, so each damage is
   *     treated only once
   */
  record Input(String volume, String archive, Instant found) implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      Names.requireValid("server", archive);
      if (found == null)
        throw new IllegalArgumentException("'found' is missing: specify when the damage was found");
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RECOVER;
    }

    @Override
    public String workflowId() {
      return "repair-damage/%s/%s/%d".formatted(volume, archive, found.getEpochSecond());
    }

    @Override
    public String summary() {
      return "repair the damaged data of %s on %s".formatted(volume, archive);
    }
  }

  /**
   * @param steps the runs that were tried, with the reason for each failure
   */
  record Result(String volume, String archive, List<String> steps) {}

  /**
   * Completes once new restore points are intact. Fails with {@code corrupt} if they are not after
   * the last day.
   */
  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
