package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.NOON;
import static io.backstay.catalog.CatalogFixtures.UNSIGNED;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.OperationKind;
import io.backstay.platform.Directory;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Rule G10: runs leave nothing in the catalog permanently. */
class OldCatalogIT {
  private static final int VOLUMES = 10;
  private static final long LOG_BYTES_MAX = 64 << 10;

  private final MemoryDisk disk = new MemoryDisk();
  private FileCatalogStore store;
  private Instant now = NOON;

  @Test
  void theCatalogStaysSmallWhileRunsComeAndGo() throws IOException {
    staysSmall(1100, 1);
  }

  @Test
  @Tag("campaign")
  void theCatalogIsSmallAfterAHundredThousandRunsInFiveYears() throws IOException {
    staysSmall(100_000, 10);
  }

  /** The last epoch of each name is kept forever (rule K2). */
  @Test
  void theNumberOfVolumeNamesIsLimited() throws IOException {
    Map<String, Long> epochs = new HashMap<>();
    for (int i = 0; i < CatalogCommandEvaluator.EPOCHS_MAX; i++) epochs.put("vol" + i, 1L);
    var snapshot =
        new CatalogState.Snapshot(
            CatalogFixtures.HISTORY,
            "g",
            List.of(),
            List.of(),
            List.of(),
            epochs,
            Map.of(),
            null,
            null,
            Optional.empty(),
            null,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    CatalogState full = CatalogState.of(snapshot, 1);
    assertThat(
            CatalogFixtures.decide(
                    full, CatalogFixtures.reserve("new", OperationKind.ADD_VOLUME, "r"))
                .reply())
        .isInstanceOf(Reply.Refused.class);
    CatalogFixtures.reservationOf(
        CatalogFixtures.decide(full, CatalogFixtures.reserve("vol7", OperationKind.ADD_VOLUME, "r"))
            .reply());
  }

  /**
   * @param destroyingEvery one run in this many may destroy data, so the catalog remembers its end
   */
  private void staysSmall(int runs, int destroyingEvery) throws IOException {
    store = CatalogFixtures.open(directory(), "g", LOG_BYTES_MAX);
    for (int run = 0; run < runs; run++, now = now.plus(Duration.ofMinutes(26))) {
      String volume = "vol" + run % VOLUMES;
      OperationKind kind =
          run < VOLUMES
              ? OperationKind.ADD_VOLUME
              : run % destroyingEvery == 0 ? OperationKind.APPLY : OperationKind.HASH_BACKUP;
      String id = new UUID(0, run).toString();
      long epoch =
          CatalogFixtures.reservationOf(answer(CatalogFixtures.reserve(volume, kind, id))).epoch();
      if (run < VOLUMES)
        answer(new Command.WriteVolumeRecord(epoch, CatalogFixtures.record(volume, 1)));
      answer(new Command.ReleaseReservation(volume, epoch));
    }
    CatalogState before = store.state();
    disk.powerLoss(new Random(1));
    assertThat(FileCatalogStore.read(directory(), "g")).contains(before);
    assertThat(before.reservations()).isEmpty();
    assertThat(before.ended()).hasSize(CatalogState.ENDED_RETAINED_MIN);
    long bytes = 0;
    for (String name : directory().list()) bytes += directory().sizeBytes(name);
    assertThat(directory().list()).hasSizeLessThan(6);
    assertThat(bytes).isLessThan(300 << 10);
  }

  private Directory directory() {
    return disk.directory("/catalog");
  }

  private Reply answer(Command.ForCatalogLeader command) throws IOException {
    Reply reply =
        store.decideAndCommit(
            state -> CatalogCommandEvaluator.decide(state, command, now, UNSIGNED));
    assertThat(reply).isNotInstanceOf(Reply.Refused.class);
    return reply;
  }
}
