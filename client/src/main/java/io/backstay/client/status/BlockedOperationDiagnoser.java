package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.AttemptFailure;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Turns blocked operations into findings. An archive may have some free space but too little for
 * the next backup; only the blocked operation reveals this. Each such archive produces one
 * group-level finding, no matter how many volumes are waiting. Each waiting volume also gets its
 * own finding, for {@code check VOLUME}.
 *
 * @param blocked operation reports that have an obstacle
 */
record BlockedOperationDiagnoser(List<OperationReport> blocked, List<StatusReport.Server> servers) {
  /** Adds findings for full archives, replacing less severe findings about the same disks. */
  List<Problem> refine(List<Problem> ofServers) {
    List<Problem> all = new ArrayList<>(ofServers);
    Map<String, List<OperationReport>> byArchive = new TreeMap<>();
    for (OperationReport report : blocked)
      if (isReceiverFull(report))
        byArchive.computeIfAbsent(obstacle(report).server(), _ -> new ArrayList<>()).add(report);
    byArchive.forEach((archive, waiting) -> {
      Subject on = Subject.server(archive);
      all.removeIf(problem ->
          problem.subject().equals(on)
              && (problem.kind() == Kind.DISK_FILLING || problem.kind() == Kind.DISK_FULL));
      all.add(problem(Kind.DISK_FULL, on, waiting));
    });
    return all;
  }

  List<Problem> refine(String volume, List<Problem> ofVolume) {
    List<Problem> all = new ArrayList<>();
    for (OperationReport report : blocked)
      if (report.volume().equals(volume))
        all.add(
            problem(
                isReceiverFull(report) ? Kind.DISK_FULL : Kind.RUN_BLOCKED,
                Subject.volumeOnServer(volume, obstacle(report).server()),
                List.of(report)));
    boolean isBlocked = !all.isEmpty();
    for (Problem problem : ofVolume)
      if (!isBlocked || problem.kind() != Kind.SCHEDULE_LATE) all.add(problem);
    return all;
  }

  private static AttemptFailure obstacle(OperationReport report) {
    return report.obstacle().orElseThrow();
  }

  private static boolean isReceiverFull(OperationReport report) {
    return obstacle(report).error().code() == ErrorCode.NO_SPACE
        && !obstacle(report).server().equals(report.server());
  }

  private Problem problem(Kind kind, Subject on, List<OperationReport> waiting) {
    AttemptFailure attemptFailure = obstacle(waiting.getFirst());
    String host =
        servers.stream()
            .filter(server -> server.name().equals(attemptFailure.server()))
            .map(server -> " on " + server.host())
            .findFirst()
            .orElse("");
    List<String> runs =
        waiting.stream()
            .map(report -> "%s of %s".formatted(report.kind().externalName(), report.volume()))
            .toList();
    return new Problem(
        kind,
        on,
        "%s cannot continue: %s%s reports: %s"
            .formatted(
                Names.formatFirstFew(runs),
                attemptFailure.server(),
                host,
                attemptFailure.error().message()),
        Remedy.manual(attemptFailure.error().next()));
  }
}
