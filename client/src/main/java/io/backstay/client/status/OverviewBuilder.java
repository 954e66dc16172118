package io.backstay.client.status;

import io.backstay.client.status.Overview.FindingWithHost;
import io.backstay.client.status.Overview.Restorability;
import io.backstay.client.status.Overview.Row;
import io.backstay.client.status.StatusReport.Volume;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.platform.DeviceProvider;
import io.backstay.wire.CatalogView;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Derives an {@link Overview} from a survey. Levels are those of {@code check}. */
record OverviewBuilder(StatusReport report, CatalogView catalog, List<HostReport> reports) {
  private static final String DEFINITION = "-definition";
  private static final Comparator<HealthReport.Level> WORST_FIRST =
      Comparator.comparing(level -> -HealthReport.severityRank(level));

  Overview build() {
    Map<String, List<Volume>> byRow =
        report.volumes().stream().collect(Collectors.groupingBy(this::rowId));
    List<Row> rows =
        byRow.entrySet().stream()
            .map(entry -> row(entry.getKey(), entry.getValue()))
            .sorted(Comparator.comparing(Row::level, WORST_FIRST).thenComparing(Row::name))
            .toList();
    Diagnosis diagnosis = Diagnosis.of(report, first().name());
    List<FindingWithHost> findings =
        Stream.concat(
                diagnosis.problems().stream().map(this::advice),
                report.volumes().stream().flatMap(this::ageAdvice))
            .toList();
    return new Overview(
        report.group(),
        report.time(),
        HealthReport.worst(
            Stream.concat(
                rows.stream().map(Row::level), findings.stream().map(FindingWithHost::level))),
        rows,
        findings,
        Stream.concat(diagnosis.unknown().stream(), silentHosts()).toList(),
        report.servers(),
        report.catalog(),
        report.temporal().state(),
        report.operations(),
        unprotected(byRow.keySet()),
        report.buckets(),
        directory(first()).map(Path::toString));
  }

  /** Without a report, a stopped supervisor or a damaged key file would go unnoticed. */
  private Stream<String> silentHosts() {
    return catalog.servers().stream()
        .map(ServerRecord::host)
        .distinct()
        .sorted()
        .filter(host -> reports.stream().noneMatch(report -> report.host().equals(host)))
        .map(
            "the processes and files on host %s, because its supervisor has not reported; check there with 'backstay doctor'"
                ::formatted);
  }

  private String rowId(Volume volume) {
    return Optional.ofNullable(catalog.volumes().get(volume.name()))
        .flatMap(record -> record.source().vmId())
        .orElse(volume.name());
  }

  private Row row(String id, List<Volume> unordered) {
    boolean isVm = !id.equals(unordered.getFirst().name());
    List<Volume> volumes =
        unordered.stream()
            .sorted(Comparator.comparing(volume -> volume.name().endsWith(DEFINITION)))
            .toList();
    Volume worst = Collections.min(volumes, Comparator.comparing(HealthReport::level, WORST_FIRST));
    String last = volumes.getLast().name();
    return new Row(
        id,
        isVm ? last.replaceFirst(DEFINITION + "$", "") : last,
        isVm ? Overview.RowKind.VM : Overview.RowKind.VOLUME,
        volumes.stream().map(Volume::name).toList(),
        HealthReport.level(worst),
        Collections.max(volumes.stream().map(OverviewBuilder::restorable).toList()),
        worst.protection(),
        oldest(attached(volumes), OverviewBuilder::restorableUntil),
        reason(worst),
        backup(worst),
        copies(worst).map(PipelineStatus.ArchiveStage::server).toList(),
        oldest(volumes, Volume::proven),
        volumes.stream()
            .filter(volume -> !isVm || !volume.name().endsWith(DEFINITION))
            .mapToLong(Volume::sizeBytes)
            .sum());
  }

  /** The old points of a detached disk do not make its VM's backup old. */
  private static List<Volume> attached(List<Volume> volumes) {
    List<Volume> attached = volumes.stream().filter(Volume::needsNewPoints).toList();
    return attached.isEmpty() ? volumes : attached;
  }

  /** Empty unless all volumes have a time. */
  private static Optional<Instant> oldest(
      List<Volume> volumes, Function<Volume, Optional<Instant>> time) {
    List<Instant> times = volumes.stream().flatMap(volume -> time.apply(volume).stream()).toList();
    return times.size() < volumes.size()
        ? Optional.empty()
        : Optional.of(Collections.min(times).truncatedTo(ChronoUnit.SECONDS));
  }

