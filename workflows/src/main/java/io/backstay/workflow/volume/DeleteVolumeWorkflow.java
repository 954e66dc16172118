package io.backstay.workflow.volume;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Stops protecting a volume and deletes all its points. Requires operator approval. The volume's
 * data is kept unless the input says otherwise. For a few days, {@link UndeleteWorkflow} can
 * recover the volume.
 *
 * <p>With {@code keepPoints}, the volume is only retired: it leaves its storage server, but stays
 * on its archives.
 */
@WorkflowInterface
public interface DeleteVolumeWorkflow {
  String TYPE = "DeleteVolume";

  /**
   * @param deleteData true to also delete the data file of a logged volume, if Backstay created it;
   *     null for false
   * @param keepPoints true to retire the volume; null for false
   */
  record Input(String volume, Boolean deleteData, Boolean keepPoints) implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (Boolean.FALSE.equals(deleteData)) deleteData = null;
      if (Boolean.FALSE.equals(keepPoints)) keepPoints = null;
      if (keepPoints != null && deleteData != null)
        throw new IllegalArgumentException("'keepPoints' cannot be combined with 'deleteData'");
    }

    /** The work that each server performs. */
    public Work.DeleteVolume toWork() {
      return new Work.DeleteVolume(Optional.empty(), Boolean.TRUE.equals(deleteData));
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.DELETE_VOLUME;
    }

    @Override
    public String summary() {
      if (keepPoints != null)
        return "retire volume %s, keep its points and its data".formatted(volume);
      return "delete volume %s, destroy its points%s"
          .formatted(volume, deleteData == null ? ", keep its data" : " and delete its data");
    }
  }

  /**
   * @param data current path of the volume's data on the storage host; null if the data was deleted
   *     or never written
   * @param recoverableUntil until this time, the points can be recovered and still use disk space;
   *     null if they are gone
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  record Result(
      String volume,
      long pointsDestroyed,
      long bytesFreed,
      @Nullable String data,
      @Nullable Instant recoverableUntil) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
