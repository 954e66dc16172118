package io.backstay.wire;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Refuses to delete or restore a logged volume that has NBD clients, or whose device is in use. */
public final class VolumeInUseCheck {
  private VolumeInUseCheck() {}

  /**
   * @throws BackstayException {@code in-use}, with the names of the users or clients
   */
  public static void requireUnused(
      String volume, Optional<AttachmentStatus> attachment, List<String> clients)
      throws BackstayException {
    Optional<String> usage = attachment.flatMap(AttachmentStatus::describeUse);
    if (usage.isPresent())
      throw ErrorCode.IN_USE
          .exception("%s is in use".formatted(volume))
          .attempted("disconnect %s from its device".formatted(volume))
          .found(usage.get())
          .next(
              "unmount the device and stop the programs that use it. If that hangs, run this on the volume's host: backstay volume detach %s --force"
                  .formatted(volume));
    if (clients.isEmpty()) return;
    throw ErrorCode.IN_USE
        .exception("%s is in use".formatted(volume))
        .attempted("disconnect %s from its clients".formatted(volume))
        .found("connected over NBD: " + String.join(", ", clients))
        .next(
            "disconnect the clients, for example with 'backstay volume stop %s'".formatted(volume));
  }

  /**
   * Refuses if the storage server reports any connected clients.
   *
   * @throws BackstayException {@code in-use}, with the names of the clients
   * @throws IOException if the server does not respond
   */
  public static void requireUnused(ServerRpc servers, String storage, String volume)
      throws BackstayException, IOException, InterruptedException {
    for (Reply.VolumeInfo info : queryVolumes(servers, storage, volume)) requireUnused(info);
  }

  /**
   * Like {@link #requireUnused(ServerRpc, String, String)}, for a caller that will free the device.
   */
  public static void requireNoNbdClients(ServerRpc servers, String storage, String volume)
      throws BackstayException, IOException, InterruptedException {
    for (Reply.VolumeInfo info : queryVolumes(servers, storage, volume))
      requireUnused(volume, Optional.empty(), info.nbdClients());
  }

  private static List<Reply.VolumeInfo> queryVolumes(
      ServerRpc servers, String storage, String volume) throws IOException, InterruptedException {
    Reply reply = servers.call(storage, new Command.ListVolumes(volume));
    if (!(reply instanceof Reply.Volumes(List<Reply.VolumeInfo> volumes, _)))
      throw new IOException("%s answered %s".formatted(storage, reply.description()));
    return volumes.stream().filter(info -> info.volume().equals(volume)).toList();
  }

  /** Like the other methods, for a storage server's report. */
  public static void requireUnused(Reply.VolumeInfo info) throws BackstayException {
    requireUnused(info.volume(), info.attachment(), info.nbdClients());
  }
}
