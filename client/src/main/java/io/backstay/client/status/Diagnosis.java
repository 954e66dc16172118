package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.wire.PoolInfo;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * All problems of a group or a volume, and the facts that could not be determined.
 *
 * @param problems sorted in repair order
 */
public record Diagnosis(Instant time, List<Problem> problems, List<String> unknown) {
  public Diagnosis {
    problems = List.copyOf(problems);
    unknown = List.copyOf(unknown);
  }

  /** The diagnosis of a group that has no running processes. */
  public static Diagnosis ofStoppedGroup(Instant now, String group) {
    return ofSingleProblem(
        now,
        new Problem(
            Problem.Kind.GROUP_STOPPED,
            Problem.Subject.server(group),
            "none of the group's servers is running on this host",
            Remedy.lossless(RemedyKind.RESTART, new RemedyStep.StartServers(List.of()))));
  }

  /** A diagnosis with a single problem, which must be fixed before any server can be queried. */
  public static Diagnosis ofSingleProblem(Instant now, Problem problem) {
    return new Diagnosis(
        now, List.of(problem), List.of("anything else, because the group is not running"));
  }

  /** The diagnosis of the whole group. */
  public static Diagnosis of(StatusReport report, String catalog) {
    return new Diagnosis(report.time(), report.problems(), unknown(report, catalog));
  }

  static List<String> unknown(StatusReport report, String catalog) {
    List<String> unknown = new ArrayList<>();
    if (report.catalogConfirmed().isEmpty())
      unknown.add(
          "which volumes exist: the catalog does not answer, and this host has no copy of the"
              + " catalog");
    else if (report.isCatalogUnreachable(catalog))
      unknown.add(
          "whether volumes were added or changed since "
              + report.catalogConfirmed().get().truncatedTo(ChronoUnit.SECONDS));
    for (StatusReport.Server server : report.servers())
      if (server.state() != StatusReport.ProcessState.UP)
        switch (server.role()) {
          case STORAGE -> unknown.add("whether clients of %s can write".formatted(server.name()));
          case PROXY ->
              unknown.add("which changes are still stored on %s".formatted(server.name()));
          case ARCHIVE -> unknown.add("which points %s has".formatted(server.name()));
          case CATALOG, WORKER, GATEWAY, OPERATOR, CLIENT -> {}
        }
    for (StatusReport.Server server : report.servers())
      if (server.pool().filter(pool -> pool.state() == PoolInfo.State.UNAVAILABLE).isPresent())
        unknown.add("which points %s has".formatted(server.name()));
    // A node may answer the general status request, but time out on the one for its Raft state.
    for (CatalogStatus.Node node : report.catalog().map(CatalogStatus::nodes).orElse(List.of()))
      if (node.state() == CatalogStatus.NodeHealth.DOWN)
        unknown.add("the log and the clock of catalog node " + node.name());
    return unknown;
  }

  /**
   * Converts this diagnosis to a report.
   *
   * @param directory the group's directory, if suggested commands need --dir
   */
  public DoctorReport toReport(Optional<Path> directory) {
    return new DoctorReport(
        time, problems.stream().map(problem -> Finding.of(problem, directory)).toList(), unknown);
  }
}
