package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.model.Role;
import io.backstay.platform.TaskFailure;
import io.backstay.wire.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Reports background tasks that keep failing or hang, with one finding for each process. */
final class BackgroundTaskDiagnoser {
  private BackgroundTaskDiagnoser() {}

  /**
   * Reports only failing notifications while the catalog or Temporal is unavailable. Many tasks
   * need them, and their outage is reported already.
   *
   * @param info the servers' replies, by name
   */
  static List<Problem> diagnose(
      StatusReport report, Map<String, Reply> info, InspectedHosts hosts) {
    List<Problem> problems = new ArrayList<>(notifications(hosts.local(), ""));
    for (InspectedHosts.InspectedHost other : hosts.reported())
      problems.addAll(notifications(other, " on " + other.address()));
    boolean hasCatalog =
        report.servers().stream()
            .anyMatch(server ->
                server.role() == Role.CATALOG && server.state() == StatusReport.ProcessState.UP);
    if (!hasCatalog || report.temporal().state() != StatusReport.ProcessState.UP) return problems;
    new TreeMap<>(info)
        .forEach((name, reply) -> {
          if (reply instanceof Reply.ServerInfo server
              && !server.stability().failingTasks().isEmpty())
            problems.add(
                problem(
                    name,
                    server.stability().failingTasks(),
                    "see the log of %1$s on %2$s, and fix the cause. If it is not obvious, run there: backstay server restart %1$s"
                        .formatted(name, server.host())));
        });
    supervisor(hosts.local()).ifPresent(problems::add);
    for (InspectedHosts.InspectedHost other : hosts.reported())
      supervisor(other)
          .ifPresent(problem ->
              problems.add(problem.withRemedy(problem.remedy().onHost(other.address()))));
    return problems;
  }

  private static List<Problem> notifications(InspectedHosts.InspectedHost host, String where) {
    List<Problem> problems = new ArrayList<>();
    new TreeMap<>(host.info().failingNotifications())
        .forEach((target, failure) ->
            problems.add(
                new Problem(
                    Problem.Kind.NOTIFY_FAILING,
                    Problem.Subject.server(target + where),
                    "could not %s: %s".formatted(failure.task(), failure.reason()),
                    Remedy.manual(
                        "repair the target or correct its settings; then run%s: backstay notify test"
                            .formatted(where)))));
    return problems;
  }

  private static Optional<Problem> supervisor(InspectedHosts.InspectedHost host) {
    HostInspection.LocalProcess process = host.info().process(HostInspection.SUPERVISOR);
    return Optional.of(host.info().failingTasks())
        .filter(failures -> !failures.isEmpty() && process.pid().isPresent())
        .map(failures ->
            problem(
                HostInspection.SUPERVISOR,
                failures,
                "see %s, and fix the cause".formatted(process.log())));
  }

  private static Problem problem(String process, List<TaskFailure> failures, String advice) {
    return new Problem(
        Problem.Kind.TASK_FAILING,
        Problem.Subject.server(process),
        Optional.of(failures.getFirst().since()),
        failures.stream()
            .map(failure ->
                "%s could not %s: %s".formatted(process, failure.task(), failure.reason()))
            .toList(),
        Remedy.manual(advice),
        List.of(),
        List.of());
  }
}
