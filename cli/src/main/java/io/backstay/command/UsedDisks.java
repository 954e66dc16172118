package io.backstay.command;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command;
import io.backstay.wire.ExportFacts;
import io.backstay.wire.NobodyListensException;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * Volumes and exports that clients use over NBD. A command that stops serving them takes the disk
 * away from a running program, so a person has to confirm it.
 *
 * @param lines one for each disk, and one for each server that did not answer
 */
public record UsedDisks(List<String> lines) {
  private static final String YES = "yes";

  /** Asks these servers which disks clients use. */
  public static UsedDisks at(Servers servers, Collection<ServerRecord> where)
      throws InterruptedException {
    List<String> lines = new ArrayList<>();
    for (ServerRecord server : where) {
      try {
        if (server.role() == Role.STORAGE) lines.addAll(volumes(servers, server.name()));
        if (server.role() == Role.ARCHIVE) lines.addAll(exports(servers, server.name()));
      } catch (IOException | RefusedException e) {
        if (!NobodyListensException.isCauseOf(e))
          lines.add("%s does not say who uses its disks: %s".formatted(server.name(), reason(e)));
      }
    }
    return new UsedDisks(lines);
  }

  private static String reason(Exception e) {
    return String.valueOf(e.getMessage());
  }

  /** One volume or export. */
  public static UsedDisks of(String disk, List<String> clients) {
    return new UsedDisks(clients.isEmpty() ? List.of() : List.of(line(disk, clients)));
  }

  private static String line(String disk, List<String> clients) {
    return "%s is used by %s".formatted(disk, String.join(", ", clients));
  }

  private static List<String> volumes(Servers servers, String storage)
      throws IOException, InterruptedException, RefusedException {
    Reply reply = GroupConnection.accepted(servers.call(storage, new Command.ListVolumes()));
    if (!(reply instanceof Reply.Volumes(List<Reply.VolumeFacts> volumes)))
      throw new IOException("%s answered %s".formatted(storage, reply.words()));
    return volumes.stream()
        .flatMap(volume ->
            volume.log().stream()
                .flatMap(log -> of(volume.volume(), log.clients()).lines().stream()))
        .toList();
  }

  private static List<String> exports(Servers servers, String archive)
      throws IOException, InterruptedException, RefusedException {
    Reply reply =
        GroupConnection.accepted(servers.call(archive, new Command.ListExports(Optional.empty())));
    if (!(reply instanceof Reply.Exports(List<ExportFacts> exports)))
      throw new IOException("%s answered %s".formatted(archive, reply.words()));
    return exports.stream()
        .flatMap(export ->
            of("the export %s of %s".formatted(export.name(), export.volume()), export.clients())
                .lines()
                .stream())
        .toList();
  }

  /**
   * Returns if no disk is used, or if a person confirms that clients may lose their disks.
   *
   * @param attempted the command that would do that, such as "stop vol0"
   * @throws RefusedException {@code in-use} if there is no terminal; {@code cancelled} if the
   *     answer is not "yes"
   */
  public void release(Shell shell, String attempted) throws RefusedException, IOException {
    if (lines.isEmpty()) return;
    if (!shell.answers())
      throw new RefusedException(
          Refusal.of(RefusalCode.IN_USE, "clients would lose their disks")
              .attempted(attempted)
              .found(String.join(System.lineSeparator(), lines))
              .next("disconnect the clients, or add --yes to take their disks away"));
    lines.forEach(shell.output()::say);
    Confirmation.type(shell, "These clients lose their disks. Type 'yes' to continue: ", YES);
  }
}
