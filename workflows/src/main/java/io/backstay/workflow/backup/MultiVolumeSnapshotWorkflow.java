package io.backstay.workflow.backup;

import io.backstay.model.Cut;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Takes snapshots of several logged volumes at one instant, and waits until archives can restore
 * them. An interrupted attempt is not resumed: the next one chooses a new instant.
 */
@WorkflowInterface
public interface MultiVolumeSnapshotWorkflow {
  String TYPE = "MultiVolumeSnapshot";

  /**
   * The other fields are those of {@link SnapshotWorkflow.Input}.
   *
   * @param volumes names, separated by commas
   */
  record Input(String volumes, String label, Boolean await, String request)
      implements RunInput<Result> {
    private static final int VOLUMES_MAX = 32;
    private static final int ID_CHARACTERS_MAX = 200;

    public Input {
      if (volumes == null)
        throw new IllegalArgumentException("'volumes' is missing: specify the volume names");
      List<String> names = split(volumes);
      if (names.size() > VOLUMES_MAX)
        throw new IllegalArgumentException(
            "a multi-volume snapshot can have at most %d volumes, not %d"
                .formatted(VOLUMES_MAX, names.size()));
      for (String name : names)
        if (Collections.frequency(names, Names.requireValidUnquarantined("volume", name)) > 1)
          throw new IllegalArgumentException(
              "%s is listed twice: name each volume once".formatted(name));
      await = Objects.requireNonNullElse(await, true);
      if (label != null) Cut.validateLabel(label);
      if (request != null) Names.requireValid("request", request);
    }

    private static List<String> split(String volumes) {
      return List.of(volumes.split(",", -1));
    }

    public List<String> volumeNames() {
      return split(volumes);
    }

    @Override
    public String volume() {
      return Names.shortenWithChecksum(volumes, ID_CHARACTERS_MAX);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.SNAPSHOT;
    }

    @Override
    public String workflowId() {
      return "multi-volume-snapshot/" + volume() + (request == null ? "" : "/" + request);
    }

    @Override
    public String summary() {
      return "multi-volume snapshot of %s%s".formatted(volume(), label == null ? "" : ", " + label);
    }
  }

  /**
   * @param time the time of every snapshot
   * @param snapshots sorted by volume
   */
  record Result(Instant time, @Nullable String label, List<SnapshotWorkflow.Result> snapshots) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
