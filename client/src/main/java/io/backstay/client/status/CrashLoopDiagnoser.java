package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.model.ServerRecord;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.CrashSeries;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Turns repeated crashes of a process into a single finding. The finding is the same whether or not
 * the process is currently responding, and replaces any findings that are only symptoms of the
 * crashes.
 */
final class CrashLoopDiagnoser {
  private static final int CRASHES_MIN = 3;

  /** The finding lasts this long after the last crash, or longer if work is still delayed. */
  private static final Duration LASTS = Duration.ofMinutes(15);

  private static final Set<Kind> UNREACHABLE =
      Set.of(
          Kind.CATALOG_UNREACHABLE,
          Kind.NODE_UNREACHABLE,
          Kind.STORAGE_UNREACHABLE,
          Kind.PROXY_UNREACHABLE,
          Kind.ARCHIVE_UNREACHABLE,
          Kind.WORKER_UNREACHABLE,
          Kind.GATEWAY_UNREACHABLE,
          Kind.TEMPORAL_UNREACHABLE);

  private final UnaryOperator<String> logs;
  private final Instant now;
  private final Map<String, CrashSeries> crashes = new TreeMap<>();
  private final Map<String, CrashStatus> stabilities = new TreeMap<>();

  private final Map<String, String> hosts = new TreeMap<>();

  /**
   * @param logs returns the log path for a local process
   * @param here crashes on this host, and those that other hosts have reported
   * @param elsewhere servers on other hosts
   * @param info answers of the servers, by name
   */
  CrashLoopDiagnoser(
      UnaryOperator<String> logs,
      List<CrashSeries> here,
      List<ServerRecord> elsewhere,
      Map<String, Reply> info,
      Instant now) {
    this.logs = logs;
    this.now = now;
    info.forEach((name, reply) -> {
      if (reply instanceof Reply.ServerInfo serverInfo)
        stabilities.put(name, serverInfo.stability());
    });
    for (CrashSeries ownCrashes : here) crashes.put(ownCrashes.server(), ownCrashes);
    for (ServerRecord server : elsewhere) hosts.put(server.name(), server.addressHost());
    for (ServerRecord witness : elsewhere)
      for (CrashSeries ownCrashes : stability(witness.name()).crashes())
        // Trust a server only about crashes on its own host.
        if (witness.addressHost().equals(hosts.get(ownCrashes.server())))
          crashes.put(ownCrashes.server(), ownCrashes);
  }

  private CrashStatus stability(String server) {
    return stabilities.getOrDefault(server, CrashStatus.UNKNOWN);
  }

  Optional<CrashSeries> crashesOf(String server) {
    return Optional.ofNullable(crashes.get(server));
  }

  private Optional<CrashSeries> repeatedCrashes(String server) {
    return crashesOf(server)
        .filter(value -> value.count() >= CRASHES_MIN && value.isLastCrashWithin(LASTS, now));
  }

  /** Startup failures do not count: such a server is simply down until it responds. */
  private boolean isCrashing(String server) {
    return !stability(server).delayed().isEmpty()
        || repeatedCrashes(server)
            .filter(crashes -> crashes.cause() != CrashSeries.Cause.FAILED_START)
            .isPresent();
  }

  List<Problem> refine(List<Problem> ofServers) {
    Set<String> names = new TreeSet<>(crashes.keySet());
    names.addAll(stabilities.keySet());
    List<Problem> all = new ArrayList<>();
    for (String server : names)
      if (isCrashing(server)) all.add(problem(server, Subject.server(server)));
    for (Problem problem : ofServers) {
      Optional<String> unreachable =
          problem.subject().server().filter(_ -> UNREACHABLE.contains(problem.kind()));
      if (unreachable.filter(this::isCrashing).isPresent() && !isHanging(problem)) continue;
      all.add(
          unreachable
              .flatMap(this::repeatedCrashes)
              .map(value -> with(problem, value))
              .orElse(problem));
    }
    return all;
  }

  /** Adds crash findings to a volume's findings, so that checking the volume yields CRITICAL. */
  List<Problem> refine(VolumeRecord record, List<Problem> ofVolume) {
    List<Problem> crashing =
        Stream.of(
                record.storages(),
                record.shipping().map(ShippingSettings::proxies).orElse(List.of()),
                record.allArchives())
            .flatMap(List::stream)
            .filter(this::isCrashing)
            .map(server -> problem(server, Subject.volumeOnServer(record.volume(), server)))
            .toList();
    if (crashing.isEmpty()) return ofVolume;
    List<Problem> all = new ArrayList<>(crashing);
    for (Problem problem : ofVolume) {
      // Resending does not help during crashes, but still report a log or disk that is filling up.
      if (!has(problem, RemedyStep.Kick.class::isInstance)) all.add(problem);
      else if (problem.kind() == Kind.LOG_FILLING || problem.kind() == Kind.PROXY_FILLING)
        all.add(
            with(problem, problem.evidence(), Remedy.manual("fix the cause of the crashes first")));
    }
    return all;
  }

