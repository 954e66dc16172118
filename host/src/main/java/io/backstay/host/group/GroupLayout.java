package io.backstay.host.group;

import io.backstay.device.DirectoryOwnerCheck;
import io.backstay.host.failure.SimulatedFailureStore;
import io.backstay.model.BackstayException;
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
 * group.json            group id, servers, ports: chosen once ({@link GroupConfigFile})
 * ca/                   key and certificate of the group's CA
 * certs/NAME.crt, .key  one pair per server
 * keys/NAME.secret      see {@link io.backstay.host.kit.ArchiveKeyStore}
 * operator/             certificate and keys of the operator
 * configs/NAME.json     what "server run --config" reads; NAME.identity and NAME.former-*: see {@link LostDirectoryCheck}
 * restores/             target for restores without an operator's signature
 * servers/NAME/         durable data of the server
 * temporal/             state file of the Temporal server
 * temporal-build/       the build that owns the state file
 * logs/NAME.log         rotated by the server itself; NAME.out: what the process printed
 * logs/NAME/NAME.log    the same, for a server that runs as {@link ServerSystemUser}
 * logs/NAME.commands.log the runs that a worker started for the console; next to its log
 * logs/NAME, servers/NAME  links, for a gateway that runs as {@link GatewaySystemUser}
 * logs/crashes/         recent crashes, see {@link CrashLog}
 * invitations/HOST.json hosts that may join the group, for an hour each
 * recovery-kit.key      see {@link io.backstay.host.kit.KitKey}
 * run/NAME.json         process ids; supervisor.lock, change.lock, confirmed.json
 * </pre>
 */
public record GroupLayout(Path directory) {
  private static final String OWNER_ONLY = "rwx------";

  public GroupLayout {
    directory = directory.toAbsolutePath().normalize();
  }

  public Path groupFile() {
    return directory.resolve("group.json");
  }

  public Path caDirectory() {
    return directory.resolve("ca");
  }

  /** The CA certificate of an external Temporal cluster. */
  public Path temporalClusterCaFile() {
    return caDirectory().resolve("temporal.crt");
  }

  public Path certificatesDirectory() {
    return directory.resolve("certs");
  }

  public Path operatorDirectory() {
    return directory.resolve("operator");
  }

  /**
   * The settings of the group's buckets, with their keys and credentials; only on the first host.
   */
  public Path bucketsDirectory() {
    return operatorDirectory().resolve("buckets");
  }

  public Path serverConfigFile(String server) {
    return directory.resolve("configs").resolve(server + ".json");
  }

  /** The group that contains this server directory, if the path has the standard layout. */
  public static Optional<GroupLayout> findByServerDirectory(String serverDirectory) {
    return Optional.ofNullable(Path.of(serverDirectory).toAbsolutePath().getParent())
        .map(Path::getParent)
        .map(GroupLayout::new);
  }

  /** Invitations for hosts that may join. */
  public Path invitationsDirectory() {
    return directory.resolve("invitations");
  }

  /** The directories of all servers. */
  public Path serversDirectory() {
    return directory.resolve("servers");
  }

  public Path serverDirectory(String server) {
    return serversDirectory().resolve(server);
  }

  /** The files of a catalog node. */
  public Path catalogDirectory(String node) {
    return serverDirectory(node).resolve(Role.CATALOG.externalName());
  }

  /** Restores may create files under this directory without an operator's signature. */
  public Path unsignedRestoresDirectory() {
    return directory.resolve("restores");
  }

  public Path temporalDirectory() {
    return directory.resolve("temporal");
  }

  /** The SQLite file of the Temporal server. */
  public Path temporalDatabaseFile() {
    return temporalDirectory().resolve("state.db");
  }

  /** The Temporal build. Root executes it, so it is kept outside the server's directory. */
  Path temporalBuildDirectory() {
    return directory.resolve("temporal-build");
  }

  /** The version of the only build that may open {@link #temporalDatabaseFile()}. */
  public Path temporalVersionFile() {
    return temporalBuildDirectory().resolve("version");
  }

  /** The generation that {@link #temporalDatabaseFile()} belongs to; missing for generation 0. */
  public Path temporalGenerationFile() {
    return temporalBuildDirectory().resolve("generation");
  }

  /** The path of the Temporal build that may open the state file. */
  Path temporalBinaryPathFile() {
    return temporalBuildDirectory().resolve("path");
  }

  /** The group's own copy of the Temporal build, if the build came from a package. */
  Path savedTemporalBinary() {
    return temporalBuildDirectory().resolve("temporal");
  }

  public Path logFile(String process) {
    Path own = serverLogDirectory(process);
    return (Files.isDirectory(own) ? own : own.getParent()).resolve(process + ".log");
  }

  /** Exists only for a server that runs as another user: see {@link ServerSystemUser}. */
  Path serverLogDirectory(String server) {
    return directory.resolve("logs").resolve(server);
  }

  /** The file that captures a process's stdout and stderr. */
  public Path processOutputFile(String process) {
    return directory.resolve("logs").resolve(process + ".out");
  }

  Path crashesDirectory() {
    return directory.resolve("logs").resolve("crashes");
  }

  public Path processIdentityFile(String process) {
    return directory.resolve("run").resolve(process + ".json");
  }

  /** The supervisor holds this lock while it runs. */
  public Path supervisorLockFile() {
    return directory.resolve("run").resolve("supervisor.lock");
  }

  /** Held by each command that starts or stops processes: up, down, demo. */
  public Path startStopLockFile() {
    return directory.resolve("run").resolve("change.lock");
  }

  /** The time when each server last responded to a command. */
  public Path lastSeenFile() {
    return directory.resolve("run").resolve("confirmed.json");
  }

  /** The host's name before a takeover or rename; kept until the catalog has the new name. */
  public Path formerHostNameFile() {
    return directory.resolve("former-host");
  }

  /** The notification targets; absent if none is configured. */
  public Path notifySettingsFile() {
    return directory.resolve("notify.json");
  }

  /** What each target has received, and whether it fails. */
  public Path notifyStateDirectory() {
    return directory.resolve("run").resolve("notifications");
  }

  /** The simulated failures of a test group. */
  public SimulatedFailureStore simulatedFailureStore() {
    return new SimulatedFailureStore(directory.resolve("run").resolve("failures"));
  }

  public boolean exists() {
    return Files.isRegularFile(groupFile());
  }

  /**
   * Creates missing directories.
   *
   * @throws BackstayException if another user could modify the directories
   */
  public void createDirectories() throws IOException, BackstayException {
    var owner = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(OWNER_ONLY));
    DirectoryOwnerCheck.requireSecure(directory);
    Files.createDirectories(directory, owner);
    DirectoryOwnerCheck.requireSecure(
        directory); // Another process may have created it at the same time.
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
