package io.backstay.workflow.recovery;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;

/**
 * Repairs a volume's damaged data at one archive, using data from another archive. All points are
 * kept.
 */
@WorkflowInterface
public interface HealWorkflow {
  String TYPE = "Heal";

  /**
   * @param archive archive with the damaged data; null for the volume's primary
   * @param from archive with an intact copy; null for any other archive of the volume
   */
  record Input(String volume, String archive, String from) implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (archive != null) Names.requireValid("server", archive);
      if (from != null) Names.requireValid("server", from);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.HEAL;
    }

    @Override
    public String workflowId() {
      return "heal/" + volume + (archive == null ? "" : "/" + archive);
    }

    @Override
    public String summary() {
      return "heal " + volume;
    }
  }

  /**
   * @param archive archive with the damaged data
   * @param from archive with an intact copy
   * @param healed number of 64 KiB blocks replaced; 0 if nothing was damaged
   */
  record Result(
      String volume, String archive, String from, long healed, long bytesSent, double seconds) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
