package io.backstay.policy;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The child runs started by a multi-volume run.
 *
 * @param missing names that match no volume; null means none
 * @param changes runs that must come first, so that the volumes follow their virtual machines; the
 *     run then plans again
 * @param detached selected volumes that are left out, because they are retired, or their disk was
 *     detached or excluded
 */
public record ForEachPlan(
    Head head,
    String volume,
    String run,
    List<ChildSpec> runs,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> missing,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<ChildSpec> changes,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> detached)
    implements Plan {
  /**
   * @param input the run's input as JSON; null if only the volume differs from the other inputs
   * @param other workflow type, if it differs from the plan's; null otherwise
   * @param vm a key shared by the backups of all disks of one virtual machine; null for other runs
   * @param servers servers that the run needs, starting with the one that does most of the work
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  public record ChildSpec(
      String volume,
      String workflowId,
      String summary,
      Map<String, Object> input,
      String other,
      String vm,
      List<String> servers) {
    public ChildSpec {
      servers = servers == null ? List.of() : List.copyOf(servers);
    }

    public ChildSpec(String volume, String workflowId, String summary, Map<String, Object> input) {
      this(volume, workflowId, summary, input, null, null, null);
    }
  }

  public ForEachPlan {
    runs = List.copyOf(runs);
    missing = missing == null ? List.of() : List.copyOf(missing);
    changes = changes == null ? List.of() : List.copyOf(changes);
    detached = detached == null ? List.of() : List.copyOf(detached);
  }

  public ForEachPlan(
      Head head, String volume, String run, List<ChildSpec> runs, List<String> missing) {
    this(head, volume, run, runs, missing, null, null);
  }

  /** The servers that this run type needs for a volume; see {@link ChildSpec#servers}. */
  public static List<String> requiredServers(
      String run, Map<String, Object> with, VolumeRecord record) {
    String archive = with.get("archive") instanceof String named ? named : record.primary();
    return switch (run) {
      case "Replicate" -> List.of(archive, String.valueOf(with.get("to")));
      case "RestoreDrill", "Retain", "VerifyRestore" -> List.of(archive);
      default -> List.of(record.storage(), archive);
    };
  }

  /**
   * The volumes that match these names.
   *
   * @param view the catalog with all names
   * @param wanted names, separated by commas; {@code *} matches any characters
   * @throws BackstayException {@code unknown-volume} if no volume matches
   */
  public static List<String> matchingVolumes(
      CatalogView view, String wanted, Collection<String> names) throws BackstayException {
    Pattern pattern = Names.selectorPattern(wanted);
    List<String> found =
        names.stream().filter(name -> pattern.matcher(name).matches()).sorted().toList();
    if (!found.isEmpty()) return found;
    throw new BackstayException(
        view.notFoundError(
            ErrorInfo.of(ErrorCode.UNKNOWN_VOLUME, "no volume matches")
                .attempted("find " + wanted)
                .found(
                    names.isEmpty()
                        ? "there are no volumes"
                        : "there are " + Names.formatFirstFew(names.stream().sorted().toList()))));
  }

  /**
   * The failure of the whole run.
   *
   * @param failed the reasons by volume
   */
  public ErrorInfo batchError(Map<String, String> failed) {
    return ErrorInfo.of(
            ErrorCode.PARTIAL_FAILURE,
            "%d of %d failed"
                .formatted(failed.size(), Math.max(failed.size(), runs.size() + missing.size())))
        .attempted("%s for %s".formatted(run, volume))
        .found(
            failed.entrySet().stream()
                .map(entry -> "%s: %s".formatted(entry.getKey(), entry.getValue()))
                .collect(Collectors.joining("; ")))
        .next(
            "backstay run list --volume %s"
                .formatted(failed.keySet().stream().findFirst().orElse(volume)));
  }

  @Override
  public String server() {
    return "";
  }

  @Override
  public String description() {
    return "%s for %d volumes: %s"
        .formatted(
            run, runs.size(), Names.formatFirstFew(runs.stream().map(ChildSpec::volume).toList()));
  }
}
