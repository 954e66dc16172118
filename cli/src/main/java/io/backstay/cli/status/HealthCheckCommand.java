package io.backstay.cli.status;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.connection.CommandError;
import io.backstay.client.status.HealthReport;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.model.BackstayException;
import io.backstay.workflow.core.DurationParser;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code check}, for monitoring systems. */
@Command(
    name = "check",
    description = {
      "Health check for a monitoring system such as Nagios. Prints the result on one line,"
          + " followed by one line per problem.",
      "",
      "Exit codes: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN. CRITICAL means that a server does not"
          + " answer or keeps crashing, a disk is full, or the newest restorable point is missing"
          + " or too old. Any other problem that 'backstay status' marks with '!' is a WARNING."
    },
    exitCodeOnInvalidInput = HealthCheckCommand.EXIT_UNKNOWN,
    footer = {
      "  backstay check",
      "  backstay check vol0 vol1 --warning 1h --critical 6h",
    })
public final class HealthCheckCommand extends CliCommand {
  /** Also used if the check itself fails. */
  static final int EXIT_UNKNOWN = 3;

  @Parameters(
      paramLabel = "NAME",
      arity = "0..*",
      description =
          "Check only these volumes, and skip the server checks. Default: the whole" + " group.")
  private List<String> volumes = new ArrayList<>();

  @Option(
      names = {"-w", "--warning"},
      paramLabel = "D",
      description =
          "Report WARNING when the newest restorable point of a volume is older than this:"
              + " 90s, 15m, 2h, 1d. Default: 15m for a volume that is protected continuously, 26h"
              + " for one with full backups.")
  private String warning;

  @Option(
      names = {"-c", "--critical"},
      paramLabel = "D",
      description =
          "Report CRITICAL when the newest restorable point is older than this. Default: 1h"
              + " for a volume that is protected continuously, 50h for one with full backups.")
  private String critical;

  @Override
  public Integer call() throws InterruptedException {
    try {
      HealthReport health = health();
      // When volumes are specified, unrelated servers are not checked.
      boolean isOnlyVolumes = health.findings().isEmpty() && !volumes.isEmpty();
      print(
          health, _ -> isOnlyVolumes ? "OK: protected volumes: " + health.volumes() : text(health));
      return health.level().ordinal();
    } catch (IOException | BackstayException | IllegalArgumentException e) {
      CommandError reason = CommandError.of(e, "backstay check");
      HealthReport.Level unknown = HealthReport.Level.UNKNOWN;
      String problem =
          reason.found().isEmpty() ? reason.message() : reason.message() + ": " + reason.found();
      HealthReport health =
          new HealthReport(
              unknown, 0, List.of(new HealthReport.Finding(unknown, "group", problem)));
      cliContext.output().printObject(health, () -> text(health));
      return EXIT_UNKNOWN;
    }
  }

  private HealthReport health() throws IOException, InterruptedException, BackstayException {
    HealthReport.AgeLimits ages =
        new HealthReport.AgeLimits(
            Optional.ofNullable(warning).map(DurationParser::parse),
            Optional.ofNullable(critical).map(DurationParser::parse));
    LocalGroup here = cliContext.localGroup();
    GroupConfigFile file = here.readGroupFile();
    if (here.isStopped(file)) return stoppedHealth(here);
    return here.client(file).status().health(volumes, ages);
  }

  private static HealthReport stoppedHealth(LocalGroup here) {
    HealthReport.Level critical = HealthReport.Level.CRITICAL;
    return new HealthReport(
        critical,
        0,
        List.of(new HealthReport.Finding(critical, "group", here.stoppedError().message())));
  }

  /** Some monitoring systems show only the first line. */
  static String text(HealthReport health) {
    List<HealthReport.Finding> findings = health.findings();
    if (findings.isEmpty())
      return "OK: all servers are responding, protected volumes: %d".formatted(health.volumes());
    HealthReport.Finding worst = findings.getFirst();
    String more = findings.size() == 1 ? "" : " (and %d more)".formatted(findings.size() - 1);
    return "%s: %s%s".formatted(health.level(), line(worst), more)
        + findings.stream()
            .skip(1)
            .map(finding -> "\n%s: %s".formatted(finding.level(), line(finding)))
            .collect(Collectors.joining());
  }

  private static String line(HealthReport.Finding finding) {
    return "%s: %s".formatted(finding.about(), UnitFormat.localizeTimes(finding.problem()));
  }
}
