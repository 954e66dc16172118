package io.backstay.cli.server;

import io.backstay.cli.command.CliCommand;
import io.backstay.client.server.ServerClient;
import io.backstay.model.ServerRecord;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code server set}. */
@Command(
    name = "set",
    description =
        "Change the labels of a server without restarting it. Labels describe the server's"
            + " location. 'backstay volume add --copies 2 --spread rack' uses them, and 'backstay"
            + " status' warns when all copies of a volume are in one rack.",
    footer = {
      "  backstay server set a0 --location datacenter=tokyo --location rack=r1",
      "  backstay server set a0 --remove-location rack"
    })
public final class SetServerLabelsCommand extends CliCommand {

  @Parameters(paramLabel = "NAME", description = "Name of the server.")
  private String server;

  @Option(
      names = "--location",
      paramLabel = "LABEL=VALUE",
      description = "Add or change a label, such as rack=r1. Other labels are kept.")
  private Map<String, String> labels = Map.of();

  @Option(names = "--remove-location", paramLabel = "LABEL", description = "Remove a label.")
  private List<String> removed = List.of();

  @Override
  public Integer call() throws Exception {
    if (labels.isEmpty() && removed.isEmpty())
      throw new IllegalArgumentException(
          "nothing to change: specify --location or --remove-location");
    for (String label : removed)
      if (labels.containsKey(label))
        throw new IllegalArgumentException(
            "label '%s' cannot be both set and removed".formatted(label));
    ServerRecord.validateLabels(labels);
    print(
        cliContext.client().servers().updateLabels(server, labels, removed),
        SetServerLabelsCommand::text);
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
