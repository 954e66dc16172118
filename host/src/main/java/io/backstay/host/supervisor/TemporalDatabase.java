package io.backstay.host.supervisor;

import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Launch;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Member;
import io.backstay.host.group.Ports;
import io.backstay.host.group.ServerUser;
import io.backstay.host.group.TemporalServer;
import io.backstay.seam.Time;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Runs;
import io.backstay.worker.TemporalAccess;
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
record TemporalDatabase(
    Layout layout,
    Launch launch,
    ServerUser user,
    GroupFile.TemporalPlace place,
    String binary,
    Time time) {
  /** Suffixes that SQLite appends to the database name for its files. */
  private static final List<String> PARTS = List.of("", "-wal", "-shm", "-journal");

  private static final Duration START_MAX = Duration.ofSeconds(30);
  private static final Duration LOOK_EVERY = Duration.ofMillis(100);
  private static final Logger LOG = LoggerFactory.getLogger(TemporalDatabase.class);

  /**
   * Call this while the server is down, after it has exited several times. Test-starts the server
   * on other ports. The database is damaged if the server starts with a new database but not with a
   * copy of the current one.
   */
  void replaceIfDamaged() throws IOException, InterruptedException {
    Path state = layout.temporalState();
    if (!Files.exists(state)) return;
    if (starts(Optional.of(state)) || !starts(Optional.empty())) return;
    // Test the current database once more before discarding it. The first test may have failed
    // because of an unrelated fault, such as a damaged certificate, that is now repaired.
    if (starts(Optional.of(state))) return;
    Path aside = aside(state);
    setAside(state, aside);
    LOG.error(
        "the Temporal database is damaged. The server starts with an empty database; the"
            + " damaged one was moved to {}. Schedules and running operations continue, but earlier"
            + " runs are no longer listed",
        aside);
  }

  /** Renames a database, replacing any earlier one of that name. The server must be stopped. */
  static void setAside(Path state, Path aside) throws IOException {
    for (String part : PARTS) {
      if (Files.exists(with(state, part)))
        Files.move(with(state, part), with(aside, part), StandardCopyOption.ATOMIC_MOVE);
      else if (!part.isEmpty()) Files.deleteIfExists(with(aside, part));
    }
  }

  private static Path with(Path database, String part) {
    return database.resolveSibling(database.getFileName() + part);
  }

  private static Path aside(Path state) {
    for (int i = 0; ; i++) {
      Path aside = state.resolveSibling("damaged-%d.db".formatted(i));
      if (!Files.exists(aside)) return aside;
    }
  }

  /**
   * @param database the server starts with a copy of this database; empty to use a new one
   */
  private boolean starts(Optional<Path> database) throws IOException, InterruptedException {
    Path directory = Files.createTempDirectory(layout.directory(), "trial");
    Layout trial = new Layout(directory);
    Files.createDirectories(trial.temporal());
    Files.createDirectories(trial.config(Member.TEMPORAL).getParent());
    try (Ports ports = Ports.choose(1, time.random(), Ports::free)) {
      GroupFile.TemporalPlace at = place.at(ports.list().getFirst());
      TemporalAccess.Member identity = TemporalServer.identity(layout);
      TemporalServer.configure(
          trial, at, at.address(), identity, trial.temporal().resolve("members"));
      user.give(List.of(directory));
      for (String part : PARTS)
        if (database.isPresent() && Files.exists(with(database.get(), part)))
          copy(with(database.get(), part), trial.temporal());
      return serves(trial, at, identity);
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
        user.as(Member.TEMPORAL, command), layout.directory(), layout.printed("trial"));
  }

  private boolean serves(Layout trial, GroupFile.TemporalPlace at, TemporalAccess.Member identity)
      throws IOException, InterruptedException {
    Process server = start(TemporalServer.member(trial, binary).command());
    TemporalAccess access = new TemporalAccess(at.address(), Optional.of(identity));
    try (Runs asking = Runs.connect(access, at.namespace(), "", time)) {
      long deadline = time.nanos() + START_MAX.toNanos();
      while (server.isAlive() && time.nanos() - deadline < 0) {
        if (answers(asking)) return true;
        time.sleep(LOOK_EVERY);
      }
      return server.isAlive(); // A slow start does not mean that the database is damaged.
    } finally {
      server.destroyForcibly().waitFor();
    }
  }

  private static boolean answers(Runs asking) {
    try {
      asking.requireServing();
      return true;
    } catch (UnreachableException e) {
      return false;
    }
  }
}
