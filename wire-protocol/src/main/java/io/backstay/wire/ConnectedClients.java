package io.backstay.wire;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.util.List;

/** The NBD clients of a logged volume. A volume with clients cannot be cleared or restored. */
public final class ConnectedClients {
  private ConnectedClients() {}

  /**
   * @throws RefusedException {@code in-use}, with the names of the clients
   */
  public static void requireNone(String volume, List<String> clients) throws RefusedException {
    if (clients.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.IN_USE, "%s is in use".formatted(volume))
            .attempted("disconnect %s from its clients".formatted(volume))
            .found("connected over NBD: " + String.join(", ", clients))
            .next(
                "disconnect the clients, for example with 'backstay volume stop %s'"
                    .formatted(volume)));
  }

  /**
   * Refuses if the storage server reports any connected clients.
   *
   * @throws RefusedException {@code in-use}, with the names of the clients
   * @throws IOException if the server does not respond
   */
  public static void requireNone(Servers servers, String storage, String volume)
      throws RefusedException, IOException, InterruptedException {
    Reply reply = servers.call(storage, new Command.ListVolumes(volume));
    if (!(reply instanceof Reply.Volumes(List<Reply.VolumeFacts> volumes, _)))
      throw new IOException("%s answered %s".formatted(storage, reply.words()));
    for (Reply.VolumeFacts facts : volumes)
      if (facts.volume().equals(volume) && facts.log().isPresent())
        requireNone(volume, facts.log().get().clients());
  }
}
