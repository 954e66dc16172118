package io.backstay.host.group;

import io.backstay.device.AtomicFiles;
import io.backstay.model.Role;
import io.backstay.server.ServerProcess;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** An invitation that an operator has handed to one of this host's servers. */
public final class ReceivedInvitationFile {

  private ReceivedInvitationFile() {}

  /** The file that holds it. A gateway faces the network, so its directory does not count. */
  public static Optional<Path> file(GroupLayout layout, GroupConfigFile group) {
    return group.servers().stream()
        .filter(server -> server.role() != Role.GATEWAY)
        .map(server -> layout.serverDirectory(server.name()).resolve(ServerProcess.INVITATION))
        .filter(Files::exists)
        .findFirst();
  }

  /** Reads the invitation and deletes its file, so that a failed join is not repeated for ever. */
  public static String consume(GroupLayout layout, GroupConfigFile group) throws IOException {
    Path file = file(layout, group).orElseThrow(() -> new IOException("no invitation was offered"));
    try {
      return new String(AtomicFiles.readUntrusted(file), StandardCharsets.UTF_8);
    } finally {
      Files.deleteIfExists(file);
    }
  }
}
