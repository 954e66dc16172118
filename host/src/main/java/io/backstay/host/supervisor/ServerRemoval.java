package io.backstay.host.supervisor;

import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.model.RefusedException;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.function.Consumer;

/**
 * Removes a server from the group (rule R9). The removal is first recorded in the group file, so
 * that {@code up} cannot add the server to the catalog again. Then the catalog accepts or refuses
 * the removal, and the server is stopped. Repeating the command completes an interrupted removal.
 */
record ServerRemoval(Layout layout, Stop stop) {

  List<String> remove(String server, Servers servers, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    GroupFile group = GroupFile.read(layout);
    GroupFile removing = group.removing(server);
    if (group.has(server)) removing.write(layout);
    Reply reply = servers.call(Servers.CATALOG, new Command.RemoveServer(server));
    if (reply instanceof Reply.Refused refused) {
      group.write(layout);
      throw new RefusedException(refused.refusal());
    }
    if (!group.has(server)) return List.of();
    // The supervisor does not restart a server that has no configuration.
    Files.deleteIfExists(layout.config(server));
    List<String> left = stop.inOrder(List.of(server), say);
    removing
        .with(group.servers().stream().filter(one -> !one.name().equals(server)).toList())
        .write(layout);
    return left;
  }
}
