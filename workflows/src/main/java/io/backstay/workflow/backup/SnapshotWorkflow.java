package io.backstay.workflow.backup;

import io.backstay.model.Cut;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Takes a snapshot of a logged volume and waits until an archive can restore it. Does not reserve
 * the volume.
 */
@WorkflowInterface
public interface SnapshotWorkflow {
  String TYPE = "Snapshot";

  /**
   * @param label name, which need not be unique; null for none
   * @param await false to finish the run as soon as the snapshot is taken; null for true
   * @param request any word that distinguishes this request from concurrent ones; null if the
   *     workflow id is already unique
   */
  record Input(String volume, String label, Boolean await, String request)
      implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      await = Objects.requireNonNullElse(await, true);
      if (label != null) Cut.validateLabel(label);
      if (request != null) Names.requireValid("request", request);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.SNAPSHOT;
    }

    @Override
    public String workflowId() {
      return "snapshot/" + volume + (request == null ? "" : "/" + request);
    }

    @Override
    public String summary() {
      return "snapshot of %s%s".formatted(volume, label == null ? "" : ", " + label);
    }
  }

  /**
   * @param time time of the snapshot; later writes are not included
   * @param restorable whether an archive has confirmed that it can restore the snapshot
   * @param archive name of that archive; null if the run did not wait
   */
  record Result(
      String volume,
      long gid,
      Instant time,
      @Nullable String label,
      boolean restorable,
      @Nullable String archive) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
