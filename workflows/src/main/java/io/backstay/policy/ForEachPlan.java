package io.backstay.policy;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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
 * @param changes runs that must come first, so that the volumes follow their virtual machines (rule
 *     V14); the run then plans again
 * @param detached selected volumes that are left out, because they are retired, or their disk was
 *     detached or excluded
 */
public record ForEachPlan(
    Head head,
    String volume,
    String run,
    List<Each> runs,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> missing,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Each> changes,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> detached)
    implements Plan {
  /**
   * @param input the run's input as JSON; null if only the volume differs from the other inputs
   * @param other workflow type, if it differs from the plan's; null otherwise
   * @param machine a key shared by the backups of all disks of one virtual machine; null for other
   *     runs
   * @param servers servers that the run needs, starting with the one that does most of the work
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  public record Each(
      String volume,
      String workflowId,
      String summary,
      Map<String, Object> input,
      String other,
      String machine,
      List<String> servers) {
    public Each {
      servers = servers == null ? List.of() : List.copyOf(servers);
    }

    public Each(String volume, String workflowId, String summary, Map<String, Object> input) {
      this(volume, workflowId, summary, input, null, null, null);
    }
  }

  public ForEachPlan {
    runs = List.copyOf(runs);
    missing = missing == null ? List.of() : List.copyOf(missing);
    changes = changes == null ? List.of() : List.copyOf(changes);
    detached = detached == null ? List.of() : List.copyOf(detached);
  }

  public ForEachPlan(Head head, String volume, String run, List<Each> runs, List<String> missing) {
    this(head, volume, run, runs, missing, null, null);
  }

  /** The servers that this run type needs for a volume; see {@link Each#servers}. */
  public static List<String> servers(
      String run, Map<String, Object> with, ProtectionRecord record) {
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
   * @throws RefusedException {@code unknown-volume} if no volume matches
   */
  public static List<String> matching(CatalogView view, String wanted, Collection<String> names)
      throws RefusedException {
    Pattern pattern = Names.matching(wanted);
    List<String> found =
        names.stream().filter(name -> pattern.matcher(name).matches()).sorted().toList();
    if (!found.isEmpty()) return found;
    throw new RefusedException(
        view.absent(
            Refusal.of(RefusalCode.UNKNOWN_VOLUME, "no volume matches")
                .attempted("find " + wanted)
                .found(
                    names.isEmpty()
                        ? "there are no volumes"
                        : "there are " + Names.some(names.stream().sorted().toList()))));
  }

  /**
   * The failure of the whole run.
   *
   * @param failed the reasons by volume
   */
  public Refusal refusal(Map<String, String> failed) {
    return Refusal.of(
            RefusalCode.PARTIAL_FAILURE,
            "%d of %d failed"
                .formatted(failed.size(), Math.max(failed.size(), runs.size() + missing.size())))
        .attempted("%s for %s".formatted(run, volume))
        .found(
            failed.entrySet().stream()
                .map(one -> "%s: %s".formatted(one.getKey(), one.getValue()))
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
  public String words() {
    return "%s for %d volumes: %s"
        .formatted(run, runs.size(), Names.some(runs.stream().map(Each::volume).toList()));
  }
}
