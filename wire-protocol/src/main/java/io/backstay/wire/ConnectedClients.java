package io.backstay.wire;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.util.List;

/**
 * The NBD clients that use a logged volume. While there are any, the volume is not cleared or
 * restored.
 */
public final class ConnectedClients {
  private ConnectedClients() {}

  /**
   * @throws RefusedException {@code in-use}, with the names of the clients
   */
  public static void requireNone(String volume, List<String> clients) throws RefusedException {
    if (clients.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.IN_USE, "%s is in use".formatted(volume))
            .attempted("take %s away from its clients".formatted(volume))
            .found("connected over NBD: " + String.join(", ", clients))
            .next("disconnect them, for example with 'backstay volume stop %s'".formatted(volume)));
  }

  /**
   * Asks the storage for the connected clients, and refuses if there are any.
   *
   * @throws RefusedException {@code in-use}, with the names of the clients
   * @throws IOException if the storage does not answer
   */
  public static void requireNone(Servers servers, String storage, String volume)
      throws RefusedException, IOException, InterruptedException {
    Reply reply = servers.call(storage, new Command.ListVolumes(volume));
    if (!(reply instanceof Reply.Volumes(List<Reply.VolumeFacts> volumes)))
      throw new IOException("%s answered %s".formatted(storage, reply.words()));
    for (Reply.VolumeFacts facts : volumes)
      if (facts.volume().equals(volume) && facts.log().isPresent())
        requireNone(volume, facts.log().get().clients());
  }
}
