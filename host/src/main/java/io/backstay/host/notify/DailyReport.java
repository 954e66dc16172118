package io.backstay.host.notify;

import io.backstay.client.GroupClient;
import io.backstay.client.status.ServerDiskUsage;
import io.backstay.client.status.StatusReport;
import io.backstay.diagnosis.Problem;
import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.policy.DurationFormatter;
import io.backstay.policy.OverdueChecker;
import io.backstay.worker.CatalogScheduleStore;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * What was backed up and verified in the last 24 hours. Only what an archive has just confirmed
 * counts.
 *
 * @param verified the time of each copy's last successful verification or restore drill
 */
public record DailyReport(StatusReport status, Map<OverdueChecker.CopyKey, Instant> verified) {
  private static final Duration PERIOD = Duration.ofDays(1);

  public static DailyReport collect(GroupClient client)
      throws BackstayException, IOException, InterruptedException {
    return new DailyReport(
        client.status().reportRequiringVolumeList(),
        new CatalogScheduleStore(client.connection().serverRpc()).loadVerificationTimes());
  }

  String summary() {
    int findings = status.problems().size();
    return "%d of %d volumes backed up, %s"
        .formatted(
            names(this::isBackedUp).size(),
            names(_ -> true).size(),
            findings == 0 ? "no findings" : findings == 1 ? "1 finding" : findings + " findings");
  }

  String text() {
    List<String> lines = new ArrayList<>(List.of("In the last 24 hours"));
    addVolumes(lines, "backed up", this::isBackedUp);
    addVolumes(lines, "NOT backed up", volume -> !isBackedUp(volume) && isKnown(volume));
    addVolumes(lines, "verified", this::isVerified);
    addVolumes(lines, "not verified", volume -> !isVerified(volume) && isKnown(volume));
    addVolumes(
        lines, "UNKNOWN, because the primary archive is unreachable", volume -> !isKnown(volume));
    lines.add("\nArchives");
    for (StatusReport.Server server : status.servers())
      if (server.role() == Role.ARCHIVE)
        lines.add(
            "  %s: %s"
                .formatted(server.name(), server.disk().map(DailyReport::space).orElse("unknown")));
    if (!status.problems().isEmpty())
      lines.add(
          "\nFindings\n  %s\n  For details, run: backstay doctor"
              .formatted(
                  Names.formatFirstFew(status.problems().stream().map(Problem::id).toList())));
    return String.join("\n", lines);
  }

  private void addVolumes(List<String> lines, String label, Predicate<StatusReport.Volume> which) {
    List<String> names = names(which);
    if (!names.isEmpty())
      lines.add("  %s (%d): %s".formatted(label, names.size(), Names.formatFirstFew(names)));
  }

  private List<String> names(Predicate<StatusReport.Volume> which) {
    return status.volumes().stream()
        .filter(StatusReport.Volume::needsNewPoints)
        .filter(which)
        .map(StatusReport.Volume::name)
        .toList();
  }

  private static boolean isKnown(StatusReport.Volume volume) {
    return volume.hops().archiveStage(volume.primary()).state() == StatusReport.ProcessState.UP;
  }

  private boolean isBackedUp(StatusReport.Volume volume) {
    return volume.upToDateAt().filter(this::isRecent).isPresent();
  }

  private boolean isVerified(StatusReport.Volume volume) {
    return status.servers().stream()
        .flatMap(server ->
            Stream.ofNullable(
                verified.get(new OverdueChecker.CopyKey(server.name(), volume.name()))))
        .anyMatch(this::isRecent);
  }

  private boolean isRecent(Instant time) {
    return time.plus(PERIOD).isAfter(status.time());
  }

  private static String space(ServerDiskUsage disk) {
    return disk.describeFreeSpace()
        + " free"
        + disk.secondsToFull()
            .map(seconds ->
                "; full in %s at the recent rate".formatted(DurationFormatter.format(seconds)))
            .orElse("");
  }
}