  private static boolean isHanging(Problem problem) {
    return has(problem, RemedyStep.SignalProcess.class::isInstance);
  }

  private static boolean has(Problem problem, Predicate<RemedyStep> step) {
    return problem.remedy().steps().stream().anyMatch(step);
  }

  private static Problem with(Problem problem, CrashSeries crashes) {
    List<String> evidence = new ArrayList<>(problem.evidence());
    evidence.add(describe(crashes));
    return with(problem, evidence, problem.remedy());
  }

  private static Problem with(Problem problem, List<String> evidence, Remedy remedy) {
    return new Problem(
        problem.kind(),
        problem.subject(),
        problem.since(),
        evidence,
        remedy,
        problem.ruledOut(),
        problem.fallbacks());
  }

  private Problem problem(String server, Subject on) {
    List<String> evidence = new ArrayList<>();
    evidence.add(
        crashesOf(server)
            .map(CrashLoopDiagnoser::describe)
            .orElse(
                server + " has crashed repeatedly; the cause was not recorded by a supervisor"));
    for (CrashStatus.DelayedWork work : stability(server).delayed())
      evidence.add(
          "%s made no progress between the last %d crashes, and is postponed until %s"
              .formatted(work.work().description(), work.deaths(), time(work.until())));
    return new Problem(
        Kind.SERVER_CRASHING,
        on,
        crashesOf(server).map(CrashSeries::first),
        evidence,
        Remedy.manual(advice(server)),
        List.of(),
        List.of());
  }

  private static String describe(CrashSeries crashes) {
    String cause =
        switch (crashes.cause()) {
          case OUT_OF_MEMORY -> "out of memory (%s)".formatted(crashes.detail());
          case SIGNAL -> "killed by " + crashes.detail();
          case EXCEPTION -> crashes.detail();
          case FAILED_START -> "failed to start: " + crashes.detail();
        };
    return "%s has crashed %s, most recently at %s: %s"
        .formatted(
            crashes.server(),
            crashes.count() == 1 ? "once" : crashes.count() + " times",
            time(crashes.last()),
            cause);
  }

  private String advice(String server) {
    List<String> sentences = new ArrayList<>(List.of(removingCause(server)));
    for (CrashStatus.DelayedWork delayedWork : stability(server).delayed()) {
      CrashStatus.ResumableWork work = delayedWork.work();
      if (work.kind().equals(CrashStatus.ResumableWork.EXPORT))
        sentences.add(
            "To abandon %s: backstay export close %s %s"
                .formatted(work.description(), work.volume(), work.name()));
      else if (!work.name().isEmpty())
        sentences.add(
            "To abandon %s: backstay run cancel %s".formatted(work.description(), work.name()));
    }
    if (!server.equals(HostInspection.TEMPORAL))
      sentences.add(
          "Once the cause is fixed, restart the server to resume postponed work and clear the finding: %sbackstay server restart %s"
              .formatted(ssh(server), server));
    return String.join(". ", sentences);
  }

  private String removingCause(String server) {
    String log =
        hosts.containsKey(server)
            ? "the log of %s on %s".formatted(server, hosts.get(server))
            : logs.apply(server);
    long heap = stability(server).heapBytesMax();
    return switch (crashesOf(server).map(CrashSeries::cause).orElse(CrashSeries.Cause.EXCEPTION)) {
      case OUT_OF_MEMORY ->
          "%s needs more memory%s: raise the memory limit of its host or systemd slice, or start that host's servers with a larger BACKSTAY_HEAP"
              .formatted(
                  server,
                  heap > 0 ? " than its current %s heap".formatted(Plan.formatBytes(heap)) : "");
      case SIGNAL ->
          "find out what is killing %s: see %s, and check '%sjournalctl -k' for out-of-memory kills"
              .formatted(server, log, ssh(server));
      case EXCEPTION, FAILED_START -> "look for the cause in " + log;
    };
  }

  private String ssh(String server) {
    return hosts.containsKey(server) ? "ssh %s ".formatted(hosts.get(server)) : "";
  }

  private static Instant time(Instant at) {
    return at.truncatedTo(ChronoUnit.SECONDS);
  }
}
