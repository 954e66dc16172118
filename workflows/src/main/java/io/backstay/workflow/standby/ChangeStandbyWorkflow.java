package io.backstay.workflow.standby;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Adds or removes a logged volume's standby, a second storage server. Clients write to both servers
 * at once, as in software RAID 1. Only the target's log goes to the archives.
 */
@WorkflowInterface
public interface ChangeStandbyWorkflow {
  String TYPE = "ChangeStandby";

  /**
   * @param storage name of the standby server
   * @param device data path on the standby's host; null to let the standby create a file
   * @param remove true to remove the standby; null for false
   * @param gone true if the server is permanently lost and must not be contacted; null for false
   */
  record Input(String volume, String storage, String device, Boolean remove, Boolean gone)
      implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (storage == null)
        throw new IllegalArgumentException(
            "'storage' is missing: specify the standby storage server");
      Names.requireValid("server", storage);
      remove = Objects.requireNonNullElse(remove, false);
      gone = Objects.requireNonNullElse(gone, false);
      if (device != null && !device.startsWith("/"))
        throw new IllegalArgumentException("device is not an absolute path: " + device);
      if (remove && device != null || !remove && gone)
        throw new IllegalArgumentException(
            "'device' applies only when adding, and 'gone' only when removing");
    }

    @Override
    public OperationKind operationKind() {
      return remove ? OperationKind.DELETE_VOLUME : OperationKind.SET_VOLUME;
    }

    /** No approval is needed if the server is gone, because no data is destroyed there. */
    @Override
    public boolean needsGrant() {
      return remove && !gone;
    }

    @Override
    public String workflowId() {
      return "change-standby/%s/%s".formatted(volume, storage);
    }

    @Override
    public String summary() {
      return remove
          ? "%s no longer serves %s".formatted(storage, volume)
          : "%s serves %s, too".formatted(storage, volume);
    }
  }

  /**
   * @param storage the standby
   * @param device the standby's data path; null if the standby was removed and left no data
   * @param target name of the storage server whose log goes to the archives
   * @param version version of the volume's record
   */
  record Result(
      String volume,
      String storage,
      @Nullable String device,
      String target,
      boolean removed,
      long version) {
    static Result of(StandbyPlan plan, Optional<String> device) {
      return new Result(
          plan.volume(),
          plan.storage(),
          device.orElse(null),
          plan.record().storage(),
          plan.remove(),
          plan.record().version());
    }
  }

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
