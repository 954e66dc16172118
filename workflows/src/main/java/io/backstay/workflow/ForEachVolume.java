package io.backstay.workflow;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.policy.RetentionSchedules;
import io.temporal.workflow.QueryMethod;
import io.temporal.workflow.SignalMethod;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Starts the same run for each of several volumes, a few at a time. Schedules use it. If the run of
 * a volume fails or waits, the others continue (rule G7).
 */
@WorkflowInterface
public interface ForEachVolume extends Run {
  /**
   * @param volumes names, separated by commas; {@code *} stands for any characters
   * @param run workflow type, such as {@code Replicate}
   * @param with further fields of its input, the same for all volumes; null for none
   * @param atOnce number of volumes that each server works on at the same time; null for 4
   * @param rest set only by a run that this one continues: the volumes that it did not reach
   */
  record Input(
      String volumes, String run, Map<String, Object> with, Integer atOnce, List<String> rest)
      implements RunInput {
    public static final int AT_ONCE_MAX = 64;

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
      if (atOnce != null && (atOnce < 1 || atOnce > AT_ONCE_MAX))
        throw new IllegalArgumentException(
            "from 1 to %d volumes can run at once, not %d".formatted(AT_ONCE_MAX, atOnce));
      rest = rest == null ? null : List.copyOf(rest);
    }

    public Input(String volumes, String run, Map<String, Object> with, Integer atOnce) {
      this(volumes, run, with, atOnce, null);
    }

    public Input(String volumes, String run, Map<String, Object> with) {
      this(volumes, run, with, null);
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

    /** The input of the run for one volume. */
    public Map<String, Object> fields(String volume) {
      Map<String, Object> fields = new TreeMap<>(with);
      fields.remove(RetentionSchedules.AUTOMATIC); // It only selects the volumes.
      fields.put("volume", volume);
      return fields;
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
   * @param skipped volumes that a schedule left to their earlier run or to its next round
   * @param failed the reasons by volume; only a run that continues another one returns any
   */
  record Result(
      String run,
      List<String> done,
      List<String> nothingToDo,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> skipped,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, String> failed) {
    public Result {
      skipped = skipped == null ? List.of() : skipped;
      failed = failed == null ? Map.of() : failed;
    }
  }

  /** Fails if the run of any volume fails. The failure lists these volumes with the reasons. */
  @WorkflowMethod(name = "ForEachVolume")
  Result run(Input input);

  @QueryMethod(name = "queued", description = "the volumes whose runs have not started yet")
  List<String> queued();

  @SignalMethod(name = "handOver", description = "from the next round: start no more runs")
  void handOver();
}
