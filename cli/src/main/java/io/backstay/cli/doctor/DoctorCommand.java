package io.backstay.cli.doctor;

import io.backstay.archive.guestfs.GuestFileSystemProvider;
import io.backstay.cli.command.CliCommand;
import io.backstay.client.connection.CommandError;
import io.backstay.client.status.DoctorReport;
import io.backstay.device.ProgramRunner;
import io.backstay.model.Role;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code doctor}: reports what is wrong and which command fixes it; changes nothing. */
@Command(
    name = "doctor",
    description = {
      "Diagnose problems and show the commands that fix them. Changes nothing. Also works"
          + " while the catalog, Temporal or other servers are down. An unreachable server is never"
          + " assumed to be lost.",
      "",
      "Exit codes: 0 no problems, 10 problems found. Fix the problems in the order shown, and"
          + " run this command again after each fix."
    },
    footer = {"  backstay doctor", "  backstay doctor vol0"})
public final class DoctorCommand extends CliCommand {
  @Parameters(
      paramLabel = "NAME",
      arity = "0..1",
      description = "Check only this volume and the servers. Default: the whole group.")
  private Optional<String> volume = Optional.empty();

  @Override
  public Integer call() throws Exception {
    DoctorReport shown =
        cliContext.localGroup().diagnose(volume).toReport(cliContext.directoryOption());
    cliContext.output().printObject(shown, () -> DiagnosisFormatter.format(shown));
    // Only a note: backups and whole restores work without these programs.
    if (shown.findings().isEmpty()
        && cliContext.requireRunningGroup().servers().stream()
            .anyMatch(server -> server.role() == Role.ARCHIVE))
      GuestFileSystemProvider.unavailableReason(new ProgramRunner(cliContext.searchPath()))
          .ifPresent(cliContext::printProgress);
    return shown.findings().isEmpty() ? 0 : CommandError.EXIT_FINDINGS;
  }
}
