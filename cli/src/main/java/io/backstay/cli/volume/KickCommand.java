package io.backstay.cli.volume;

import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.terminal.PartialResultWarning;
import io.backstay.client.volume.VolumeClient;
import picocli.CommandLine.Command;

/** {@code kick}: makes the storage and the proxies of a volume retry failed transfers now. */
@Command(
    name = "kick",
    description =
        "Retry all failed transfers of a volume now. The storage server and the proxies also"
            + " retry automatically after a delay.",
    footer = "  backstay kick vol0")
public final class KickCommand extends SingleVolumeCommand {

  @Override
  public Integer call() throws Exception {
    VolumeClient.KickResult kicked = cliContext.client().volumes().kick(volume);
    print(kicked, _ -> "%s: kicked %s".formatted(volume, String.join(", ", kicked.servers())));
    return PartialResultWarning.reportFailedServers(
        cliContext.output(), kicked.notDone(), "retry the failed transfers of " + volume);
  }
}
