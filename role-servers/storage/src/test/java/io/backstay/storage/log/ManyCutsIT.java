package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.Directory;
import io.backstay.storage.log.CutStore.CutSpec;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Rules G1 and G10: the cuts of a storage whose proxies are unreachable. */
class ManyCutsIT {
  private static final String FILE = "/vol0/cuts";

  private final MemoryDisk disk = new MemoryDisk();
  private final Random random = new Random(1);
  private final List<Cut> model = new ArrayList<>();
  private CutStore cuts;

  @BeforeEach
  void begin() throws IOException {
    CutStore.create(directory(), new SessionUuid(1, 2), 0);
    open();
    cuts.beginSession(session(1, 10), Instant.EPOCH);
    model.add(cuts.newest().orElseThrow());
  }

  private static LogSession session(int number, long gid) {
    return new LogSession(number, new SessionUuid(3, number), Optional.of(gid), 0);
  }

  private Directory directory() {
    return disk.directory("/vol0");
  }

  private void open() throws IOException {
    cuts = CutStore.open(directory(), random);
  }

  /** Some of the cuts have the same lsid. */
  private void record(int count) throws IOException {
    for (int left = count; left > 0; ) {
      List<CutSpec> some = new ArrayList<>();
      long lsid = model.getLast().lsid();
      for (int i = Math.min(left, 1 + random.nextInt(CutsFileEntry.CUTS_MAX)); i > 0; i--, left--) {
        lsid += random.nextInt(3);
        some.add(
            new CutSpec(
                lsid,
                Instant.EPOCH,
                Optional.empty(),
                false,
                Optional.empty(),
                Optional.empty(),
                4096));
      }
      model.addAll(cuts.record(some));
    }
  }

  private void forgetBelow(long lsid) throws IOException {
    cuts.removeBelow(lsid);
    model.removeIf(cut -> cut.lsid() < lsid);
  }

  private void assertAllInOrder() throws IOException {
    List<Cut> found = new ArrayList<>();
    for (Optional<Cut> cut = cuts.oldest(); cut.isPresent(); cut = cuts.nextAfter(cut.get()))
      found.add(cut.get());
    assertThat(found).isEqualTo(model);
    assertThat(cuts.count()).isEqualTo(model.size());
    assertThat(cuts.sessionStatus().cuts()).hasSizeLessThanOrEqualTo(RetainedCuts.RECENT_MAX);
  }

  @Test
  void threeDaysOfCutsStayOnDiskAndAreSentInOrderAfterARestart() throws IOException {
    record(52_000);
    disk.powerLoss(random);
    open();
    assertAllInOrder();
    forgetBelow(model.getLast().lsid());
    record(1);
    assertThat(directory().sizeBytes(CutsFile.NAME)).isLessThan(4096);
  }

  @Test
  void cutsOnDiskSurviveFailedWritesAndLossesOfPower() throws IOException {
    for (int round = 0; round < 12; round++) {
      record(random.nextInt(500));
      if (random.nextBoolean()) forgetBelow(model.get(random.nextInt(model.size()) / 2).lsid());
      if (random.nextBoolean()) {
        // The first failure hits an append or a publish; the second hits a publish.
        for (String path : List.of(FILE, random.nextBoolean() ? "/vol0" : FILE + ".tmp")) {
          record(path.equals(FILE) ? 2 : 0);
          disk.failNextFlush(path);
          assertThatThrownBy(() -> record(2 * CutsFileEntry.CUTS_MAX))
              .isInstanceOf(IOException.class);
          assertAllInOrder();
        }
        record(1);
      }
      if (random.nextInt(4) == 0) {
        disk.powerLoss(random);
        open();
        // The released position is recorded in the log, not in the cuts file.
        cuts.removeBelow(model.getFirst().lsid());
      }
      assertAllInOrder();
    }
  }

  /** Rule P3. */
  @Test
  void aDifferentCutWithAnOldGidIsDetected() throws IOException {
    record(1000);
    Cut own = model.get(100);
    assertThat(cuts.isNewerOrDivergent(own)).isFalse();
    assertThat(
            cuts.isNewerOrDivergent(
                RecordFixtures.cut(
                    1,
                    own.lsid(),
                    own.gid(),
                    Instant.EPOCH.plusSeconds(1),
                    Optional.empty(),
                    false,
                    Optional.empty())))
        .isTrue();
  }

  /** Rule L6: otherwise clients would wait forever when the log is full. */
  @Test
  void damagedOldCutsAreAnErrorButPreventNeitherAnOverflowNorANewSession() throws IOException {
    record(1000);
    open(); // The next change writes a new file.
    disk.flipBit(FILE, 20_000, 1);
    assertThatThrownBy(this::assertAllInOrder).isInstanceOf(DamagedCutsException.class);
    cuts.recordOverflow(0, Instant.EPOCH);
    cuts.beginSession(session(2, 5000), Instant.EPOCH);
    open();
    assertThat(cuts.sessionStatus().cuts()).extracting(Cut::gid).containsExactly(5000L);
  }

  /**
   * Regression test: every start counted obsolete cuts as needed, so the file could grow without
   * limit.
   */
  @Test
  void frequentRestartsDoNotLetTheFileGrow() throws IOException {
    for (int start = 0; start < 10; start++) {
      open();
      record(1);
      forgetBelow(model.getLast().lsid());
      record(2000);
    }
    open();
    assertThat(cuts.count()).isLessThan(CutsFile.OBSOLETE_MAX + 2 * 2001);
  }
}
