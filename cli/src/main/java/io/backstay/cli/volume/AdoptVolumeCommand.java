package io.backstay.cli.volume;

import io.backstay.cli.command.SingleVolumeCommand;
import picocli.CommandLine.Command;

/** {@code volume adopt}. */
@Command(
    name = "adopt",
    description =
        "Add a volume that still exists on the servers but is missing from the catalog, for"
            + " example after the catalog was rolled back to an older copy. 'backstay doctor' finds"
            + " such volumes. Nothing changes on the servers.",
    footer = "  backstay volume adopt vol0")
final class AdoptVolumeCommand extends SingleVolumeCommand {

  @Override
  public Integer call() throws Exception {
    print(
        cliContext.client().volumes().adoptIntoCatalog(volume),
        adopted ->
            "%s: adopted on %s, backed up to %s; to check for remaining problems: backstay doctor %1$s"
                .formatted(volume, adopted.storage(), String.join(", ", adopted.archives())));
    return 0;
  }
}
