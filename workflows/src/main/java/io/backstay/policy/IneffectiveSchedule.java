package io.backstay.policy;

import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Why a schedule does nothing for some or all of its volumes, given the current servers and
 * volumes.
 *
 * @param volumes affected volumes; empty if the reason does not depend on the volume
 * @param archive the archive that the schedule names; empty if it names none
 */
public record IneffectiveSchedule(
    ScheduleRecord schedule, Reason reason, List<String> volumes, String archive) {
  /** Why the schedule is idle. */
  public enum Reason {
    NO_VOLUME_MATCHES,
    UNKNOWN_ARCHIVE,
    /** The schedule's destination is the archive that has the only copy. */
    ONLY_COPY,
    /** The archive has no copy for the run to read. */
    NO_COPY,
    /** A plain volume has no snapshots. */
    NEEDS_LOG,
    /** A VM's disk cannot be compared with its backups. */
    NEEDS_DEVICE
  }

  private static final Set<String> SNAPSHOTS = Set.of("Snapshot", "MultiVolumeSnapshot");
  private static final Set<String> READING = Set.of("Retain", "RestoreDrill", "VerifyRestore");

  public IneffectiveSchedule {
    volumes = List.copyOf(volumes);
  }

  /** All reasons why the schedule is idle; empty if it works for all its volumes. */
  public static List<IneffectiveSchedule> find(ScheduleRecord schedule, CatalogView view) {
    return find(schedule, view, _ -> false);
  }

  /** The archive or bucket that a schedule names; empty if it names none. */
  public static Optional<String> bucketOrArchiveName(ScheduleRecord schedule) {
    String field = schedule.run().equals("Replicate") ? "to" : "archive";
    return Optional.ofNullable(schedule.with().get(field)).map(Object::toString);
  }

  /** Like the other {@code of}, for a group that may have buckets. */
  public static List<IneffectiveSchedule> find(
      ScheduleRecord schedule, CatalogView view, Predicate<String> isBucket) {
    // An automatic schedule names no volumes. Being idle is normal if its archive has no policies.
    if (RetentionScheduleResolver.isAutomatic(schedule.run(), schedule.with())) return List.of();
    // This schedule belongs to a policy that covers all copies at the archive.
    if (schedule.run().equals("Retain")
        && schedule.with().keySet().containsAll(Set.of("grant", "archive"))) return List.of();
    // A bucket can hold any volume, so only the checks that need no archive apply to it.
    String archive = bucketOrArchiveName(schedule).filter(isBucket.negate()).orElse("");
    if (!archive.isEmpty()
        && view.servers(Role.ARCHIVE).stream().noneMatch(server -> server.name().equals(archive)))
      return List.of(new IneffectiveSchedule(schedule, Reason.UNKNOWN_ARCHIVE, List.of(), archive));
    List<VolumeRecord> matching =
        view.volumes().values().stream()
            .filter(record ->
                Names.selectorPattern(schedule.volumes()).matcher(record.volume()).matches())
            .toList();
    List<String> missing =
        matching.isEmpty()
            ? List.of(schedule.volumes())
            : Names.unmatchedLiterals(schedule.volumes(), view.volumes().keySet());
    List<IneffectiveSchedule> idle = new ArrayList<>();
    if (!missing.isEmpty())
      idle.add(new IneffectiveSchedule(schedule, Reason.NO_VOLUME_MATCHES, missing, archive));
    for (Reason reason :
        List.of(Reason.ONLY_COPY, Reason.NO_COPY, Reason.NEEDS_LOG, Reason.NEEDS_DEVICE)) {
      List<String> volumes = names(matching, isIdle(reason, schedule.run(), archive));
      if (!volumes.isEmpty()) idle.add(new IneffectiveSchedule(schedule, reason, volumes, archive));
    }
    return idle;
  }

  private static List<String> names(
      Collection<VolumeRecord> records, Predicate<VolumeRecord> which) {
    return records.stream().filter(which).map(VolumeRecord::volume).sorted().toList();
  }

  private static Predicate<VolumeRecord> isIdle(Reason reason, String run, String archive) {
    return switch (reason) {
      case ONLY_COPY ->
          record -> run.equals("Replicate") && record.allArchives().equals(List.of(archive));
      case NO_COPY ->
          record ->
              READING.contains(run)
                  && !archive.isEmpty()
                  && !record.allArchives().contains(archive);
      case NEEDS_LOG -> record -> SNAPSHOTS.contains(run) && record.kind() == VolumeKind.PLAIN;
      case NEEDS_DEVICE -> record -> record.retired().isEmpty() && lacksRequiredDevice(run, record);
      case NO_VOLUME_MATCHES, UNKNOWN_ARCHIVE -> _ -> false;
    };
  }

  /**
   * Whether this type of run skips the volume, because it reads the source as a file or block
   * device.
   */
  public static boolean lacksRequiredDevice(String run, VolumeRecord record) {
    return run.equals("VerifySource") && !record.hasDevice();
  }

  /** A description of the problem. */
  public String description() {
    String which = Names.formatFirstFew(volumes);
    return switch (reason) {
      case NO_VOLUME_MATCHES -> "no volume matches '%s'".formatted(which);
      case UNKNOWN_ARCHIVE -> "there is no archive named " + archive;
      case ONLY_COPY ->
          "%s has the only copy of %s; a second copy is required".formatted(archive, which);
      case NO_COPY -> "%s has no copy of %s".formatted(archive, which);
      case NEEDS_LOG -> "%s has no snapshots, because it is a plain volume".formatted(which);
      case NEEDS_DEVICE ->
          "the volumes of virtual machines cannot be compared with their sources: " + which;
    };
  }

  /** A description of the remedy. */
  public String advice() {
    String command =
        schedule
            .policy()
            .map("backstay policy set "::concat)
            .orElse("backstay schedule set " + schedule.name());
    return switch (reason) {
      case NO_VOLUME_MATCHES -> "correct the names with '%s'".formatted(command);
      case UNKNOWN_ARCHIVE, ONLY_COPY, NO_COPY ->
          "choose a different archive with '%s'".formatted(command);
      case NEEDS_LOG -> "make backups instead: %s --run backup".formatted(command);
      case NEEDS_DEVICE ->
          "select only the other volumes with '%s', and test virtual machines with a drill-vm schedule"
              .formatted(command);
    };
  }
}
