package io.backstay.client.server;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.AttachmentStatus;
import io.backstay.wire.Command;
import io.backstay.wire.ExportInfo;
import io.backstay.wire.NotListeningException;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * Volumes and exports that clients use over NBD. Stopping one disconnects a running program from
 * its disk, so the user must confirm.
 *
 * @param lines one for each disk, and one for each unreachable server
 */
public record NbdOutageImpact(List<String> lines) {

  /** How long the servers will be unavailable. */
  public enum OutageKind {
    /** A few seconds. Attached devices queue their requests, so they count as unaffected. */
    RESTART,
    STOP
  }

  /** Asks these servers which disks the outage would affect. */
  public static NbdOutageImpact query(
      ServerRpc servers, Collection<ServerRecord> where, OutageKind outage)
      throws InterruptedException {
    List<String> lines = new ArrayList<>();
    for (ServerRecord server : where) {
      try {
        if (server.role() == Role.STORAGE) lines.addAll(volumes(servers, server.name(), outage));
        if (server.role() == Role.ARCHIVE) lines.addAll(exports(servers, server.name()));
      } catch (IOException | BackstayException e) {
        if (!NotListeningException.isCauseOf(e))
          lines.add(
              "%s did not report which clients are using its disks: %s"
                  .formatted(server.name(), reason(e)));
      }
    }
    return new NbdOutageImpact(lines);
  }

  private static String reason(Exception e) {
    return String.valueOf(e.getMessage());
  }

  /** Describes a single volume or export. */
  public static NbdOutageImpact of(String disk, List<String> clients) {
    return new NbdOutageImpact(clients.isEmpty() ? List.of() : List.of(line(disk, clients)));
  }

  /** Describes a logged volume, as its storage server has reported it. */
  public static NbdOutageImpact of(Reply.VolumeInfo volume, OutageKind outage) {
    List<String> lines = new ArrayList<>(of(volume.volume(), volume.nbdClients()).lines());
    if (outage == OutageKind.STOP)
      volume
          .attachment()
          .flatMap(AttachmentStatus::describeUse)
          .ifPresent(usage ->
              lines.add(usage + "; its requests will wait until the volume is served again"));
    return new NbdOutageImpact(lines);
  }

  private static String line(String disk, List<String> clients) {
    return "%s is in use by %s".formatted(disk, String.join(", ", clients));
  }

  private static List<String> volumes(ServerRpc servers, String storage, OutageKind outage)
      throws IOException, InterruptedException, BackstayException {
    List<Reply.VolumeInfo> volumes =
        servers.query(storage, new Command.ListVolumes(), Reply.Volumes.class).volumes();
    return volumes.stream().flatMap(volume -> of(volume, outage).lines().stream()).toList();
  }

  private static List<String> exports(ServerRpc servers, String archive)
      throws IOException, InterruptedException, BackstayException {
    List<ExportInfo> exports =
        servers
            .query(archive, new Command.ListExports(Optional.empty()), Reply.Exports.class)
            .exports();
    return exports.stream()
        .flatMap(export ->
            of("the export %s of %s".formatted(export.name(), export.volume()), export.clients())
                .lines()
                .stream())
        .toList();
  }
}
