package io.backstay.client.status;

import io.backstay.client.status.Overview.Advice;
import io.backstay.client.status.Overview.Restorable;
import io.backstay.client.status.Overview.Row;
import io.backstay.client.status.StatusReport.Volume;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.Way;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.seam.Devices;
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
record OverviewFacts(StatusReport report, CatalogView catalog, List<HostReport> reports) {
  private static final String DEFINITION = "-definition";
  private static final Comparator<Health.Level> WORST_FIRST =
      Comparator.comparing(level -> -Health.rank(level));

  Overview overview() {
    Map<String, List<Volume>> byRow =
        report.volumes().stream().collect(Collectors.groupingBy(this::rowId));
    List<Row> rows =
        byRow.entrySet().stream()
            .map(one -> row(one.getKey(), one.getValue()))
            .sorted(Comparator.comparing(Row::level, WORST_FIRST).thenComparing(Row::name))
            .toList();
    Diagnosis diagnosis = Diagnosis.of(report, first().name());
    List<Advice> findings =
        Stream.concat(
                diagnosis.problems().stream().map(this::advice),
                report.volumes().stream().flatMap(this::aboutAge))
            .toList();
    return new Overview(
        report.group(),
        report.time(),
        Health.worst(
            Stream.concat(rows.stream().map(Row::level), findings.stream().map(Advice::level))),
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
        .map(ServerRecord::node)
        .distinct()
        .sorted()
        .filter(host -> reports.stream().noneMatch(one -> one.node().equals(host)))
        .map(
            "the processes and files on host %s, because its supervisor has not reported; check there with 'backstay doctor'"
                ::formatted);
  }

  private String rowId(Volume volume) {
    return Optional.ofNullable(catalog.volumes().get(volume.name()))
        .flatMap(record -> record.source().machine())
        .orElse(volume.name());
  }

  private Row row(String id, List<Volume> unordered) {
    boolean isMachine = !id.equals(unordered.getFirst().name());
    List<Volume> volumes =
        unordered.stream()
            .sorted(Comparator.comparing(one -> one.name().endsWith(DEFINITION)))
            .toList();
    Volume worst = Collections.min(volumes, Comparator.comparing(Health::level, WORST_FIRST));
    String last = volumes.getLast().name();
    return new Row(
        id,
        isMachine ? last.replaceFirst(DEFINITION + "$", "") : last,
        isMachine ? Overview.Kind.MACHINE : Overview.Kind.VOLUME,
        volumes.stream().map(Volume::name).toList(),
        Health.level(worst),
        Collections.max(volumes.stream().map(OverviewFacts::restorable).toList()),
        worst.protection(),
        oldest(attached(volumes), OverviewFacts::upTo),
        why(worst),
        backup(worst),
        copies(worst).map(Hops.AtArchive::server).toList(),
        oldest(volumes, Volume::proven),
        volumes.stream()
            .filter(volume -> !isMachine || !volume.name().endsWith(DEFINITION))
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
    List<Instant> times = volumes.stream().flatMap(one -> time.apply(one).stream()).toList();
    return times.size() < volumes.size()
        ? Optional.empty()
        : Optional.of(Collections.min(times).truncatedTo(ChronoUnit.SECONDS));
  }

  private static Stream<Hops.AtArchive> copies(Volume volume) {
    return Stream.concat(volume.hops().archives().stream(), volume.hops().replicas().stream());
  }

  private static Optional<Instant> upTo(Volume volume) {
    return copies(volume)
        .flatMap(copy -> copy.upToDateAt().stream())
        .max(Comparator.naturalOrder());
  }

  private static Restorable restorable(Volume volume) {
    if (copies(volume).anyMatch(copy -> copy.newestRestorable().isPresent())) return Restorable.YES;
    return copies(volume).allMatch(copy -> copy.state() == StatusReport.State.UP)
        ? Restorable.NO
        : Restorable.UNKNOWN;
  }

  private static Optional<String> why(Volume volume) {
    return volume.problems().stream()
        .min(Comparator.comparing(Health::level, WORST_FIRST))
        .flatMap(problem -> problem.evidence().stream().findFirst())
        .or(() ->
            Health.about(volume, Health.AgesMax.DEFAULT).stream()
                .map(Health.Finding::problem)
                .findFirst());
  }

  private static String backup(Volume volume) {
    if (volume.state().equals(StatusReport.RETIRED)) return "retired";
    return volume.kind() == VolumeKind.LOGGED
        ? "continuous"
        : volume.hops().archive(volume.primary()).schedule().orElse("manual");
  }

  private Advice advice(Problem problem) {
    // A command without a host can be typed wherever the catalog and an operator's key are.
    Optional<ServerRecord> place =
        problem.remedy().host().isEmpty()
            ? Optional.of(first())
                .filter(
                    _ -> problem.remedy().steps().stream().noneMatch(Step.OnHost.class::isInstance))
            : catalog.servers().stream()
                .filter(server -> problem.remedy().host().get().equals(server.host()))
                .findFirst();
    Finding finding =
        Finding.of(problem.with(problem.remedy().typedThere()), place.flatMap(this::directory));
    return new Advice(
        Health.level(problem),
        finding,
        place.map(ServerRecord::node).filter(_ -> finding.next().isPresent()));
  }

  /** {@code check} warns about an old or missing point even if {@code doctor} finds no cause. */
  private Stream<Advice> aboutAge(Volume volume) {
    if (!volume.problems().isEmpty()) return Stream.empty();
    boolean isMissing = volume.newestRestorable().isEmpty();
    RunInput<?> backup =
        isMissing
            ? new FullBackupWorkflow.Input(volume.name(), null, null)
            : new HashBackupWorkflow.Input(volume.name(), null, null);
    String command = Remedy.harmless(Way.MANUAL, new Step.Run(backup)).command(directory(first()));
    String kind = isMissing ? "point-missing" : "point-outdated";
    return Health.about(volume, Health.AgesMax.DEFAULT).stream()
        .filter(one -> one.level() != Health.Level.UNKNOWN)
        .map(one ->
            new Advice(
                one.level(),
                new Finding(
                    kind + "/" + volume.name(),
                    kind,
                    Optional.of(volume.name()),
                    Optional.empty(),
                    Optional.empty(),
                    List.of(one.problem()),
                    Way.MANUAL.word(),
                    false,
                    Optional.empty(),
                    Optional.of(command),
                    Optional.empty(),
                    List.of(),
                    List.of()),
                Optional.of(first().node())));
  }

  private ServerRecord first() {
    return catalog.membership().first().orElseThrow();
  }

  private Optional<Path> directory(ServerRecord on) {
    return reports.stream()
        .filter(one -> one.node().equals(on.node()) && !one.isDefaultDirectory())
        .map(one -> Path.of(one.directory()))
        .findFirst();
  }

  private List<Overview.Unprotected> unprotected(Set<String> rowIds) {
    return reports.stream()
        .flatMap(host ->
            host.machines().entrySet().stream()
                .filter(machine -> !rowIds.contains(Devices.DISK_OF_VM + machine.getKey()))
                .map(machine -> new Overview.Unprotected(machine.getValue(), host.node())))
        .sorted(Comparator.comparing(Overview.Unprotected::name))
        .toList();
  }
}
