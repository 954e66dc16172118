package io.backstay.cli.volume;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.command.YesOption;
import io.backstay.client.connection.CommandError;
import io.backstay.client.volume.ServedVolumeClient;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code volume stop | start | reset | accept-loss}: control how a logged volume is served. */
abstract sealed class ServingCommands extends SingleVolumeCommand {
  @Option(
      names = "--server",
      paramLabel = "SERVER",
      description =
          "The storage server to act on, such as a standby. Default: the volume's target server.")
  private String storage;

  static void addTo(CommandLine line, CliContext cliContext) {
    for (ServingCommands command :
        List.of(new Stop(), new Start(), new ResetLog(), new AcceptLoss()))
      line.addSubcommand(command.bindContext(cliContext));
  }

  /** Makes the change. Asks for confirmation first if anything would be lost. */
  abstract ServedVolumeClient.ServingState change(ServedVolumeClient serving)
      throws BackstayException, IOException, InterruptedException;

  @Override
  public Integer call() throws Exception {
    ServedVolumeClient.ServingState served =
        change(cliContext.client().volumes().servedVolumeClient(volume, storage));
    return print(served, ServingCommands::text).error().isPresent() ? CommandError.EXIT_FAILED : 0;
  }

  private static String text(ServedVolumeClient.ServingState served) {
    return "%s: %s%s"
        .formatted(
            served.volume(),
            served.nbdUri().map(uri -> "served at " + uri).orElse("not served"),
            served.error().map(error -> ", error: " + error).orElse(""));
  }

  @Command(
      name = "stop",
      description =
          "Stop serving a logged volume. If clients are connected, asks for confirmation,"
              + " because they will lose access to the disk.",
      footer = "  backstay volume stop vol0")
  static final class Stop extends ServingCommands {
    @Option(
        names = "--yes",
        description =
            "Do not ask for confirmation, even if clients will" + " lose access to the disk.")
    private boolean yes;

    @Override
    ServedVolumeClient.ServingState change(ServedVolumeClient serving)
        throws BackstayException, IOException, InterruptedException {
      if (!yes)
        new ConfirmationPrompt(cliContext)
            .confirmClientDisconnect(serving.previewStopImpact(), "stop " + volume);
      return serving.stopServing();
    }
  }

  @Command(
      name = "start",
      description = "Resume serving a stopped logged volume.",
      footer = "  backstay volume start vol0")
  static final class Start extends ServingCommands {

    @Override
    ServedVolumeClient.ServingState change(ServedVolumeClient serving)
        throws BackstayException, IOException, InterruptedException {
      return serving.startServing();
    }
  }

  @Command(
      name = "reset",
      description =
          "Discard a volume's log and start a new log. Logged changes that have not reached"
              + " the archive are discarded. A hash backup starts within 2 minutes. The data in the"
              + " volume does not change. Asks you to type the volume's name.",
      footer = "  backstay volume reset vol0")
  static final class ResetLog extends ServingCommands {
    @Mixin private YesOption yes;

    @Override
    ServedVolumeClient.ServingState change(ServedVolumeClient serving)
        throws BackstayException, IOException, InterruptedException {
      if (!yes.isSet())
        new ConfirmationPrompt(cliContext)
            .confirmDestruction(
                volume,
                "the log entries of %s that have not reached any archive".formatted(volume));
      return serving.resetLog();
    }
  }

  @Command(
      name = "accept-loss",
      description =
          "Serve a logged volume even though its newest writes are lost, or keep its data"
              + " even though it is older than the backups. Use this only if 'backstay status'"
              + " tells you to. Asks you to type the volume's name.",
      footer = "  backstay volume accept-loss vol0")
  static final class AcceptLoss extends ServingCommands {
    @Mixin private YesOption yes;

    @Override
    ServedVolumeClient.ServingState change(ServedVolumeClient serving)
        throws BackstayException, IOException, InterruptedException {
      if (!yes.isSet())
        new ConfirmationPrompt(cliContext)
            .confirmDestruction(
                volume,
                "the newest writes to %s, even if they could still be recovered".formatted(volume));
      return serving.acceptLossAndResume();
    }
  }
}
