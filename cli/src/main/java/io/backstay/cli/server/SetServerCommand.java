package io.backstay.cli.server;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.YesOption;
import io.backstay.client.server.ServerClient;
import io.backstay.client.settings.Settings;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.ServerSettings;
import io.backstay.model.BackstayException;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code server set}. */
@Command(
    name = "set",
    description = {
      "Change the labels or the settings of a server.",
      "",
      "Labels describe the server's location. 'backstay volume add --copies 2 --spread rack' uses them, and 'backstay status' warns when all copies of a volume are in one rack.",
      "",
      "The other settings can be changed only on the server's host, and restart the server. The value 'none' removes an address or a list."
    },
    footer = {
      "  backstay server set a0 --location datacenter=tokyo --location rack=r1",
      "  backstay server set a0 --remove-location rack",
      "  backstay server set s0 --nbd-listen 0.0.0.0:10809"
    })
public final class SetServerCommand extends CliCommand {

  @Parameters(paramLabel = "NAME", description = "Name of the server.")
  private String server;

  @Option(
      names = "--location",
      paramLabel = "LABEL=VALUE",
      description = "Add or change a label, such as rack=r1. Other labels are kept.")
  private Map<String, String> labels = Map.of();

  @Option(names = "--remove-location", paramLabel = "LABEL", description = "Remove a label.")
  private List<String> removed = List.of();

  @Option(
      names = "--nbd-listen",
      paramLabel = "HOST:PORT",
      description = "Accept NBD clients with a certificate at this address.")
  private String nbdListen;

  @Option(
      names = "--restore-roots",
      split = ",",
      paramLabel = "DIR",
      description =
          "Directories in which a restore may create files without an operator's signature, as it does for the console.")
  private List<String> restoreRoots;

  @Option(
      names = "--volume-roots",
      split = ",",
      paramLabel = "DIR",
      description = "Directories in which volumes may be added without an operator's signature.")
  private List<String> volumeRoots;

  @Option(
      names = "--buffers",
      paramLabel = "N",
      description = "Number of 1 MiB buffers for transfers. Default: 24.")
  private Integer buffers;

  @Option(
      names = "--compressors",
      paramLabel = "N",
      description = "Number of compression threads in a proxy. Default: one per core, at most 4.")
  private Integer compressors;

  @Mixin private YesOption yes;

  @Override
  public Integer call() throws Exception {
    var change =
        new ServerSettings(
            nbdListen, directories(restoreRoots), directories(volumeRoots), buffers, compressors);
    boolean changesLabels = !labels.isEmpty() || !removed.isEmpty();
    if (Settings.isEmpty(change) && !changesLabels)
      throw new IllegalArgumentException("nothing to change: specify --location or another option");
    if (Settings.isEmpty(change)) return changeLabels();
    if (changesLabels)
      throw new IllegalArgumentException("labels cannot be changed together with other settings");
    return changeSettings(change);
  }

  private static List<String> directories(List<String> given) {
    return List.of(Settings.NONE).equals(given) ? List.of() : given;
  }

  private int changeSettings(ServerSettings change)
      throws BackstayException, IOException, InterruptedException {
    LocalGroup group = cliContext.localGroup();
    GroupConfigFile file = group.readGroupFile();
    RestartServerCommand.requireLocal(file, server);
    if (!yes.isSet() && !group.isStopped(file))
      RestartServerCommand.confirmRestart(cliContext, file, List.of(server));
    print(
        group.configureServer(server, change, cliContext::printProgress),
        _ -> server + ": " + Settings.describe(change));
    return 0;
  }

  private int changeLabels() throws BackstayException, IOException, InterruptedException {
    for (String label : removed)
      if (labels.containsKey(label))
        throw new IllegalArgumentException(
            "label '%s' cannot be both set and removed".formatted(label));
    ServerRecord.validateLabels(labels);
    print(
        cliContext.client().servers().updateLabels(server, labels, removed),
        SetServerCommand::text);
    return 0;
  }

  private static String text(ServerClient.LabelChange changed) {
    String now =
        changed.labels().isEmpty() ? "no labels" : ServerRecord.formatLabels(changed.labels());
    return "%s: %s%s"
        .formatted(
            changed.server(), now, changed.labels().equals(changed.before()) ? ", as before" : "");
  }
}
