package io.backstay.workflow.volume;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.VolumeResizeCheck;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;

/** Enlarges a volume while it is in use: archives first, then the storage server. */
@WorkflowInterface
public interface ResizeWorkflow {
  String TYPE = "Resize";

  /**
   * @param sizeBytes new size, at least the current size; must be a multiple of 4096 for a logged
   *     volume, or of 512 for a plain volume
   */
  record Input(String volume, Long sizeBytes) implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (sizeBytes == null)
        throw new IllegalArgumentException("no size was specified: set \"sizeBytes\"");
      if (sizeBytes <= 0 || sizeBytes % VolumeResizeCheck.SECTOR_BYTES != 0)
        throw new IllegalArgumentException(
            "the size of a volume must be a multiple of 4096 (512 for a plain volume), not "
                + sizeBytes);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RESIZE;
    }

    @Override
    public String summary() {
      return "resize %s to %d bytes".formatted(volume, sizeBytes);
    }
  }

  /**
   * @param formerBytes size before the run; equal to {@code sizeBytes} if there was nothing to do
   */
  record Result(String volume, long sizeBytes, long formerBytes) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
