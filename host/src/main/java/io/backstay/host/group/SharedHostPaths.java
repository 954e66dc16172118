package io.backstay.host.group;

import io.backstay.device.DirectoryOwnerCheck;
import io.backstay.device.FileDirectory;
import io.backstay.model.BackstayException;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Directory;
import io.backstay.server.PathClaimRegistry;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Paths shared by all servers on this host, and group directories that volumes must not use. */
public final class SharedHostPaths {
  private static final Path ROOT_DIRECTORY = Path.of("/var/lib/backstay/path-uses");

  private SharedHostPaths() {}

  /**
   * The directory for {@link PathClaimRegistry}. Each user has a separate one, even root, although
   * root can write anywhere.
   *
   * @throws BackstayException if another user can modify the directory
   */
  public static Directory pathClaimsDirectory() throws BackstayException, IOException {
    Directory directory = FileDirectory.openOrCreate(directory());
    DirectoryOwnerCheck.requireSecure(directory());
    return directory;
  }

  /** The server user's directory. Root's servers read it too, so all servers share one list. */
  static Path serverUserDirectory() {
    return ROOT_DIRECTORY.resolve(PathClaimRegistry.OTHER_USER);
  }

  private static Path directory() {
    String user = System.getProperty("user.name");
    if (user.equals("root")) return ROOT_DIRECTORY;
    if (user.equals(ServerSystemUser.NAME) && Files.isDirectory(serverUserDirectory()))
      return serverUserDirectory();
    return stateOf(user).resolve("backstay").resolve("path-uses");
  }

  /**
   * @throws BackstayException {@code in-use} if a server on this host uses any of the data at this
   *     path
   */
  public static void requireUnused(String path, DeviceProvider devices)
      throws BackstayException, IOException {
    if (Files.isDirectory(directory()))
      PathClaimRegistry.requireUnused(path, pathClaimsDirectory(), devices);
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
  public static List<String> groupDirectories(ServerConfig config) {
    Optional<GroupLayout> group =
        GroupLayout.findByServerDirectory(config.directory()).filter(GroupLayout::exists);
    if (group.isEmpty()) return List.of();
    GroupLayout layout = group.get();
    return Stream.of(
            layout.caDirectory(),
            layout.certificatesDirectory(),
            layout.operatorDirectory(),
            layout.serversDirectory(),
            layout.temporalDirectory(),
            layout.processIdentityFile("any").getParent())
        .filter(Files::isDirectory)
        .map(Path::toString)
        .toList();
  }
}
