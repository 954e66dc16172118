package io.backstay.host.group;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.server.OperatorKeyStore;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The system user for all servers that do not need root privileges. The Debian package creates it.
 * An attacker who compromises such a server gets neither the operator's key nor control of the
 * host.
 *
 * <p>These servers own their directories, certificates and logs, so root never follows a link in
 * those directories. Everything else in the group's directory belongs to root.
 *
 * <p>Gateways have a user of their own: see {@link GatewaySystemUser}.
 */
public final class ServerSystemUser {
  public static final String NAME = "backstay";
  private static final String ROOT = "root";

  /** Directory of the packaged group. The server user often cannot access other locations. */
  private static final Path HOME = Path.of("/var/lib/backstay");

  public static final Path PACKAGED_GROUP = HOME.resolve("group");

  private static final int OWNER_ONLY_FILE = 0600;
  static final int OWNER_ONLY = 0700;
  static final int ENTERED = 0710;

  /** Lets a server replace its own certificate in the directory, but not root's files. */
  static final int SHARED = 01770;

  private static final int READ_BY_ALL = 0644;
  private static final int READ_BY_GROUP = 0640;

  /** The web UI and the console use ports that only root can open. */
  private static final String BIND_CAPABILITY = "net_bind_service";

  private static final int FIRST_OPEN_PORT = 1024;

  /** Environment variables to keep: our own, and those that affect file names and times. */
  private static final Pattern INHERITED_VARIABLES = Pattern.compile("BACKSTAY_.*|LANG|LC_.*|TZ");

  private final GroupLayout layout;
  private final GroupConfigFile group;
  private final Set<String> servers;

  /**
   * @param servers names of the servers that do not run as root; empty if there are none
   */
  public ServerSystemUser(GroupLayout layout, GroupConfigFile group, Set<String> servers) {
    this.layout = layout;
    this.group = group;
    this.servers = servers;
  }

  public GroupConfigFile group() {
    return group;
  }

  public static ServerSystemUser detect(GroupLayout layout, GroupConfigFile group)
      throws IOException {
    Set<String> servers = new TreeSet<>();
    ServerSystemUser user = new ServerSystemUser(layout, group, servers);
    boolean isOfPackage = HOME.equals(layout.directory().getParent()) && !group.test();
    if (!isOfPackage || !System.getProperty("user.name").equals(ROOT) || !exists()) return user;
    for (ServerRecord server : group.servers())
      if (server.role() == Role.GATEWAY
          || (!needsRoot(server.role()) && user.canAccess(layout.serverDirectory(server.name()))))
        servers.add(server.name());
    // Temporal runs as the same user as the catalog, because it reads the catalog's member list.
    if (group.temporal().embedded()
        && servers.contains(group.localCatalogNode().orElseThrow().name()))
      servers.add(ProcessSpec.TEMPORAL);
    return user;
  }

  /** The unprivileged user that may run this server; empty if there is none. */
  public static Optional<String> detect(GroupLayout layout, String server) {
    if (new GatewaySystemUser(layout).runsServer(server))
      return Optional.of(GatewaySystemUser.NAME);
    return Files.isDirectory(layout.serverLogDirectory(server))
        ? Optional.of(NAME)
        : Optional.empty();
  }

  /**
   * A storage server needs root to run the administrator's backup hooks, read any disk and control
   * libvirt (which is equivalent to root). An archive needs root to restore volumes to any path,
   * even if the storage server is lost.
   */
  private static boolean needsRoot(Role role) {
    return switch (role) {
      case STORAGE, ARCHIVE -> true;
      case CATALOG, PROXY, WORKER, GATEWAY -> false;
      case OPERATOR, CLIENT ->
          throw new IllegalArgumentException("no server: " + role.externalName());
    };
  }

