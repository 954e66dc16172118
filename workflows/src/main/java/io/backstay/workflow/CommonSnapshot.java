package io.backstay.workflow;

import io.backstay.activity.CommonSnapshotActivities;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.Cut;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.policy.CommonSnapshotPlan;
import io.backstay.policy.SnapshotPlan;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Takes snapshots of several logged volumes at one instant, and waits until archives can restore
 * them (rule S5). An interrupted attempt is not resumed: the next one chooses a new instant.
 */
@WorkflowInterface
public interface CommonSnapshot extends Run {
  /**
   * The other fields are those of {@link Snapshot.Input}.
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
            "a common snapshot can have at most %d volumes, not %d"
                .formatted(VOLUMES_MAX, names.size()));
      for (String name : names)
        if (Collections.frequency(names, Names.requireNew("volume", name)) > 1)
          throw new IllegalArgumentException(
              "%s is listed twice: name each volume once".formatted(name));
      await = Objects.requireNonNullElse(await, true);
      if (label != null) Cut.requireLabel(label);
      if (request != null) Names.require("request", request);
    }

    private static List<String> split(String volumes) {
      return List.of(volumes.split(",", -1));
    }

    public List<String> names() {
      return split(volumes);
    }

    @Override
    public String volume() {
      return Names.shortened(volumes, ID_CHARACTERS_MAX);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.SNAPSHOT;
    }

    @Override
    public String workflowId() {
      return "common-snapshot/" + volume() + (request == null ? "" : "/" + request);
    }

    @Override
    public String summary() {
      return "common snapshot of %s%s".formatted(volume(), label == null ? "" : ", " + label);
    }
  }

  /**
   * @param time the time of every snapshot
   * @param snapshots sorted by volume
   */
  record Result(Instant time, @Nullable String label, List<Snapshot.Result> snapshots) {}

  @WorkflowMethod(name = "CommonSnapshot")
  Result run(Input input);

  final class Workflow extends StepwiseRun implements CommonSnapshot {
    /** Each attempt delays the clients, so a network that is too slow must not be tried forever. */
    private static final int ATTEMPTS_MAX = 5;

    private static final Duration PAUSE = Duration.ofMillis(250);

    public Workflow() {
      super(OperationKind.SNAPSHOT);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      CommonSnapshotPlan plan = steps.plan(choices -> choices.commonSnapshot(input));
      Map<String, Cut> cuts = take(plan, input);
      List<Snapshot.Result> snapshots = new ArrayList<>();
      for (SnapshotPlan part : plan.parts()) {
        Cut cut = cuts.get(part.volume());
        String archive = input.await() ? steps.untilRestorable(part, cut) : null;
        snapshots.add(
            new Snapshot.Result(
                part.volume(), cut.gid(), cut.time(), input.label(), archive != null, archive));
      }
      steps.notes().over();
      return new Result(snapshots.getFirst().time(), input.label(), snapshots);
    }

    private Map<String, Cut> take(CommonSnapshotPlan plan, Input input) {
      var together =
          new CommonSnapshotActivities.Together(
              plan.parts().stream()
                  .collect(Collectors.toMap(SnapshotPlan::volume, SnapshotPlan::storage)),
              Optional.ofNullable(input.label()));
      for (int number = 1; ; number++) {
        CommonSnapshotActivities.Attempt attempt = steps.takeTogether(together);
        if (attempt.missed().isEmpty()) return attempt.cuts();
        steps.notes().did("attempt %d failed: %s".formatted(number, attempt.missed().get()));
        if (number == ATTEMPTS_MAX)
          throw RefusalFailure.of(
              Refusal.of(
                      RefusalCode.WRONG_STATE,
                      "no common snapshot was taken in %d attempts".formatted(number))
                  .attempted("hold the writes of %s at the same time".formatted(input.volume()))
                  .found(attempt.missed().get())
                  .next(
                      "look for overloaded hosts and slow links with 'backstay doctor', then take the snapshot again"));
        io.temporal.workflow.Workflow.sleep(PAUSE);
      }
    }
  }
}