  private static Stream<PipelineStatus.ArchiveStage> copies(Volume volume) {
    return Stream.concat(volume.hops().archives().stream(), volume.hops().replicas().stream());
  }

  private static Optional<Instant> restorableUntil(Volume volume) {
    return copies(volume)
        .flatMap(copy -> copy.upToDateAt().stream())
        .max(Comparator.naturalOrder());
  }

  private static Restorability restorable(Volume volume) {
    if (copies(volume).anyMatch(copy -> copy.newestRestorable().isPresent()))
      return Restorability.YES;
    return copies(volume).allMatch(copy -> copy.state() == StatusReport.ProcessState.UP)
        ? Restorability.NO
        : Restorability.UNKNOWN;
  }

  private static Optional<String> reason(Volume volume) {
    return volume.problems().stream()
        .min(Comparator.comparing(HealthReport::level, WORST_FIRST))
        .flatMap(problem -> problem.evidence().stream().findFirst())
        .or(() ->
            HealthReport.pointAgeFindings(volume, HealthReport.AgeLimits.DEFAULT).stream()
                .map(HealthReport.Finding::problem)
                .findFirst());
  }

  private static String backup(Volume volume) {
    if (volume.state().equals(StatusReport.RETIRED)) return "retired";
    return volume.kind() == VolumeKind.LOGGED || volume.capture().isPresent()
        ? "continuous"
        : volume.hops().archiveStage(volume.primary()).schedule().orElse("manual");
  }

  private FindingWithHost advice(Problem problem) {
    // A command without a host can be typed wherever the catalog and an operator's key are.
    Optional<ServerRecord> place =
        problem.remedy().host().isEmpty()
            ? Optional.of(first())
                .filter(_ ->
                    problem.remedy().steps().stream()
                        .noneMatch(RemedyStep.OnOtherHost.class::isInstance))
            : catalog.servers().stream()
                .filter(server -> problem.remedy().host().get().equals(server.addressHost()))
                .findFirst();
    Finding finding =
        Finding.of(
            problem.withRemedy(problem.remedy().withoutSsh()), place.flatMap(this::directory));
    return new FindingWithHost(
        HealthReport.level(problem),
        finding,
        place.map(ServerRecord::host).filter(_ -> finding.next().isPresent()));
  }

  /** {@code check} warns about an old or missing point even if {@code doctor} finds no cause. */
  private Stream<FindingWithHost> ageAdvice(Volume volume) {
    if (!volume.problems().isEmpty()) return Stream.empty();
    boolean isMissing = volume.newestRestorable().isEmpty();
    RunInput<?> backup =
        isMissing
            ? new FullBackupWorkflow.Input(volume.name(), null, null)
            : new HashBackupWorkflow.Input(volume.name(), null, null);
    String command =
        Remedy.lossless(RemedyKind.MANUAL, new RemedyStep.StartWorkflow(backup))
            .command(directory(first()));
    String kind = isMissing ? "point-missing" : "point-outdated";
    return HealthReport.pointAgeFindings(volume, HealthReport.AgeLimits.DEFAULT).stream()
        .filter(finding -> finding.level() != HealthReport.Level.UNKNOWN)
        .map(finding ->
            new FindingWithHost(
                finding.level(),
                new Finding(
                    kind + "/" + volume.name(),
                    kind,
                    Optional.of(volume.name()),
                    Optional.empty(),
                    Optional.empty(),
                    List.of(finding.problem()),
                    RemedyKind.MANUAL.externalName(),
                    false,
                    Optional.empty(),
                    Optional.of(command),
                    Optional.empty(),
                    List.of(),
                    List.of()),
                Optional.of(first().host())));
  }

  private ServerRecord first() {
    return catalog.membership().catalogNodeOnFirstHost().orElseThrow();
  }

  private Optional<Path> directory(ServerRecord on) {
    return reports.stream()
        .filter(report -> report.host().equals(on.host()) && !report.isDefaultDirectory())
        .map(report -> Path.of(report.directory()))
        .findFirst();
  }

  private List<Overview.UnprotectedVm> unprotected(Set<String> rowIds) {
    return reports.stream()
        .flatMap(host ->
            host.vms().entrySet().stream()
                .filter(vm -> !rowIds.contains(DeviceProvider.DISK_OF_VM + vm.getKey()))
                .map(vm -> new Overview.UnprotectedVm(vm.getValue(), host.host())))
        .sorted(Comparator.comparing(Overview.UnprotectedVm::name))
        .toList();
  }
}
