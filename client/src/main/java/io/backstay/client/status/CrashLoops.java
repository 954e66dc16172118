package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.Step;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.Shipping;
import io.backstay.policy.Plan;
import io.backstay.wire.Crashes;
import io.backstay.wire.Reply;
import io.backstay.wire.Stability;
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
 * Turns repeated crashes of a process into a single finding (rule G6). The finding is the same
 * whether or not the process is currently responding, and replaces any findings that are only
 * symptoms of the crashes.
 */
final class CrashLoops {
  private static final int CRASHES_MIN = 3;

  /** The finding lasts this long after the last crash, or longer if work is still delayed. */
  private static final Duration LASTS = Duration.ofMinutes(15);

  private static final Set<Kind> AWAY =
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
  private final Map<String, Crashes> crashes = new TreeMap<>();
  private final Map<String, Stability> answers = new TreeMap<>();

  private final Map<String, String> hosts = new TreeMap<>();

  /**
   * @param logs returns the log path for a local process
   * @param here crashes on this host, and those that other hosts have reported
   * @param elsewhere servers on other hosts
   * @param facts answers of the servers, by name
   */
  CrashLoops(
      UnaryOperator<String> logs,
      List<Crashes> here,
      List<ServerRecord> elsewhere,
      Map<String, Reply> facts,
      Instant now) {
    this.logs = logs;
    this.now = now;
    facts.forEach((name, reply) -> {
      if (reply instanceof Reply.ServerFacts serverFacts)
        answers.put(name, serverFacts.stability());
    });
    for (Crashes ownCrashes : here) crashes.put(ownCrashes.server(), ownCrashes);
    for (ServerRecord server : elsewhere) hosts.put(server.name(), server.host());
    for (ServerRecord witness : elsewhere)
      for (Crashes ownCrashes : stability(witness.name()).crashes())
        // Trust a server only about crashes on its own host.
        if (witness.host().equals(hosts.get(ownCrashes.server())))
          crashes.put(ownCrashes.server(), ownCrashes);
  }

  private Stability stability(String server) {
    return answers.getOrDefault(server, Stability.UNKNOWN);
  }

  Optional<Crashes> of(String server) {
    return Optional.ofNullable(crashes.get(server));
  }

  private Optional<Crashes> repeated(String server) {
    return of(server)
        .filter(value -> value.count() >= CRASHES_MIN && value.isLastWithin(LASTS, now));
  }

  /** Startup failures do not count: such a server is simply down until it responds. */
  private boolean isCrashing(String server) {
    return !stability(server).delayed().isEmpty()
        || repeated(server)
            .filter(crashes -> crashes.cause() != Crashes.Cause.FAILED_START)
            .isPresent();
  }

  List<Problem> explain(List<Problem> ofServers) {
    Set<String> names = new TreeSet<>(crashes.keySet());
    names.addAll(answers.keySet());
    List<Problem> all = new ArrayList<>();
    for (String server : names)
      if (isCrashing(server)) all.add(problem(server, Subject.server(server)));
    for (Problem problem : ofServers) {
      Optional<String> unreachable =
          problem.on().server().filter(_ -> AWAY.contains(problem.kind()));
      if (unreachable.filter(this::isCrashing).isPresent() && !hangs(problem)) continue;
      all.add(
          unreachable.flatMap(this::repeated).map(value -> with(problem, value)).orElse(problem));
    }
    return all;
  }

  /** Adds crash findings to a volume's findings, so that checking the volume yields CRITICAL. */
  List<Problem> explain(ProtectionRecord record, List<Problem> ofVolume) {
    List<Problem> crashing =
        Stream.of(
                record.storages(),
                record.shipping().map(Shipping::proxies).orElse(List.of()),
                record.copies())
            .flatMap(List::stream)
            .filter(this::isCrashing)
            .map(server -> problem(server, Subject.volumeAt(record.volume(), server)))
            .toList();
    if (crashing.isEmpty()) return ofVolume;
    List<Problem> all = new ArrayList<>(crashing);
    for (Problem problem : ofVolume) {
      // Resending does not help during crashes, but still report a log or disk that is filling up.
      if (!has(problem, Step.Kick.class::isInstance)) all.add(problem);
      else if (problem.kind() == Kind.LOG_FILLING || problem.kind() == Kind.PROXY_FILLING)
        all.add(
            with(problem, problem.evidence(), Remedy.byHand("fix the cause of the crashes first")));
    }
    return all;
  }

  private static boolean hangs(Problem problem) {
    return has(problem, Step.Signal.class::isInstance);
  }

  private static boolean has(Problem problem, Predicate<Step> step) {
    return problem.remedy().steps().stream().anyMatch(step);
  }

  private static Problem with(Problem problem, Crashes crashes) {
    List<String> evidence = new ArrayList<>(problem.evidence());
    evidence.add(words(crashes));
    return with(problem, evidence, problem.remedy());
  }

  private static Problem with(Problem problem, List<String> evidence, Remedy remedy) {
    return new Problem(
        problem.kind(),
        problem.on(),
        problem.since(),
        evidence,
        remedy,
        problem.better(),
        problem.otherwise());
  }

  private Problem problem(String server, Subject on) {
    List<String> evidence = new ArrayList<>();
    evidence.add(
        of(server)
            .map(CrashLoops::words)
            .orElse(
                server + " has crashed repeatedly; the cause was not recorded by a supervisor"));
    for (Stability.Delayed one : stability(server).delayed())
      evidence.add(
          "%s made no progress between the last %d crashes, and is postponed until %s"
              .formatted(one.work().words(), one.deaths(), time(one.until())));
    return new Problem(
        Kind.SERVER_CRASHING,
        on,
        of(server).map(Crashes::first),
        evidence,
        Remedy.byHand(advice(server)),
        List.of(),
        List.of());
  }

  private static String words(Crashes crashes) {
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
    for (Stability.Delayed one : stability(server).delayed()) {
      Stability.Resumed work = one.work();
      if (work.kind().equals(Stability.Resumed.EXPORT))
        sentences.add(
            "To abandon %s: backstay export close %s %s"
                .formatted(work.words(), work.volume(), work.name()));
      else if (!work.name().isEmpty())
        sentences.add("To abandon %s: backstay run cancel %s".formatted(work.words(), work.name()));
    }
    if (!server.equals(HostFacts.TEMPORAL))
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
    return switch (of(server).map(Crashes::cause).orElse(Crashes.Cause.EXCEPTION)) {
      case OUT_OF_MEMORY ->
          "%s needs more memory%s: raise the memory limit of its host or systemd slice, or start that host's servers with a larger BACKSTAY_HEAP"
              .formatted(
                  server, heap > 0 ? " than its current %s heap".formatted(Plan.bytes(heap)) : "");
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
