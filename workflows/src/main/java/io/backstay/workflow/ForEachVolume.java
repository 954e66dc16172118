package io.backstay.workflow;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.policy.ForEachPlan;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Starts the same run for each of several volumes, a few at a time. Schedules use it. If the run of
 * a volume fails, the others continue.
 */
@WorkflowInterface
public interface ForEachVolume extends Run {
  /**
   * @param volumes names, separated by commas; {@code *} stands for any characters
   * @param run workflow type, such as {@code Replicate}
   * @param with further fields of its input, the same for all volumes; null for none
   */
  record Input(String volumes, String run, Map<String, Object> with) implements RunInput {
    /** Runs that may start without a person: none of them needs an operator's grant. */
    public static final Set<String> RUNS =
        Set.of(
            "ChangePrimary",
            "FullBackup",
            "HashBackup",
            "Recover",
            "Replicate",
            "RestoreDrill",
            "Retain",
            "Snapshot",
            "VerifyRestore",
            "VerifySource");

    private static final int CHARACTERS_MAX = 64 * 1024;

    /** Temporal's own limit of an id is 1000. */
    private static final int ID_CHARACTERS_MAX = 800;

    public Input {
      if (volumes == null || volumes.isBlank())
        throw new IllegalArgumentException("volumes is missing: give names of volumes");
      if (volumes.length() > CHARACTERS_MAX)
        throw new IllegalArgumentException(
            "volumes has more than %d characters: use '*' for any characters"
                .formatted(CHARACTERS_MAX));
      if (run == null || !RUNS.contains(run))
        throw new IllegalArgumentException(
            "run '%s' is not one of %s"
                .formatted(run, String.join(", ", RUNS.stream().sorted().toList())));
      with = with == null ? Map.of() : withoutNulls(with);
      if (with.containsKey("volume"))
        throw new IllegalArgumentException("do not give a volume in 'with': use 'volumes'");
    }

    /** Removes null values, which mean the default, as in the input of a single run. */
    private static Map<String, Object> withoutNulls(Map<String, Object> given) {
      Map<String, Object> values = new TreeMap<>(given);
      values.values().removeIf(Objects::isNull);
      return Collections.unmodifiableMap(values);
    }

    /**
     * Leaves out volumes for which the run is impossible: an archive can only become the primary
     * one if it has a copy.
     */
    public Set<String> among(Map<String, ProtectionRecord> volumes) {
      if (!run.equals("ChangePrimary") || !(with.get("to") instanceof String to))
        return volumes.keySet();
      return volumes.values().stream()
          .filter(record -> record.copies().contains(to))
          .map(ProtectionRecord::volume)
          .collect(Collectors.toSet());
    }

    /** All volumes together. */
    @Override
    public String volume() {
      return volumes;
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.FOR_EACH_VOLUME;
    }

    @Override
    public String workflowId() {
      return "for-each-volume/%s/%s".formatted(run, Names.shortened(volumes, ID_CHARACTERS_MAX));
    }

    @Override
    public String summary() {
      return "%s for %s".formatted(run, volumes);
    }
  }

  /**
   * @param nothingToDo volumes for which there was nothing to do
   */
  record Result(String run, List<String> done, List<String> nothingToDo) {}

  /** Fails if the run of any volume fails. The failure lists these volumes with the reasons. */
  @WorkflowMethod(name = "ForEachVolume")
  Result run(Input input);

  /** Starts one child workflow per volume: see {@link ChildRuns}. */
  final class Workflow extends StepwiseRun implements ForEachVolume {
    /** A machine that stops again during each backup is not waited for. */
    private static final int REPEATS_MAX = 3;

    private static final String BEHIND =
        "the virtual machine was stopped or started during the backup, so the points of its disks"
            + " are of different moments. Next: repeat the backup";

    public Workflow() {
      super(OperationKind.FOR_EACH_VOLUME);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      ForEachPlan plan = steps.plan(choices -> choices.forEachVolume(input));
      ChildRuns<Object> runs = new ChildRuns<>(steps.notes(), Object.class, _ -> true);
      runs.run(plan);
      ForEachPlan behind = plan.behind(times(runs));
      for (int i = 0; i < REPEATS_MAX && !behind.runs().isEmpty(); i++) {
        runs.run(behind);
        behind = plan.behind(times(runs));
      }
      behind.runs().forEach(each -> runs.failed().put(each.volume(), BEHIND));
      if (!runs.failed().isEmpty()) throw RefusalFailure.of(plan.refusal(runs.failed()));
      steps.notes().over();
      return new Result(input.run(), runs.done(), runs.nothingToDo());
    }

    /** Of the points that backups made, by volume. */
    private static Map<String, Instant> times(ChildRuns<Object> runs) {
      Map<String, Instant> times = new HashMap<>();
      runs.results()
          .forEach((volume, result) -> {
            if (result instanceof Map<?, ?> fields && fields.get("time") instanceof String time)
              times.put(volume, Instant.parse(time));
          });
      return times;
    }
  }
}
