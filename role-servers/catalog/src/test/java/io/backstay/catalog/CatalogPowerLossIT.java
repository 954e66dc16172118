package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.CaseSampler;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.Reservation;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Rules K1 and K2 after crashes: acknowledged changes are kept. An unacknowledged change is applied
 * completely or not at all. An epoch given to one run is never given to another.
 */
@Tag("campaign")
class CatalogPowerLossIT {
  private static final boolean LONG = CaseSampler.isSoak();

  /** Small, so that there are many compactions. */
  private static final long LOG_BYTES_MAX = 1500;

  /** How the process dies. */
  private enum Crash {
    POWER_LOSS,
    PROCESS_DEATH
  }

  @Test
  void acknowledgedChangesSurviveACrashBeforeAnyDiskOperation() throws IOException {
    for (Crash crash : Crash.values()) {
      for (long seed = 1; seed <= (LONG ? 100 : 10); seed++) {
        long operations = new Trial(seed, crash).live(60, Long.MAX_VALUE);
        for (long at = 1; at <= operations; at++) new Trial(seed, crash).live(60, at);
      }
    }
  }

  @Test
  void repeatedCrashesNeverLoseAnAcknowledgedChange() throws IOException {
    for (long seed = 1; seed <= (LONG ? 200 : 10); seed++) {
      RandomGenerator crashes = new Random(seed);
      Trial trial = new Trial(seed, Crash.POWER_LOSS);
      for (int i = 0; i < 60; i++) trial.live(50, 1 + crashes.nextInt(150));
    }
  }

  @Test
  void intermittentDiskFailuresNeverLoseAnAcknowledgedChange() throws IOException {
    for (long seed = 1; seed <= (LONG ? 200 : 10); seed++) {
      RandomGenerator crashes = new Random(seed);
      Trial trial = new Trial(seed, Crash.POWER_LOSS);
      trial.syncFails = () -> crashes.nextInt(12) == 0;
      for (int i = 0; i < 60; i++) trial.live(50, 1 + crashes.nextInt(150));
    }
  }

  /** One disk, and the replies that its users got. */
  private static final class Trial {
    private final long seed;
    private final Crash crash;
    private final Random random;
    private final RandomCommands commands;
    private final MemoryDisk disk = new MemoryDisk();

    /**
     * The states that the next start may find: that of the last reply, and those of later commands.
     */
    private final List<CatalogState> possible = new ArrayList<>(List.of(CatalogFixtures.EMPTY));

    /** The run that got each epoch of a volume. */
    private final Map<String, String> epochHolders = new HashMap<>();

    /** Whether the next sync fails. */
    private BooleanSupplier syncFails = () -> false;

    Trial(long seed, Crash crash) {
      this.seed = seed;
      this.crash = crash;
      this.random = new Random(seed);
      this.commands = new RandomCommands(random);
    }

    /**
     * Starts the catalog and sends it commands. It crashes at the given disk operation, and another
     * start is checked. Returns the number of disk operations.
     */
    long live(int count, long crashAt) throws IOException {
      AtomicLong operations = new AtomicLong();
      disk.beforeEachOperation(operation -> {
        if (operations.incrementAndGet() == crashAt) crash();
        if (operation.startsWith("flush") && syncFails.getAsBoolean()) {
          disk.failNextFlush(operation.substring("flush ".length()));
        }
      });
      try {
        FileCatalogStore store = open();
        for (int i = 0; i < count; i++) executeNext(store);
      } catch (ProcessDiedError | IOException expected) {
        // The intended crash, or a start that could not write.
      }
      disk.killProcess();
      disk.beforeEachOperation(operation -> {});
      disk.clearFaults();
      open();
      disk.killProcess();
      return operations.get();
    }

    private void crash() {
      switch (crash) {
        case POWER_LOSS -> disk.powerLoss(random);
        case PROCESS_DEATH -> disk.killProcess();
      }
    }

    private FileCatalogStore open() throws IOException {
      FileCatalogStore store = CatalogFixtures.open(disk.directory("/catalog"), "g", LOG_BYTES_MAX);
      assertThat(store.state()).as("seed %d", seed).isIn(possible);
      settle(store.state());
      return store;
    }

    private void executeNext(FileCatalogStore store) {
      Command.ForCatalogLeader command = commands.next(store.state());
      possible.add(decide(store.state(), command).next());
      try {
        remember(store.decideAndCommit(state -> decide(state, command)));
        settle(store.state());
      } catch (IOException expected) {
        // There was no reply, so the change may or may not exist.
      }
    }

    private void remember(Reply reply) {
      if (!(reply instanceof Reply.Reserved(Reservation given))) return;
      String run = given.originalRunId() + given.operation();
      String before = epochHolders.put(given.volume() + "/" + given.epoch(), run);
      assertThat(before).as("seed %d: %s was issued twice", seed, given).isIn(null, run);
    }

    private void settle(CatalogState state) {
      possible.clear();
      possible.add(state);
    }
  }
}
