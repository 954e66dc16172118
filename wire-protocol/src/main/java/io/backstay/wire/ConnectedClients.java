package io.backstay.wire;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Refuses to clear or restore a logged volume that has NBD clients, or whose device is in use. */
public final class ConnectedClients {
  private ConnectedClients() {}

  /**
   * @throws RefusedException {@code in-use}, with the names of the users or clients
   */
  public static void requireNone(
      String volume, Optional<AttachmentStatus> attachment, List<String> clients)
      throws RefusedException {
    Optional<String> usage = attachment.flatMap(AttachmentStatus::usage);
    if (usage.isPresent())
      throw new RefusedException(
          Refusal.of(RefusalCode.IN_USE, "%s is in use".formatted(volume))
              .attempted("disconnect %s from its device".formatted(volume))
              .found(usage.get())
              .next(
                  "unmount the device and stop the programs that use it. If that hangs, run this on the volume's host: backstay volume detach %s --force"
                      .formatted(volume)));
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
    for (Reply.VolumeFacts facts : ask(servers, storage, volume)) requireNone(facts);
  }

  /** Like {@link #requireNone(Servers, String, String)}, for a caller that will free the device. */
  public static void requireNoNbdClients(Servers servers, String storage, String volume)
      throws RefusedException, IOException, InterruptedException {
    for (Reply.VolumeFacts facts : ask(servers, storage, volume))
      requireNone(volume, Optional.empty(), facts.clients());
  }

  private static List<Reply.VolumeFacts> ask(Servers servers, String storage, String volume)
      throws IOException, InterruptedException {
    Reply reply = servers.call(storage, new Command.ListVolumes(volume));
    if (!(reply instanceof Reply.Volumes(List<Reply.VolumeFacts> volumes, _)))
      throw new IOException("%s answered %s".formatted(storage, reply.words()));
    return volumes.stream().filter(facts -> facts.volume().equals(volume)).toList();
  }

  /** Like the other methods, for a storage server's report. */
  public static void requireNone(Reply.VolumeFacts facts) throws RefusedException {
    requireNone(facts.volume(), facts.attachment(), facts.clients());
  }
}
