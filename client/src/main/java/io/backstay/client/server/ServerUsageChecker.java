package io.backstay.client.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.wire.Command.ListExports;
import io.backstay.wire.Command.ListVolumes;
import io.backstay.wire.ExportInfo;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.VolumeInUseCheck;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Checks whether a server is in use before it is removed. */
final class ServerUsageChecker {
  private ServerUsageChecker() {}

  /**
   * The catalog, not this method, checks whether volumes or schedules need the server.
   *
   * @throws BackstayException if the server is in use; the message names the reader or client
   */
  public static void requireUnused(ServerRpc servers, String server)
      throws IOException, InterruptedException, BackstayException {
    requireNoExports(servers, server);
    requireNoClients(servers, server);
  }

  /** Refuses if the server has an open export. An unreachable server is assumed to have none. */
  private static void requireNoExports(ServerRpc servers, String server)
      throws IOException, InterruptedException, BackstayException {
    Reply reply;
    try {
      reply = servers.call(server, new ListExports(Optional.empty()));
    } catch (IOException e) {
      return;
    }
    if (!(reply instanceof Reply.Exports open) || open.exports().isEmpty()) return;
    ExportInfo first = open.exports().getFirst();
    throw ErrorCode.WRONG_STATE
        .exception(server + " is still needed")
        .attempted("remove %s from the group".formatted(server))
        .found("the server is serving export %s of %s".formatted(first.name(), first.volume()))
        .next("backstay export close %s %s".formatted(first.volume(), first.name()));
  }

  /**
   * Refuses if NBD clients are using a volume that is not in the catalog, which can happen after
   * the catalog is rolled back. Volumes in the catalog have already been checked.
   */
  private static void requireNoClients(ServerRpc servers, String server)
      throws IOException, InterruptedException, BackstayException {
    Reply reply;
    try {
      reply = servers.call(server, new ListVolumes());
    } catch (IOException e) {
      return;
    }
    if (!(reply instanceof Reply.Volumes(List<Reply.VolumeInfo> volumes, _))) return;
    Set<String> known = servers.fetchCatalog().volumes().keySet();
    for (Reply.VolumeInfo volume : volumes) {
      if (!known.contains(volume.volume())) VolumeInUseCheck.requireUnused(volume);
    }
  }
}
