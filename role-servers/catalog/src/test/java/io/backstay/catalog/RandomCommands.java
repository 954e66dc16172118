package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.*;

import io.backstay.model.ConcurrencyRules;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.ScheduleRecord;
import io.backstay.wire.Command;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Random commands that are often valid: few volumes and servers, epochs and versions close to the
 * stored ones, and repeated runs.
 */
final class RandomCommands {
  private static final List<OperationKind> RESERVING =
      Arrays.stream(OperationKind.values()).filter(ConcurrencyRules::needsReservation).toList();

  private final RandomGenerator random;

  RandomCommands(RandomGenerator random) {
    this.random = random;
  }

  Command.ForCatalogLeader next(CatalogState state) {
    String volume = "vol" + random.nextInt(4);
    return switch (random.nextInt(12)) {
      case 0 -> new Command.ReadCatalog();
      case 1 -> {
        String name = "a" + random.nextInt(3);
        long version =
            Optional.ofNullable(state.servers().get(name))
                .map(CatalogState.ServerEntry::version)
                .orElse(0L);
        yield new Command.WriteServer(server(name, random.nextInt(100)), near(version));
      }
      case 2, 3 -> {
        long version =
            Optional.ofNullable(state.volumes().get(volume))
                .map(volumeEntry -> volumeEntry.record().version())
                .orElse(0L);
        yield new Command.WriteVolumeRecord(
            epoch(state, volume), record(volume, Math.max(1, near(version + 1))));
      }
      case 4 -> new Command.RemoveVolumeRecord(epoch(state, volume), volume);
      case 5, 6 -> new Command.ReleaseReservation(volume, epoch(state, volume));
      case 7 -> {
        String name = "nightly" + random.nextInt(2);
        long version =
            Optional.ofNullable(state.schedules().get(name))
                .map(ScheduleRecord::version)
                .orElse(0L);
        yield new Command.WriteSchedule(schedule(name, near(version), random.nextBoolean()));
      }
      case 8 -> new Command.RemoveSchedule("nightly" + random.nextInt(2));
      default -> {
        Optional<Long> holder =
            state.reservationsOf(volume).stream().map(Reservation::epoch).findFirst();
        String run = "r" + random.nextInt(6);
        OperationKind kind = RESERVING.get(random.nextInt(RESERVING.size()));
        yield random.nextBoolean()
            ? reserve(volume, kind, run)
            : supersede(volume, kind, run, near(holder.orElse(1L)));
      }
    };
  }

  private long epoch(CatalogState state, String volume) {
    return near(state.lastEpoch(volume));
  }

  /** Usually the value itself. */
  private long near(long value) {
    return Math.max(0, random.nextInt(5) > 0 ? value : value + random.nextInt(-2, 3));
  }
}
