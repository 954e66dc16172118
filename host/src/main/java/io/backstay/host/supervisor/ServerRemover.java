package io.backstay.host.supervisor;

import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.BackstayException;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.function.Consumer;

/**
 * Removes a server from the group. The removal is first recorded in the group file, so that {@code
 * up} cannot add the server to the catalog again. Then the catalog accepts or refuses the removal,
 * and the server is stopped. Repeating the command completes an interrupted removal.
 */
final class ServerRemover {
  private final GroupLayout layout;
  private final ProcessStopper stopper;

  ServerRemover(GroupLayout layout, ProcessStopper stopper) {
    this.layout = layout;
    this.stopper = stopper;
  }

  List<String> remove(String server, ServerRpc servers, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    GroupConfigFile group = GroupConfigFile.read(layout);
    GroupConfigFile removing = group.withServerRemoved(server);
    if (group.hasLocalServer(server)) removing.write(layout);
    Reply reply = servers.call(ServerRpc.CATALOG, new Command.RemoveServer(server));
    if (reply instanceof Reply.Refused refused) {
      group.write(layout);
      throw new BackstayException(refused.error());
    }
    if (!group.hasLocalServer(server)) return List.of();
    // The supervisor does not restart a server that has no configuration.
    Files.deleteIfExists(layout.serverConfigFile(server));
    List<String> left = stopper.stopInOrder(List.of(server), onProgress);
    removing
        .with(group.servers().stream().filter(record -> !record.name().equals(server)).toList())
        .write(layout);
    return left;
  }
}
