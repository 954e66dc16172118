package io.backstay.host.group;

import io.backstay.device.OwnDirectory;
import io.backstay.host.failure.SimulatedFailures;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;

/**
 * The files of the group on this host, under one directory that only its owner can enter:
 *
 * <pre>
 * group.json            group id, servers, ports: chosen once ({@link GroupFile})
 * ca/                   key and certificate of the group's CA
 * certs/NAME.crt, .key  one pair per server
 * operator/             certificate and keys of the operator
 * configs/NAME.json     what "server run --config" reads; NAME.identity and NAME.former-*: see {@link ServerDirectory}
 * restores/             target for restores without an operator's signature
 * servers/NAME/         durable data of the server
 * temporal/             state file of the Temporal server
 * temporal-build/       the build that owns the state file
 * logs/NAME.log         rotated by the server itself; NAME.out: what the process printed
 * logs/NAME/NAME.log    the same, for a server that runs as {@link ServerUser}
 * logs/NAME.commands.log the runs that a worker started for the console; next to its log
 * logs/NAME, servers/NAME  links, for a gateway that runs as {@link GatewayUser}
 * logs/crashes/         recent crashes, see {@link CrashLog}
 * invitations/HOST.json hosts that may join the group, for an hour each
 * recovery-kit.key      see {@link io.backstay.host.kit.KitKey}
 * run/NAME.json         process ids; supervisor.lock, change.lock, confirmed.json
 * </pre>
 */
public record Layout(Path directory) {
  private static final String OWNER_ONLY = "rwx------";

  public Layout {
    directory = directory.toAbsolutePath().normalize();
  }

  public Path groupFile() {
    return directory.resolve("group.json");
  }

  public Path authority() {
    return directory.resolve("ca");
  }

  /** The CA certificate of an external Temporal cluster. */
  public Path clusterAuthority() {
    return authority().resolve("temporal.crt");
  }

  public Path certificates() {
    return directory.resolve("certs");
  }

  public Path operator() {
    return directory.resolve("operator");
  }

  /**
   * The settings of the group's buckets, with their keys and credentials; only on the first host.
   */
  public Path buckets() {
    return operator().resolve("buckets");
  }

  public Path config(String server) {
    return directory.resolve("configs").resolve(server + ".json");
  }

  /** The group that contains this server directory, if the path has the standard layout. */
  public static Optional<Layout> ofServer(String serverDirectory) {
    return Optional.ofNullable(Path.of(serverDirectory).toAbsolutePath().getParent())
        .map(Path::getParent)
        .map(Layout::new);
  }

  /** Invitations for hosts that may join. */
  public Path invitations() {
    return directory.resolve("invitations");
  }

  /** The directories of all servers. */
  public Path servers() {
    return directory.resolve("servers");
  }

  public Path serverDirectory(String server) {
    return servers().resolve(server);
  }

  /** The files of a catalog node. */
  public Path catalog(String node) {
    return serverDirectory(node).resolve(Role.CATALOG.word());
  }

  /** Restores may create files under this directory without an operator's signature (rule K5). */
  public Path restores() {
    return directory.resolve("restores");
  }

  public Path temporal() {
    return directory.resolve("temporal");
  }

  /** The SQLite file of the Temporal server. */
  public Path temporalState() {
    return temporal().resolve("state.db");
  }

  /** The Temporal build. Root executes it, so it is kept outside the server's directory. */
  Path temporalBuild() {
    return directory.resolve("temporal-build");
  }

  /** The version of the only build that may open {@link #temporalState()}. */
  public Path temporalVersion() {
    return temporalBuild().resolve("version");
  }

  /** The generation that {@link #temporalState()} belongs to; missing for generation 0. */
  public Path temporalGeneration() {
    return temporalBuild().resolve("generation");
  }

  /** The path of the Temporal build that may open the state file. */
  Path temporalBinary() {
    return temporalBuild().resolve("path");
  }

  /** The group's own copy of the Temporal build, if the build came from a package. */
  Path keptTemporal() {
    return temporalBuild().resolve("temporal");
  }

  public Path log(String process) {
    Path own = ownLogs(process);
    return (Files.isDirectory(own) ? own : own.getParent()).resolve(process + ".log");
  }

  /** Exists only for a server that runs as another user: see {@link ServerUser}. */
  Path ownLogs(String server) {
    return directory.resolve("logs").resolve(server);
  }

  /** The file that captures a process's stdout and stderr. */
  public Path printed(String process) {
    return directory.resolve("logs").resolve(process + ".out");
  }

  Path crashes() {
    return directory.resolve("logs").resolve("crashes");
  }

  public Path processFile(String process) {
    return directory.resolve("run").resolve(process + ".json");
  }

  /** The supervisor holds this lock while it runs. */
  public Path supervisorLock() {
    return directory.resolve("run").resolve("supervisor.lock");
  }

  /** Held by each command that starts or stops processes: up, down, demo. */
  public Path changeLock() {
    return directory.resolve("run").resolve("change.lock");
  }

  /** The time when each server last responded to a command. */
  public Path confirmations() {
    return directory.resolve("run").resolve("confirmed.json");
  }

  /** The host's name before a takeover or rename; kept until the catalog has the new name. */
  public Path formerHost() {
    return directory.resolve("former-host");
  }

  /** The notification target; absent if none is configured. */
  public Path notifications() {
    return directory.resolve("notify.json");
  }

  /** The findings for which notifications were already sent. */
  public Path told() {
    return directory.resolve("run").resolve("told.json");
  }

  /** The simulated failures of a test group. */
  public SimulatedFailures simulatedFailures() {
    return new SimulatedFailures(directory.resolve("run").resolve("failures"));
  }

  public boolean exists() {
    return Files.isRegularFile(groupFile());
  }

  /**
   * Creates missing directories.
   *
   * @throws RefusedException if another user could modify the directories
   */
  public void make() throws IOException, RefusedException {
    var owner = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(OWNER_ONLY));
    OwnDirectory.require(directory);
    Files.createDirectories(directory, owner);
    OwnDirectory.require(directory); // Another process may have created it at the same time.
    for (String name :
        new String[] {
          "certs",
          "configs",
          "servers",
          "restores",
          "temporal",
          "temporal-build",
          "logs",
          "run",
          "invitations"
        }) {
      Files.createDirectories(directory.resolve(name), owner);
    }
  }
}
