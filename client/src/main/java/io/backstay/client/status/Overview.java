package io.backstay.client.status;

import io.backstay.wire.CatalogView;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * The answers to three questions: can everything be restored, up to which moment, and what must be
 * done now.
 *
 * @param time when the servers were surveyed
 * @param level the worst level of all rows and findings; UNKNOWN if the volume list is unavailable
 * @param rows worst first
 * @param findings in repair order, followed by missing and old restore points
 * @param unknown what could not be determined
 * @param servers empty if the viewer's token covers only some volumes
 * @param catalog present if the catalog has several nodes, and the viewer's token covers all
 *     volumes
 * @param temporal the state of the server that runs the workflows
 * @param running operations in progress
 * @param unprotected virtual machines that have no backup
 * @param buckets empty if the viewer's token covers only some volumes
 * @param directory what commands on the first host need as {@code --dir}, if anything
 */
public record Overview(
    String group,
    Instant time,
    HealthReport.Level level,
    List<Row> rows,
    List<FindingWithHost> findings,
    List<String> unknown,
    List<StatusReport.Server> servers,
    Optional<CatalogStatus> catalog,
    StatusReport.ProcessState temporal,
    List<CurrentOperation> running,
    List<UnprotectedVm> unprotected,
    List<BucketStatus> buckets,
    Optional<String> directory) {

  /** Whether a row is a single volume, or a virtual machine with all its disks. */
  public enum RowKind {
    VOLUME,
    VM
  }

  /** Whether an archive has just confirmed a restore point. */
  public enum Restorability {
    YES,
    UNKNOWN,
    NO
  }

  /**
   * A volume or a virtual machine. A VM has the worst values of its volumes.
   *
   * @param id unique among the rows: the volume's name, or "vm:" and the VM's UUID
   * @param volumes the volumes of the row; for a VM, its disks followed by its definition
   * @param upTo the newest moment that an archive can restore now
   * @param reason the most important reason why the level is not OK
   * @param backup how new points are made: "continuous", a schedule's times, "manual", "retired" or
   *     "unknown"
   * @param copies the archives
   * @param proven time of the newest point that was verified against the source
   */
  public record Row(
      String id,
      String name,
      RowKind kind,
      List<String> volumes,
      HealthReport.Level level,
      Restorability restorable,
      StatusReport.ProtectionLevel protection,
      Optional<Instant> upTo,
      Optional<String> reason,
      String backup,
      List<String> copies,
      Optional<Instant> proven,
      long sizeBytes) {}

  /**
   * A finding, with the place to fix it.
   *
   * @param host the host on which to type {@code finding.next}; empty if the command uses ssh
   */
  public record FindingWithHost(HealthReport.Level level, Finding finding, Optional<String> host) {}

  /** A virtual machine that has no backup. */
  public record UnprotectedVm(String name, String host) {}

  /**
   * @param reports the current reports of the hosts
   */
  public static Overview of(
      StatusReport report, Optional<CatalogView> catalog, List<HostReport> reports) {
    if (catalog.isEmpty() || report.catalogConfirmed().isEmpty())
      return new Overview(
          report.group(),
          report.time(),
          HealthReport.Level.UNKNOWN,
          List.of(),
          List.of(),
          List.of("which volumes exist: the catalog does not answer"),
          report.servers(),
          report.catalog(),
          report.temporal().state(),
          List.of(),
          List.of(),
          report.buckets(),
          Optional.empty());
    return new OverviewBuilder(report, catalog.get(), reports).build();
  }

  /** The part of this overview that concerns only the given volumes. */
  public Overview filterVolumes(Predicate<String> volumes) {
    List<Row> shown =
        rows.stream().filter(row -> row.volumes().stream().allMatch(volumes)).toList();
    List<FindingWithHost> advice =
        findings.stream()
            .filter(candidate -> candidate.finding().volume().filter(volumes).isPresent())
            .toList();
    HealthReport.Level worst =
        rows.isEmpty() ? level : HealthReport.worst(shown.stream().map(Row::level));
    return new Overview(
        group,
        time,
        worst,
        shown,
        advice,
        unknown,
        List.of(),
        Optional.empty(),
        temporal,
        running.stream().filter(operation -> volumes.test(operation.volume())).toList(),
        List.of(),
        List.of(),
        directory);
  }
}
