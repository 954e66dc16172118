package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.NOON;
import static io.backstay.catalog.CatalogFixtures.UNSIGNED;
import static io.backstay.catalog.CatalogFixtures.reservationOf;
import static io.backstay.catalog.CatalogFixtures.reserve;
import static io.backstay.catalog.CatalogFixtures.schedule;
import static io.backstay.catalog.CatalogFixtures.server;
import static io.backstay.catalog.CatalogFixtures.stateAfter;
import static io.backstay.catalog.CatalogFixtures.stateWithVolume;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.ManualEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.OperationKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Directory;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A catalog that has lost its files resumes from another server's copy (rule P9). */
class CatalogCopyImporterTest {
  private final Directory directory = new MemoryDisk().directory("/catalog");

  private CatalogState begun() throws Exception {
    return FileCatalogStore.open(
            directory,
            "g",
            Long.MAX_VALUE,
            () ->
                CatalogCopyImporter.initialState(directory, UNSIGNED, new ManualEnv(NOON, 1))
                    .orElseThrow())
        .state();
  }

  @Test
  void aRecoveredCatalogMatchesTheCopyAndReusesNoNumbers() throws Exception {
    CatalogState before =
        stateAfter(
            stateWithVolume("vol0"),
            new Command.WriteServer(server("a0", 1), 0),
            new Command.WriteSchedule(schedule("nightly", 0, false)));
    copyOf(before).store(directory);
    // These changes are missing in the copy.
    CatalogState lost = before;
    for (int i = 0; i < 100; i++) {
      lost = stateAfter(lost, reserve("vol0", OperationKind.FULL_BACKUP, "run" + i));
      lost = stateAfter(lost, new Command.ReleaseReservation("vol0", lost.lastEpoch("vol0")));
    }

    CatalogState begun = begun();
    assertThat(begun.servers()).isEqualTo(before.servers());
    assertThat(begun.schedules()).isEqualTo(before.schedules());
    VolumeRecord record = begun.volumes().get("vol0").record();
    assertThat(record.withVersion(1))
        .isEqualTo(
            before.volumes().get("vol0").record().withGroupHistory(begun.history()).withVersion(1));
    assertThat(record.version()).isGreaterThan(1L << 31);
    assertThat(begun.revision()).isGreaterThan(lost.revision());
    CatalogState next = stateAfter(begun, reserve("vol0", OperationKind.FULL_BACKUP, "new"));
    assertThat(next.lastEpoch("vol0")).isGreaterThan(lost.lastEpoch("vol0"));
    // From now on, the catalog uses its own files.
    assertThat(begun()).isEqualTo(begun);
  }

  /** The original catalog may still be running, for example if this is a rehearsal (rule J1). */
  @Test
  void aRecoveredCatalogStartsAHistoryThatForksAtTheCopy() throws Exception {
    CatalogState before = stateWithVolume("vol0");
    copyOf(before).store(directory);
    CatalogState begun = begun();
    assertThat(begun.catalogVersion().includes(before.catalogVersion())).isTrue();
    CatalogState original = stateAfter(before, reserve("vol0", OperationKind.FULL_BACKUP, "run"));
    assertThat(begun.catalogVersion().includes(original.catalogVersion())).isFalse();
    assertThat(original.catalogVersion().includes(begun.catalogVersion())).isFalse();
  }

  /** It is possible that no backup of the volume has run since the recovery. */
  @Test
  void aVolumeCanBeDeletedImmediately() throws Exception {
    copyOf(stateWithVolume("vol0")).store(directory);
    Command.ReserveVolume deletion = reserve("vol0", OperationKind.DELETE_VOLUME, "run");
    assertThat(reservationOf(CatalogFixtures.decide(begun(), deletion).reply()).volume())
        .isEqualTo("vol0");
  }

  /** Rule C4. */
  @Test
  void aCopyWhoseRecordsWereAlteredStartsNoCatalog() throws Exception {
    Reply.CatalogRecords honest = copyOf(stateWithVolume("vol0")).records();
    Reply.CatalogRecords forged =
        honest.withVolumes(stateWithVolume("vol1").records().volumeRecords(), List.of());
    new CatalogCopy(NOON, forged).store(directory);

    assertThatThrownBy(this::begun).hasMessageContaining("does not match its signature");
  }

  private static CatalogCopy copyOf(CatalogState state) {
    Reply.CatalogRecords records = state.records();
    return new CatalogCopy(
        NOON, records.withProof(UNSIGNED.sign(Cbor.write(CatalogDigest.of(records)))));
  }
}
