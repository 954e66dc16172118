package io.backstay.cli.temporal;

import io.backstay.cli.command.ShellCommand;
import io.backstay.client.connection.Failure;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.OperatorFiles;
import io.backstay.worker.TemporalAccess;
import io.backstay.worker.TemporalCheck;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code temporal check} (rule N10). */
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
public final class CheckTemporalCommand extends ShellCommand {
  @Parameters(
      paramLabel = "ADDRESS",
      arity = "0..1",
      description = "HOST:PORT of the Temporal server. Default: the group's current server.")
  private Optional<String> address = Optional.empty();

  @Mixin private TemporalPlaceOptions options = new TemporalPlaceOptions();

  record Checked(String address, String namespace, List<TemporalCheck.Finding> findings) {}

  @Override
  public Integer call() throws Exception {
    Layout layout = shell.layout();
    GroupFile group = shell.group();
    OperatorFiles member = OperatorFiles.ofMember(layout, group);
    GroupFile.TemporalPlace place =
        address.isPresent() ? options.place(address.get(), layout, group) : group.temporal();
    TemporalAccess access =
        address.isPresent()
            ? options.access(place, member)
            : member.temporal(layout, shell.localGroup().connection().located(group));
    Checked checked =
        new Checked(
            place.address(),
            place.namespace(),
            shell.localGroup().checkTemporal(access, place.namespace()));
    shell.output().object(checked, () -> text(checked.findings()));
    boolean isGood = checked.findings().stream().allMatch(TemporalCheck.Finding::isGood);
    return isGood ? 0 : Failure.EXIT_PARTIAL;
  }

  private static String text(List<TemporalCheck.Finding> findings) {
    return findings.stream()
        .map(one ->
            "%s %-17s  %s%s"
                .formatted(
                    one.isGood() ? " " : "!",
                    one.part().name().toLowerCase(Locale.ROOT).replace('_', ' '),
                    one.found(),
                    one.next().map(next -> "%n    next: %s".formatted(next)).orElse("")))
        .collect(Collectors.joining("\n"));
  }
}
