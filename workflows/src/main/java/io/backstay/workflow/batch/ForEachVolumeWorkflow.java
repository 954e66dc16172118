package io.backstay.workflow.batch;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.workflow.core.RunInput;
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
 * Starts the same run for each of several volumes, a few at a time. Used by schedules. If one
 * volume's run fails or waits, the others continue.
 */
@WorkflowInterface
public interface ForEachVolumeWorkflow {
  String TYPE = "ForEachVolume";

  /**
   * The JSON field, in the result of each volume's run, that is collected in {@link Result#lost}.
   */
  String LOST_FIELD = "lost";

  /**
   * The JSON field, in the result of each volume's run, that is collected in {@link
   * Result#warnings}.
   */
  String WARNINGS_FIELD = "left";

  /**
   * @param volumes names, separated by commas; {@code *} matches any characters
   * @param run workflow type, such as {@code Replicate}
   * @param with additional input fields for that workflow, the same for all volumes; null for none
   * @param concurrency number of concurrent volumes per server; null for 4
   * @param rest the volumes that the preceding run did not reach; set only in a continuation run
   */
  record Input(
      String volumes, String run, Map<String, Object> with, Integer concurrency, List<String> rest)
      implements RunInput<Result> {
    public static final int CONCURRENCY_MAX = 64;

    /** Run types that may start unattended, because they need no operator's grant. */
    public static final Set<String> RUNS =
        Set.of(
            "ChangePrimary",
            "MultiVolumeSnapshot",
            "FullBackup",
            "HashBackup",
            "VmDrill",
            "Recover",
            "Replicate",
            "RestoreDrill",
            "Retain",
            "Snapshot",
            "VerifyRestore",
            "VerifySource");

    private static final int CHARACTERS_MAX = 64 * 1024;

    /** Temporal itself limits an id to 1000 characters. */
    private static final int ID_CHARACTERS_MAX = 800;

    public Input {
      if (volumes == null || volumes.isBlank())
        throw new IllegalArgumentException("'volumes' is missing: specify the volume names");
      if (volumes.length() > CHARACTERS_MAX)
        throw new IllegalArgumentException(
            "'volumes' has more than %d characters: use '*' as a wildcard"
                .formatted(CHARACTERS_MAX));
      if (run == null || !RUNS.contains(run))
        throw new IllegalArgumentException(
            "'run' is '%s', but must be one of %s"
                .formatted(run, String.join(", ", RUNS.stream().sorted().toList())));
      with = with == null ? Map.of() : withoutNulls(with);
      if (with.containsKey("volume"))
        throw new IllegalArgumentException(
            "do not specify a volume in 'with'; use 'volumes' instead");
      if (concurrency != null && (concurrency < 1 || concurrency > CONCURRENCY_MAX))
        throw new IllegalArgumentException(
            "the number of concurrent volumes must be between 1 and %d; got %d"
                .formatted(CONCURRENCY_MAX, concurrency));
      rest = rest == null ? null : List.copyOf(rest);
    }

    public Input(String volumes, String run, Map<String, Object> with, Integer concurrency) {
      this(volumes, run, with, concurrency, null);
    }

    public Input(String volumes, String run, Map<String, Object> with) {
      this(volumes, run, with, null);
    }

    /** Removes null values. As in the input of a single run, null means the default. */
    private static Map<String, Object> withoutNulls(Map<String, Object> given) {
      Map<String, Object> values = new TreeMap<>(given);
      values.values().removeIf(Objects::isNull);
      return Collections.unmodifiableMap(values);
    }

    /** Omits volumes to which the run does not apply, e.g. those missing at the new primary. */
    public Set<String> applicableVolumes(Map<String, VolumeRecord> volumes) {
      if (run.equals("VmDrill"))
        return volumes.values().stream()
            .filter(VmVolumes::isDefinitionVolume)
            .map(VolumeRecord::volume)
            .collect(Collectors.toSet());
      if (!run.equals("ChangePrimary") || !(with.get("to") instanceof String to))
        return volumes.keySet();
      return volumes.values().stream()
          .filter(record -> record.allArchives().contains(to))
          .map(VolumeRecord::volume)
          .collect(Collectors.toSet());
    }

    /** Whether all volumes share one run, which gets their names separated by commas. */
    public boolean isOneRunForAllVolumes() {
      return run.equals("MultiVolumeSnapshot");
    }

    /** The input of the run for one volume. */
    public Map<String, Object> childInput(String volume) {
      Map<String, Object> fields = new TreeMap<>(with);
      fields.remove(RetentionScheduleResolver.AUTOMATIC); // This field only selects the volumes.
      fields.put(isOneRunForAllVolumes() ? "volumes" : "volume", volume);
      return fields;
    }

    /** This run covers all volumes. */
    @Override
    public String volume() {
      return volumes;
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.FOR_EACH_VOLUME;
    }

    @Override
    public String workflowId() {
      return "for-each-volume/%s/%s"
          .formatted(run, Names.shortenWithChecksum(volumes, ID_CHARACTERS_MAX));
    }

    @Override
    public String summary() {
      return "%s for %s".formatted(run, volumes);
    }
  }

  /**
   * @param nothingToDo volumes for which there was nothing to do
   * @param skipped volumes that were left to a run already in progress, or to the schedule's next
   *     round
   * @param failed the failure reasons by volume; returned only by a continuation run
   * @param lost what recoveries have lost, as "VOLUME: description"
   * @param warnings the remaining problems of recovered volumes, in the same form
   */
  record Result(
      String run,
      List<String> done,
      List<String> nothingToDo,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> skipped,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, String> failed,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> lost,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> warnings) {
    public Result {
      skipped = skipped == null ? List.of() : skipped;
      failed = failed == null ? Map.of() : failed;
      lost = lost == null ? List.of() : lost;
      warnings = warnings == null ? List.of() : warnings;
    }
  }

  /** Fails if any volume's run fails. The failure lists the failed volumes and the reasons. */
  @WorkflowMethod(name = TYPE)
  Result run(Input input);

  @QueryMethod(name = "queued", description = "the volumes whose runs have not started yet")
  List<String> queued();

  @SignalMethod(
      name = "handOver",
      description = "sent by the next round to stop this round from starting more runs")
  void handOver();
}
