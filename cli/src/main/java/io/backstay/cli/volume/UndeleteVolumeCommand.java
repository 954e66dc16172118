package io.backstay.cli.volume;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.RunPrinter;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code volume undelete}. */
@Command(
    name = "undelete",
    description =
        "Recover a deleted volume and all its points. This is possible for 7 days, unless the"
            + " archive's disk fills up first. If a new volume has taken the name, restore the old"
            + " volume's points to a file: 'backstay restore vol0~2026-12-23 --to PATH'.",
    footer = {"  backstay volume list --deleted", "  backstay volume undelete vol0"})
public final class UndeleteVolumeCommand extends CliCommand {
  @Parameters(
      paramLabel = "NAME",
      description =
          "Name of the volume. If several deleted volumes had this name, the newest is"
              + " recovered; to choose an older one, use the name shown in the list.")
  private String volume;

  @Override
  public Integer call() throws Exception {
    return new RunPrinter(cliContext)
        .print(cliContext.client().volumes().undelete(volume), RunPrinter.WaitMode.FOLLOW);
  }
}
