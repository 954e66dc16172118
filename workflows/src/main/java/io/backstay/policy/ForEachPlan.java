package io.backstay.policy;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.CatalogView;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The runs that a run for many volumes starts.
 *
 * @param missing names for which there is no volume; null means none
 */
public record ForEachPlan(
    Head head,
    String volume,
    String run,
    List<Each> runs,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> missing)
    implements Plan {
  /** Limits the number of volumes, because Temporal ends a run whose history is too long. */
  private static final int VOLUMES_MAX = 4000;

  /**
   * @param input of the run, as JSON
   * @param other workflow type, if it differs from that of the plan; null otherwise
   * @param machine equal for the backups of all disks of one virtual machine; null for other runs
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  public record Each(
      String volume,
      String workflowId,
      String summary,
      Map<String, Object> input,
      String other,
      String machine) {
    public Each(String volume, String workflowId, String summary, Map<String, Object> input) {
      this(volume, workflowId, summary, input, null, null);
    }
  }

  public ForEachPlan {
    runs = List.copyOf(runs);
    missing = missing == null ? List.of() : List.copyOf(missing);
  }

  /**
   * The volumes that match these names.
   *
   * @param view the catalog with all names
   * @param wanted names, separated by commas; {@code *} stands for any characters
   * @throws RefusedException {@code unknown-volume} if no volume matches
   */
  public static List<String> matching(CatalogView view, String wanted, Collection<String> names)
      throws RefusedException {
    Pattern pattern = Names.matching(wanted);
    List<String> found =
        names.stream().filter(name -> pattern.matcher(name).matches()).sorted().toList();
    if (found.size() > VOLUMES_MAX)
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "these are too many volumes for one run")
              .attempted("find " + wanted)
              .found("%d volumes match, %d are possible".formatted(found.size(), VOLUMES_MAX))
              .next("start several runs, each for a part of the names"));
    if (!found.isEmpty()) return found;
    throw new RefusedException(
        view.absent(
            Refusal.of(RefusalCode.UNKNOWN_VOLUME, "no volume matches")
                .attempted("find " + wanted)
                .found(
                    names.isEmpty()
                        ? "there is no volume"
                        : "there are "
                            + names.stream().sorted().collect(Collectors.joining(", ")))));
  }

  /**
   * The backups of disks whose new points are older than that of another disk of the same virtual
   * machine. That happens if the machine or the storage stops between the two.
   *
   * @param times of the new points, by volume
   */
  public ForEachPlan behind(Map<String, Instant> times) {
    Map<String, Instant> newest = new HashMap<>();
    for (Each each : runs)
      if (each.machine() != null && times.containsKey(each.volume()))
        newest.merge(
            each.machine(), times.get(each.volume()), (one, two) -> one.isAfter(two) ? one : two);
    List<Each> behind =
        runs.stream()
            .filter(each -> each.machine() != null && times.containsKey(each.volume()))
            .filter(each -> times.get(each.volume()).isBefore(newest.get(each.machine())))
            .toList();
    return new ForEachPlan(head, volume, run, behind, null);
  }

  /**
   * The failure of the whole run.
   *
   * @param failed the reasons by volume
   */
  public Refusal refusal(Map<String, String> failed) {
    return Refusal.of(
            RefusalCode.SOME_FAILED,
            "%d of %d failed".formatted(failed.size(), runs.size() + missing.size()))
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
        .formatted(
            run, runs.size(), runs.stream().map(Each::volume).collect(Collectors.joining(", ")));
  }
}
