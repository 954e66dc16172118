package io.backstay.host.group;

import io.backstay.device.AtomicFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Hosts whose invitation was used with a second key. Reinviting clears the flag. */
public final class InvitationMisuseStore {
  private static final String SUFFIX = ".misused";

  private final GroupLayout layout;

  public InvitationMisuseStore(GroupLayout layout) {
    this.layout = layout;
  }

  public void add(String host) throws IOException {
    AtomicFiles.replace(file(host), new byte[0]);
  }

  public void remove(String host) throws IOException {
    Files.deleteIfExists(file(host));
  }

  public List<String> hosts() throws IOException {
    if (!Files.isDirectory(layout.invitationsDirectory())) return List.of();
    try (Stream<Path> files = Files.list(layout.invitationsDirectory())) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(name -> name.endsWith(SUFFIX))
          .map(name -> name.substring(0, name.length() - SUFFIX.length()))
          .sorted()
          .toList();
    }
  }

  private Path file(String host) {
    return layout.invitationsDirectory().resolve(host + SUFFIX);
  }
}
