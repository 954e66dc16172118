package io.backstay.client.server;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.Command.ListExports;
import io.backstay.wire.Command.ListVolumes;
import io.backstay.wire.ConnectedClients;
import io.backstay.wire.ExportFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Checks whether a server is in use before it is removed. */
final class UsedServer {
  private UsedServer() {}

  /**
   * The catalog, not this method, checks whether volumes or schedules need the server.
   *
   * @throws RefusedException if the server is in use; the message names the reader or client
   */
  public static void requireUnused(Servers servers, String server)
      throws IOException, InterruptedException, RefusedException {
    requireNoExports(servers, server);
    requireNoClients(servers, server);
  }

  /** Refuses if the server has an open export. An unreachable server is assumed to have none. */
  private static void requireNoExports(Servers servers, String server)
      throws IOException, InterruptedException, RefusedException {
    Reply reply;
    try {
      reply = servers.call(server, new ListExports(Optional.empty()));
    } catch (IOException e) {
      return;
    }
    if (!(reply instanceof Reply.Exports open) || open.exports().isEmpty()) return;
    ExportFacts first = open.exports().getFirst();
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, server + " is still needed")
            .attempted("remove %s from the group".formatted(server))
            .found("the server is serving export %s of %s".formatted(first.name(), first.volume()))
            .next("backstay export close %s %s".formatted(first.volume(), first.name())));
  }

  /**
   * Refuses if NBD clients are using a volume that is not in the catalog, which can happen after
   * the catalog is rolled back. Volumes in the catalog have already been checked.
   */
  private static void requireNoClients(Servers servers, String server)
      throws IOException, InterruptedException, RefusedException {
    Reply reply;
    try {
      reply = servers.call(server, new ListVolumes());
    } catch (IOException e) {
      return;
    }
    if (!(reply instanceof Reply.Volumes(List<Reply.VolumeFacts> volumes, _))) return;
    Set<String> known = servers.catalog().volumes().keySet();
    for (Reply.VolumeFacts volume : volumes) {
      if (!known.contains(volume.volume())) ConnectedClients.requireNone(volume);
    }
  }
}
