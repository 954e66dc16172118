package io.backstay.host.group;

import io.backstay.device.FileDirectory;
import io.backstay.device.OwnDirectory;
import io.backstay.model.RefusedException;
import io.backstay.seam.Devices;
import io.backstay.seam.Directory;
import io.backstay.server.PathUses;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Paths shared by all servers on this host, and group directories that volumes must not use. */
public final class MachineFiles {
  private static final Path OF_ROOT = Path.of("/var/lib/backstay/path-uses");

  private MachineFiles() {}

  /**
   * The directory for {@link PathUses}. Each user has a separate one, even root, although root can
   * write anywhere.
   *
   * @throws RefusedException if another user can modify the directory
   */
  public static Directory pathUses() throws RefusedException, IOException {
    Directory directory = FileDirectory.at(place());
    OwnDirectory.require(place());
    return directory;
  }

  /** The server user's directory. Root's servers read it too, so all servers share one list. */
  static Path ofServerUser() {
    return OF_ROOT.resolve(PathUses.OTHER_USER);
  }

  private static Path place() {
    String user = System.getProperty("user.name");
    if (user.equals("root")) return OF_ROOT;
    if (user.equals(ServerUser.NAME) && Files.isDirectory(ofServerUser())) return ofServerUser();
    return stateOf(user).resolve("backstay").resolve("path-uses");
  }

  /**
   * @throws RefusedException {@code in-use} if a server on this host uses any of the data at this
   *     path
   */
  public static void requireUnused(String path, Devices devices)
      throws RefusedException, IOException {
    if (Files.isDirectory(place())) PathUses.requireUnused(path, pathUses(), devices);
  }

  /** Service users often have no home directory. */
  private static Path stateOf(String user) {
    String state = System.getenv("XDG_STATE_HOME");
    if (state != null && !state.isEmpty()) return Path.of(state);
    Path home = Path.of(System.getProperty("user.home"));
    return Files.isWritable(home)
        ? home.resolve(".local").resolve("state")
        : Path.of("/var/tmp/backstay-" + user);
  }

  /** The directories of the group, if this server belongs to one that {@code up} created. */
  public static List<String> ofGroup(ServerConfig config) {
    Optional<Layout> group = Layout.ofServer(config.directory()).filter(Layout::exists);
    if (group.isEmpty()) return List.of();
    Layout layout = group.get();
    return Stream.of(
            layout.authority(),
            layout.certificates(),
            layout.operator(),
            layout.servers(),
            layout.temporal(),
            layout.processFile("any").getParent())
        .filter(Files::isDirectory)
        .map(Path::toString)
        .toList();
  }
}
