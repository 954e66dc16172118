package io.backstay.host.supervisor;

import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.PortBlock;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.group.ProcessSpec;
import io.backstay.host.group.ServerSystemUser;
import io.backstay.host.group.TemporalServerSetup;
import io.backstay.platform.Env;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalClientConfig;
import io.backstay.worker.TemporalRunClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The database of the Temporal server that the group runs itself. If it is damaged, the server
 * starts with an empty database. Schedules and open runs survive in the catalog, and running
 * operations in the servers' ledgers. Only the list of earlier runs is lost. The damaged database
 * is kept.
 */
final class TemporalDatabaseRecovery {
  /** Suffixes that SQLite appends to the database name for its files. */
  private static final List<String> FILE_SUFFIXES = List.of("", "-wal", "-shm", "-journal");

  private static final Duration START_TIMEOUT = Duration.ofSeconds(30);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final Logger LOG = LoggerFactory.getLogger(TemporalDatabaseRecovery.class);

  private final GroupLayout layout;
  private final ProcessLauncher launch;
  private final ServerSystemUser user;
  private final GroupConfigFile.TemporalEndpoint endpoint;
  private final String binary;
  private final Env env;

  TemporalDatabaseRecovery(
      GroupLayout layout,
      ProcessLauncher launch,
      ServerSystemUser user,
      GroupConfigFile.TemporalEndpoint endpoint,
      String binary,
      Env env) {
    this.layout = layout;
    this.launch = launch;
    this.user = user;
    this.endpoint = endpoint;
    this.binary = binary;
    this.env = env;
  }

  /**
   * Call this while the server is down, after it has exited several times. Test-starts the server
   * on other ports. The database is damaged if the server starts with a new database but not with a
   * copy of the current one.
   */
  void replaceIfDamaged() throws IOException, InterruptedException {
    Path state = layout.temporalDatabaseFile();
    if (!Files.exists(state)) return;
    if (canStart(Optional.of(state)) || !canStart(Optional.empty())) return;
    // Test the current database once more before discarding it. The first test may have failed
    // because of an unrelated fault, such as a damaged certificate, that is now repaired.
    if (canStart(Optional.of(state))) return;
    Path quarantined = quarantinePath(state);
    quarantine(state, quarantined);
    LOG.error(
        "the Temporal database is damaged. The server starts with an empty database; the"
            + " damaged one was moved to {}. Schedules and running operations continue, but earlier"
            + " runs are no longer listed",
        quarantined);
  }

  /** Renames a database, replacing any earlier one of that name. The server must be stopped. */
  static void quarantine(Path state, Path quarantined) throws IOException {
    for (String part : FILE_SUFFIXES) {
      if (Files.exists(withSuffix(state, part)))
        Files.move(
            withSuffix(state, part), withSuffix(quarantined, part), StandardCopyOption.ATOMIC_MOVE);
      else if (!part.isEmpty()) Files.deleteIfExists(withSuffix(quarantined, part));
    }
  }

  private static Path withSuffix(Path database, String part) {
    return database.resolveSibling(database.getFileName() + part);
  }

  private static Path quarantinePath(Path state) {
    for (int i = 0; ; i++) {
      Path quarantined = state.resolveSibling("damaged-%d.db".formatted(i));
      if (!Files.exists(quarantined)) return quarantined;
    }
  }

  /**
   * @param database the server starts with a copy of this database; empty to use a new one
   */
  private boolean canStart(Optional<Path> database) throws IOException, InterruptedException {
    Path directory = Files.createTempDirectory(layout.directory(), "trial");
    GroupLayout trial = new GroupLayout(directory);
    Files.createDirectories(trial.temporalDirectory());
    Files.createDirectories(trial.serverConfigFile(ProcessSpec.TEMPORAL).getParent());
    try (PortBlock ports = PortBlock.choose(1, env.random(), PortBlock::isPortFree)) {
      GroupConfigFile.TemporalEndpoint at = endpoint.secondServerOnPort(ports.list().getFirst());
      TemporalClientConfig.TlsIdentity identity = TemporalServerSetup.tlsIdentity(layout);
      TemporalServerSetup.configure(
          trial, at, at.address(), identity, trial.temporalDirectory().resolve("members"));
      user.chown(List.of(directory));
      for (String part : FILE_SUFFIXES)
        if (database.isPresent() && Files.exists(withSuffix(database.get(), part)))
          copy(withSuffix(database.get(), part), trial.temporalDirectory());
      return isServing(trial, at, identity);
    } finally {
      new ProcessBuilder("rm", "-rf", directory.toString()).start().waitFor();
    }
  }

  /** An incomplete copy would look like a damaged database. */
  private void copy(Path file, Path directory) throws IOException, InterruptedException {
    int exit = start(List.of("cp", file.toString(), directory.toString())).waitFor();
    if (exit != 0)
      throw new IOException("%s could not be copied; see logs/trial.out".formatted(file));
  }

  /** Runs the command as the server's user, so that it can write to the server's files. */
  private Process start(List<String> command) throws IOException {
    return launch.startDetached(
        user.commandAsUser(ProcessSpec.TEMPORAL, command),
        layout.directory(),
        layout.processOutputFile("trial"));
  }

  private boolean isServing(
      GroupLayout trial,
      GroupConfigFile.TemporalEndpoint at,
      TemporalClientConfig.TlsIdentity identity)
      throws IOException, InterruptedException {
    Process server = start(TemporalServerSetup.processSpec(trial, binary).command());
    TemporalClientConfig access = new TemporalClientConfig(at.address(), Optional.of(identity));
    try (TemporalRunClient asking = TemporalRunClient.create(access, at.namespace(), "", env)) {
      long deadline = env.nanoTime() + START_TIMEOUT.toNanos();
      while (server.isAlive() && env.nanoTime() - deadline < 0) {
        if (isResponding(asking)) return true;
        env.sleep(POLL_INTERVAL);
      }
      return server.isAlive(); // A slow start does not mean that the database is damaged.
    } finally {
      server.destroyForcibly().waitFor();
    }
  }

  private static boolean isResponding(TemporalRunClient asking) {
    try {
      asking.requireTemporalUp();
      return true;
    } catch (UnreachableException e) {
      return false;
    }
  }
}
