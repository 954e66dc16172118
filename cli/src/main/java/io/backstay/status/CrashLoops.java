package io.backstay.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.Step;
import io.backstay.group.Layout;
import io.backstay.group.Member;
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
import java.util.stream.Stream;

/**
 * Turns the repeated crashes of a process into one finding, which stays the same whether the
 * process happens to answer or not, and replaces the findings that are only its symptoms (rule G6).
 */
final class CrashLoops {
  private static final int CRASHES_MIN = 3;

  /** The finding lasts this long after the last crash, and as long as work is delayed. */
  private static final Duration LASTS = Duration.ofMinutes(15);

  private static final Set<Kind> AWAY =
      Set.of(
          Kind.CATALOG_AWAY,
          Kind.STORAGE_AWAY,
          Kind.PROXY_AWAY,
          Kind.ARCHIVE_AWAY,
          Kind.WORKER_AWAY,
          Kind.TEMPORAL_AWAY);

  private final Layout layout;
  private final Instant now;
  private final Map<String, Crashes> crashes = new TreeMap<>();
  private final Map<String, Stability> answers = new TreeMap<>();

  /** The hosts of the processes that do not run on this one. */
  private final Map<String, String> hosts = new TreeMap<>();

  /**
   * @param here crashes on this host
   * @param elsewhere servers on other hosts
   * @param facts answers of the servers, by name
   */
  CrashLoops(
      Layout layout,
      List<Crashes> here,
      List<ServerRecord> elsewhere,
      Map<String, Reply> facts,
      Instant now) {
    this.layout = layout;
    this.now = now;
    facts.forEach((name, reply) -> {
      if (reply instanceof Reply.ServerFacts its) answers.put(name, its.stability());
    });
    for (Crashes its : here) crashes.put(its.server(), its);
    for (ServerRecord server : elsewhere) hosts.put(server.name(), server.host());
    for (ServerRecord witness : elsewhere)
      for (Crashes its : stability(witness.name()).crashes())
        // A server speaks only for its own host.
        if (witness.host().equals(hosts.get(its.server()))) crashes.put(its.server(), its);
  }

  private Stability stability(String server) {
    return answers.getOrDefault(server, Stability.UNKNOWN);
  }

  Optional<Crashes> of(String server) {
    return Optional.ofNullable(crashes.get(server));
  }

  private Optional<Crashes> repeated(String server) {
    return of(server).filter(its -> its.count() >= CRASHES_MIN && its.isLastWithin(LASTS, now));
  }

  /** A server that cannot start is simply down, and is fine as soon as it answers. */
  private boolean isCrashing(String server) {
    return !stability(server).delayed().isEmpty()
        || repeated(server).filter(its -> its.cause() != Crashes.Cause.FAILED_START).isPresent();
  }

  /** Adds the findings to those of the servers. */
  List<Problem> explain(List<Problem> ofServers) {
    Set<String> names = new TreeSet<>(crashes.keySet());
    names.addAll(answers.keySet());
    List<Problem> all = new ArrayList<>();
    for (String server : names)
      if (isCrashing(server)) all.add(problem(server, Subject.server(server)));
    for (Problem problem : ofServers) {
      Optional<String> away = problem.on().server().filter(_ -> AWAY.contains(problem.kind()));
      if (away.filter(this::isCrashing).isPresent() && !hangs(problem)) continue;
      all.add(away.flatMap(this::repeated).map(its -> with(problem, its)).orElse(problem));
    }
    return all;
  }

  /** The same for a volume, so that a check of this volume alone is CRITICAL too. */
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
      // Sending again does not help, but a log or a disk that fills up is news of its own.
      if (!has(problem, Step.Kick.class::isInstance)) all.add(problem);
      else if (problem.kind() == Kind.LOG_FILLING || problem.kind() == Kind.PROXY_FILLING)
        all.add(with(problem, problem.evidence(), Remedy.byHand("stop the crashes first")));
    }
    return all;
  }

  private static boolean hangs(Problem problem) {
    return has(problem, Step.Signal.class::isInstance);
  }

  private static boolean has(Problem problem, Predicate<Step> step) {
    return problem.remedy().steps().stream().anyMatch(step);
  }

  private static Problem with(Problem problem, Crashes its) {
    List<String> evidence = new ArrayList<>(problem.evidence());
    evidence.add(words(its));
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
            .orElse(server + " has crashed repeatedly; no supervisor has recorded the cause"));
    for (Stability.Delayed one : stability(server).delayed())
      evidence.add(
          "%s made no progress during the last %d crashes, and is delayed until %s"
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

  private static String words(Crashes its) {
    String cause =
        switch (its.cause()) {
          case OUT_OF_MEMORY -> "out of memory (%s)".formatted(its.detail());
          case SIGNAL -> "killed by " + its.detail();
          case EXCEPTION -> its.detail();
          case FAILED_START -> "it could not start: " + its.detail();
        };
    return "%s has crashed %s, last at %s: %s"
        .formatted(
            its.server(),
            its.count() == 1 ? "once" : its.count() + " times",
            time(its.last()),
            cause);
  }

  private String advice(String server) {
    List<String> sentences = new ArrayList<>(List.of(removingCause(server)));
    for (Stability.Delayed one : stability(server).delayed()) {
      Stability.Resumed work = one.work();
      if (work.kind().equals(Stability.Resumed.EXPORT))
        sentences.add(
            "To give up %s: backstay export %s --close %s"
                .formatted(work.words(), work.volume(), work.name()));
      else if (!work.name().isEmpty())
        sentences.add("To give up %s: backstay run cancel %s".formatted(work.words(), work.name()));
    }
    if (!server.equals(Member.TEMPORAL))
      sentences.add(
          "Once the cause is removed, this resumes delayed work and ends the finding: %sbackstay server restart %s"
              .formatted(ssh(server), server));
    return String.join(". ", sentences);
  }

  private String removingCause(String server) {
    String log =
        hosts.containsKey(server)
            ? "the log of %s on %s".formatted(server, hosts.get(server))
            : (server.equals(Member.TEMPORAL) ? layout.printed(server) : layout.log(server))
                .toString();
    long heap = stability(server).heapBytesMax();
    return switch (of(server).map(Crashes::cause).orElse(Crashes.Cause.EXCEPTION)) {
      case OUT_OF_MEMORY ->
          "give %s more memory%s: raise the memory limit of its host or slice, or start the servers of its host with a larger BACKSTAY_HEAP"
              .formatted(
                  server, heap > 0 ? " than its heap of %s".formatted(Plan.bytes(heap)) : "");
      case SIGNAL ->
          "find out what kills %s: see %s, and '%sjournalctl -k' for a lack of memory"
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
