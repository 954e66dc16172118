package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.policy.DurationFormatter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The result of {@code check}, for monitoring systems: whether action is needed.
 *
 * @param findings worst first
 */
public record HealthReport(Level level, int volumes, List<Finding> findings) {
  /** The order and exit codes follow the Nagios plugin convention. */
  public enum Level {
    OK,
    WARNING,
    CRITICAL,
    UNKNOWN
  }

  /**
   * @param about a server or a volume
   */
  public record Finding(Level level, String about, String problem) {}

  /**
   * Age limits for a volume's newest restorable point. If a limit is empty, the default depends on
   * how the volume is protected.
   */
  public record AgeLimits(Optional<Duration> warning, Optional<Duration> critical) {
    public static final AgeLimits DEFAULT = new AgeLimits(Optional.empty(), Optional.empty());

    private static final Duration MINUTES = Duration.ofMinutes(15);
    private static final Duration HOUR = Duration.ofHours(1);

    /** Assumes daily backups: an older point means that a backup was missed. */
    private static final Duration DAY = Duration.ofHours(26);

    private static final Duration TWO_DAYS = Duration.ofHours(50);

    private Duration warning(StatusReport.ProtectionLevel protection) {
      boolean fast = protection.isLogBased();
      return warning.orElse(fast ? MINUTES : DAY);
    }

    private Duration critical(StatusReport.ProtectionLevel protection) {
      boolean fast = protection.isLogBased();
      return critical.orElse(fast ? HOUR : TWO_DAYS);
    }
  }

  /**
   * @param names volumes to check; empty for the whole group with its servers
   */
  public static HealthReport of(StatusReport report, Collection<String> names, AgeLimits ages) {
    List<Finding> findings = new ArrayList<>();
    List<StatusReport.Volume> volumes =
        report.volumes().stream()
            .filter(volume -> names.isEmpty() || names.contains(volume.name()))
            .toList();
    List<Problem> problems =
        names.isEmpty()
            ? report.problems()
            : volumes.stream().flatMap(volume -> problems(volume, report)).toList();
    for (Problem problem : problems)
      findings.add(new Finding(level(problem), problem.subjectName(), problem.summary()));
    for (StatusReport.Volume volume : volumes) findings.addAll(pointAgeFindings(volume, ages));
    findings.sort(Comparator.comparing(finding -> -severityRank(finding.level())));
    Level worst = findings.isEmpty() ? Level.OK : findings.getFirst().level();
    return new HealthReport(worst, volumes.size(), List.copyOf(findings));
  }

  /** A full disk on any of the volume's servers counts as a problem, even if nothing is blocked. */
  private static Stream<Problem> problems(StatusReport.Volume volume, StatusReport report) {
    List<String> full =
        ServerDiskUsage.of(volume, report).stream()
            .filter(ServerDiskUsage::isFull)
            .map(ServerDiskUsage::server)
            .toList();
    boolean isReported =
        volume.problems().stream().anyMatch(problem -> problem.kind() == Problem.Kind.DISK_FULL);
    return Stream.concat(
        volume.problems().stream(),
        report.serverProblems().stream()
            .filter(problem ->
                !isReported
                    && problem.kind() == Problem.Kind.DISK_FULL
                    && full.contains(problem.subjectName())));
  }

  /** The volumes that {@code check} would not report as OK with its default limits, worst first. */
  public static List<StatusReport.Volume> unhealthyVolumes(List<StatusReport.Volume> volumes) {
    return volumes.stream()
        .filter(volume -> urgency(volume) > 0)
        .sorted(Comparator.comparing(volume -> -urgency(volume)))
        .toList();
  }

  private static int urgency(StatusReport.Volume volume) {
    return severityRank(level(volume));
  }

  /** The volume's level with the default limits. */
  static Level level(StatusReport.Volume volume) {
    return worst(
        Stream.concat(
            volume.problems().stream().map(HealthReport::level),
            pointAgeFindings(volume, AgeLimits.DEFAULT).stream().map(Finding::level)));
  }

  static Level level(Problem problem) {
    return problem.kind().isCritical() ? Level.CRITICAL : Level.WARNING;
  }

  static Level worst(Stream<Level> levels) {
    return levels.max(Comparator.comparing(HealthReport::severityRank)).orElse(Level.OK);
  }

  /** A known problem is worse than an unknown state. */
  static int severityRank(Level level) {
    return switch (level) {
      case OK -> 0;
      case WARNING -> 1;
      case UNKNOWN -> 2;
      case CRITICAL -> 3;
    };
  }

  /** The findings that have no {@link Problem}: a missing, old or unknown restore point. */
  static List<Finding> pointAgeFindings(StatusReport.Volume volume, AgeLimits ages) {
    if (!volume.needsNewPoints()) return List.of();
    List<Finding> findings = new ArrayList<>();
    checkAge(volume, ages).ifPresent(findings::add);
    if (volume.protection() == StatusReport.ProtectionLevel.NONE)
      findings.add(
          new Finding(Level.CRITICAL, volume.name(), "the volume has no restorable point"));
    if (volume.protection() == StatusReport.ProtectionLevel.UNKNOWN && volume.problems().isEmpty())
      findings.add(
          new Finding(
              Level.UNKNOWN,
              volume.name(),
              "cannot tell whether the volume can be restored, because a server does not answer"));
    return findings;
  }

  private static Optional<Finding> checkAge(StatusReport.Volume volume, AgeLimits ages) {
    if (volume.ageSeconds().isEmpty()) return Optional.empty();
    Duration age = Duration.ofSeconds(volume.ageSeconds().get());
    Duration critical = ages.critical(volume.protection());
    Duration warning = ages.warning(volume.protection());
    boolean isCritical = age.compareTo(critical) > 0;
    if (!isCritical && age.compareTo(warning) <= 0) return Optional.empty();
    return Optional.of(
        new Finding(
            isCritical ? Level.CRITICAL : Level.WARNING,
            volume.name(),
            "the newest restorable point is %s old; the limit is %s"
                .formatted(
                    DurationFormatter.format(age),
                    DurationFormatter.format(isCritical ? critical : warning))));
  }
}