  private static boolean exists() {
    try {
      group(NAME);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private static GroupPrincipal group(String name) throws IOException {
    return FileSystems.getDefault()
        .getUserPrincipalLookupService()
        .lookupPrincipalByGroupName(name);
  }

  /** The directory may be on another disk, under a path accessible only to root. */
  private boolean canAccess(Path directory) throws IOException {
    Path own = HOME.toRealPath();
    Path real = Files.exists(directory) ? directory.toRealPath() : own;
    for (Path at = real.getParent(); at != null; at = at.getParent())
      if (!at.startsWith(own)
          && !Files.getPosixFilePermissions(at).contains(PosixFilePermission.OTHERS_EXECUTE))
        return false;
    return true;
  }

  /**
   * Lets the servers enter the directories that contain their files. Also tightens the permissions
   * of the other files there, because the directories no longer protect them.
   */
  public void grantDirectoryAccess() throws IOException {
    if (servers.isEmpty()) return;
    for (Path entry : entries(layout.directory())) {
      if (!Files.isDirectory(entry)) setMode(entry, OWNER_ONLY_FILE);
      else
        switch (entry.getFileName().toString()) {
          case "ca", "configs", "servers", "logs", "temporal-build" ->
              setGroupAndMode(entry, ENTERED);
          case "certs" -> setGroupAndMode(entry, SHARED);
          default -> setMode(entry, OWNER_ONLY);
        }
    }
    for (Path file : entries(layout.caDirectory()))
      if (file.toString().endsWith(".crt")) setMode(file, READ_BY_ALL);
    Path uses = SharedHostPaths.serverUserDirectory();
    List<Path> paths = new ArrayList<>(List.of(uses));
    for (String server : servers)
      if (isGateway(server)) new GatewaySystemUser(layout).assignGateway(server);
      else paths.add(layout.serverLogDirectory(server));
    for (Path directory : paths) Files.createDirectories(directory);
    // 'join' rewrites these files as root, even for servers that are running. Those servers are not
    // restarted, so they get their files back here.
    for (String server : servers) if (!isGateway(server)) paths.addAll(credentials(server));
    setGroupAndMode(uses.getParent(), ENTERED);
    chown(paths);
    setGroupAndMode(layout.directory(), ENTERED);
    setGroupAndMode(HOME, ENTERED);
  }

  private static List<Path> entries(Path directory) throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      List<Path> entries = new ArrayList<>();
      files.forEach(entries::add);
      return entries;
    }
  }

  /** Only for files in directories owned by root. */
  static void setMode(Path file, int mode) throws IOException {
    Files.setAttribute(file, "unix:mode", mode);
  }

  private static void setGroupAndMode(Path file, int mode) throws IOException {
    setGroupAndMode(file, NAME, mode);
  }

  static void setGroupAndMode(Path file, String group, int mode) throws IOException {
    Files.getFileAttributeView(file, PosixFileAttributeView.class).setGroup(group(group));
    setMode(file, mode);
  }

  /**
   * Returns the command that starts this process as its designated user. First transfers the
   * process's files to that user, because an earlier run, or a root command such as a recovery, may
   * have left files with a different owner.
   */
  public List<String> chownAndBuildCommand(ProcessSpec processSpec) throws IOException {
    String name = processSpec.name();
    boolean isOwned = servers.contains(name);
    if (isOwned && isGateway(name)) {
      new GatewaySystemUser(layout).prepare(name);
      return commandAsUser(name, processSpec.command());
    }
    if (isOwned) claim(name);
    Path directory =
        name.equals(ProcessSpec.TEMPORAL)
            ? layout.temporalDirectory()
            : layout.serverDirectory(name);
    // Protect each server's directory separately, because the other servers can now enter the
    // parent.
    if (!servers.isEmpty()) setMode(Files.createDirectories(directory), OWNER_ONLY);
    boolean wasOwned = Files.exists(directory) && Files.getOwner(directory).getName().equals(NAME);
    if (!isOwned && !wasOwned) return processSpec.command();
    List<Path> files =
        new ArrayList<>(List.of(directory.toRealPath(), layout.serverLogDirectory(name)));
    files.addAll(credentials(name));
    files.removeIf(file -> !Files.exists(file, LinkOption.NOFOLLOW_LINKS));
    chown(isOwned ? NAME : ROOT, files);
    if (!isOwned) return processSpec.command();
    for (String ending : List.of(".json", ".identity")) {
      Path file = layout.serverConfigFile(name).resolveSibling(name + ending);
      if (Files.exists(file)) setGroupAndMode(file, READ_BY_GROUP);
    }
    return commandAsUser(name, processSpec.command());
  }

