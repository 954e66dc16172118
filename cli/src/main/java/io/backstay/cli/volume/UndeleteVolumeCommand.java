package io.backstay.cli.volume;

import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.GroupClient;
import io.backstay.wire.Recoverable;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code undelete}. */
@Command(
    name = "undelete",
    description =
        "Recover a volume and all its points after 'volume clear', or a single point after"
            + " 'point delete'. This is possible for 7 days, unless the archive's disk fills up"
            + " first. Without a name, list what can be recovered and until when. If a new volume"
            + " has taken the name, restore the old volume's points to a file: 'backstay restore"
            + " vol0~2026-12-23 --to PATH'.",
    footer = {
      "  backstay undelete",
      "  backstay undelete vol0",
      "  backstay undelete vol0 --gid 3"
    })
public final class UndeleteVolumeCommand extends ShellCommand {
  @Parameters(
      arity = "0..1",
      paramLabel = "NAME",
      description =
          "Name of the volume. If several cleared volumes had this name, the newest is"
              + " recovered; to choose an older one, use the name shown in the list.")
  private String volume;

  @Option(names = "--gid", paramLabel = "G", description = "Recover only this point.")
  private Long gid;

  @Override
  public Integer call() throws Exception {
    if (gid != null && volume == null)
      throw new IllegalArgumentException("--gid requires a volume name");
    GroupClient client = shell.client();
    if (volume == null) {
      List<Recoverable> deleted = client.status().withVolumes().deleted();
      shell.output().list(deleted, () -> table(deleted));
      return 0;
    }
    if (gid == null)
      return new RunPrinter(shell).print(client.volumes().undelete(volume), RunPrinter.Stay.FOLLOW);
    print(
        client.points().undelete(volume, gid),
        back -> "%s: point %d was recovered on %s".formatted(volume, gid, back.archive()));
    return 0;
  }

  static String table(List<Recoverable> deleted) {
    if (deleted.isEmpty()) return "nothing was deleted in the last 7 days";
    Table table =
        new Table("volume", "point", "archive", "deleted", "until", "name now", "time", "stored");
    for (Recoverable one : deleted)
      table.row(
          one.volume(),
          one.gid().map(Object::toString).orElse("all"),
          one.archive(),
          Quantity.time(one.deleted()),
          Quantity.time(one.until()),
          one.gid().isPresent() ? null : one.copy(),
          one.newestPoint().map(Quantity::time).orElse(null),
          one.storedBytes().map(Quantity::bytes).orElse(null));
    return table.toString();
  }
}
