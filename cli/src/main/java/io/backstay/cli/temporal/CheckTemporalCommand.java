package io.backstay.cli.temporal;

import io.backstay.cli.command.CliCommand;
import io.backstay.client.connection.CommandError;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.worker.TemporalClientConfig;
import io.backstay.worker.TemporalValidator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code temporal check}. */
@Command(
    name = "check",
    description =
        "Check whether a Temporal server meets this group's requirements: connection,"
            + " certificates, version, namespace, retention, search attributes, permissions. Prints"
            + " what to fix. Changes nothing. Exit code 3: something is missing.",
    footer = {
      "  backstay temporal check",
      "  backstay temporal check temporal.example.com:7233 --ca temporal-ca.crt",
    })
public final class CheckTemporalCommand extends CliCommand {
  @Parameters(
      paramLabel = "ADDRESS",
      arity = "0..1",
      description = "HOST:PORT of the Temporal server. Default: the group's current server.")
  private Optional<String> address = Optional.empty();

  @Mixin private TemporalClusterOptions options = new TemporalClusterOptions();

  record Result(String address, String namespace, List<TemporalValidator.Finding> findings) {}

  @Override
  public Integer call() throws Exception {
    GroupLayout layout = cliContext.layout();
    GroupConfigFile group = cliContext.requireRunningGroup();
    OperatorCredentials member = OperatorCredentials.forTemporalClient(layout, group);
    GroupConfigFile.TemporalEndpoint place =
        address.isPresent() ? options.endpoint(address.get(), layout, group) : group.temporal();
    TemporalClientConfig access =
        address.isPresent()
            ? options.clientConfig(place, member)
            : member.temporalClientConfig(
                layout, cliContext.localGroup().connection().configWithCurrentTemporal(group));
    Result result =
        new Result(
            place.address(),
            place.namespace(),
            cliContext.localGroup().checkTemporalRequirements(access, place.namespace()));
    cliContext.output().printObject(result, () -> text(result.findings()));
    boolean isGood = result.findings().stream().allMatch(TemporalValidator.Finding::isOk);
    return isGood ? 0 : CommandError.EXIT_PARTIAL;
  }

  private static String text(List<TemporalValidator.Finding> findings) {
    return findings.stream()
        .map(finding ->
            "%s %-17s  %s%s"
                .formatted(
                    finding.isOk() ? " " : "!",
                    finding.part().name().toLowerCase(Locale.ROOT).replace('_', ' '),
                    finding.found(),
                    finding.next().map(next -> "%n    next: %s".formatted(next)).orElse("")))
        .collect(Collectors.joining("\n"));
  }
}