  /** The files that a server reads and replaces while it runs, and that root also writes. */
  private List<Path> credentials(String name) {
    List<Path> files = new ArrayList<>();
    files.add(layout.serverDirectory(name).resolve(OperatorKeyStore.FILE));
    for (String ending : List.of(".crt", ".key", "-signing.crt", "-signing.key"))
      files.add(layout.certificatesDirectory().resolve(name + ending));
    // A node renews Temporal's certificate, even while Temporal runs on another host.
    if (servers.contains(ProcessSpec.TEMPORAL)
        && name.equals(group.localCatalogNode().orElseThrow().name()))
      files.add(layout.certificatesDirectory().resolve(ProcessSpec.TEMPORAL + ".crt"));
    files.removeIf(file -> !Files.exists(file, LinkOption.NOFOLLOW_LINKS));
    return files;
  }

  private boolean isGateway(String server) {
    return group.servers(Role.GATEWAY).stream().anyMatch(record -> record.name().equals(server));
  }

  /** Passes renewed certificates on to a gateway that cannot read the originals. */
  public void copyCertificatesToGateway(String gateway) throws IOException {
    if (servers.contains(gateway) && Files.exists(layout.serverConfigFile(gateway)))
      new GatewaySystemUser(layout).refreshCopiedFiles(gateway);
  }

  /** Writes the server's identity next to its configuration, which the server cannot do itself. */
  private void claim(String name) throws IOException {
    Optional<ServerRecord> server =
        group.servers().stream().filter(record -> record.name().equals(name)).findFirst();
    if (server.isEmpty()) return;
    Files.createDirectories(layout.serverDirectory(name));
    try {
      if (LostDirectoryCheck.appliesTo(server.get().role()))
        new LostDirectoryCheck(layout, name).verifyOrAssignIdentity();
    } catch (BackstayException e) {
      throw new IOException(e.error().toString(), e);
    }
  }

  /** Makes the server user the owner of these directory trees, if any server runs as that user. */
  public void chown(List<Path> directories) throws IOException {
    if (!servers.isEmpty()) chown(NAME, directories);
  }

  /**
   * 'chown' never follows links while traversing a directory, even if the directory changes
   * concurrently. Debian's kernel forbids hard links to other users' files.
   */
  static void chown(String user, List<Path> files) throws IOException {
    List<String> command =
        new ArrayList<>(List.of("chown", "-R", "-P", "-h", user + ":" + user, "--"));
    files.forEach(file -> command.add(file.toString()));
    run(command);
  }

  static void run(List<String> command) throws IOException {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    byte[] output = process.getInputStream().readAllBytes();
    try {
      if (process.waitFor() != 0)
        throw new IOException(new String(output, StandardCharsets.UTF_8).strip());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted: " + String.join(" ", command), e);
    }
  }

  /** Wraps the command to run as this user. Keeps only our own environment settings. */
  public List<String> commandAsUser(String server, List<String> command) throws IOException {
    if (!servers.contains(server)) return command;
    String user = isGateway(server) ? GatewaySystemUser.NAME : NAME;
    String rights = needsLowPort(server) ? "-all,+" + BIND_CAPABILITY : "-all";
    List<String> words =
        new ArrayList<>(
            List.of(
                "setpriv",
                "--reuid=" + user,
                "--regid=" + user,
                "--clear-groups",
                "--no-new-privs",
                "--bounding-set=" + rights,
                "--inh-caps=" + rights,
                "--ambient-caps=" + rights,
                "--reset-env",
                "env"));
    if (isGateway(server)) words.add("--chdir=/");
    System.getenv()
        .forEach((name, value) -> {
          if (INHERITED_VARIABLES.matcher(name).matches()) words.add(name + "=" + value);
        });
    return Stream.concat(words.stream(), command.stream()).toList();
  }

  /** Reads the gateway's configuration, because 'up' may have changed the console's address. */
  private boolean needsLowPort(String server) throws IOException {
    if (!isGateway(server)) return server.equals(ProcessSpec.TEMPORAL);
    return ServerConfig.read(layout.serverConfigFile(server))
        .web()
        .filter(web -> GroupConfigFile.parsePort(web.listen()) < FIRST_OPEN_PORT)
        .isPresent();
  }
}
