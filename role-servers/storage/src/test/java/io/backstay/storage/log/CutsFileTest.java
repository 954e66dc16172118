package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import io.backstay.storage.log.CutStore.CutSpec;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class CutsFileTest {
  private static final Instant NOON = Instant.parse("2026-03-01T12:00:00Z");

  private final MemoryDisk disk = new MemoryDisk();

  private Directory directory() {
    return disk.directory("/server/vol0");
  }

  /** Session 3 with cuts of gid 10 to 14 at lsids 100 to 140. */
  private CutStore some() throws IOException {
    CutStore.create(directory(), new SessionUuid(1, 2), 0);
    CutStore cuts = CutStore.open(directory(), new Random(1));
    cuts.beginSession(new LogSession(3, new SessionUuid(3, 4), Optional.of(10L), 100), NOON);
    for (int i = 1; i < 5; i++) cuts.record(List.of(wanted(100 + 10 * i, NOON.plusSeconds(i))));
    return cuts;
  }

  private static CutSpec wanted(long lsid, Instant time) {
    return new CutSpec(
        lsid, time, Optional.empty(), false, Optional.empty(), Optional.empty(), 4096);
  }

  private List<Long> gids(CutStore cuts) {
    return cuts.sessionStatus().cuts().stream().map(Cut::gid).toList();
  }

  @Test
  void recordedCutsSurviveAPowerLoss() throws IOException {
    LogSessionStatus before = some().sessionStatus();
    disk.powerLoss(new Random(1));
    assertThat(CutStore.open(directory(), new Random(1)).sessionStatus()).isEqualTo(before);
    assertThat(gids(CutStore.open(directory(), new Random(1))))
        .containsExactly(10L, 11L, 12L, 13L, 14L);
  }

  /**
   * Rule M1: gids are consecutive. Rule M4: times never decrease, even if the clock is set back.
   */
  @Test
  void gidsIncreaseByOneAndTimesNeverDecrease() throws IOException {
    CutStore cuts = some();
    List<Cut> made =
        cuts.record(List.of(wanted(140, NOON.minusSeconds(100)), wanted(150, NOON.plusSeconds(9))));
    assertThat(made).extracting(Cut::gid).containsExactly(15L, 16L);
    assertThat(made)
        .extracting(Cut::time)
        .containsExactly(NOON.plusSeconds(4), NOON.plusSeconds(9));
    assertThatThrownBy(() -> cuts.record(List.of(wanted(149, NOON))))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void aTornTailIsTruncated() throws IOException {
    some();
    byte[] whole = directory().read(CutsFile.NAME);
    for (int length = whole.length - 1; length > whole.length - 60; length--) {
      directory().writeAtomically(CutsFile.NAME, Arrays.copyOf(whole, length));
      CutStore cuts = CutStore.open(directory(), new Random(1));
      assertThat(gids(cuts)).containsExactly(10L, 11L, 12L, 13L);
      cuts.record(List.of(wanted(145, NOON)));
      assertThat(gids(CutStore.open(directory(), new Random(1))))
          .containsExactly(10L, 11L, 12L, 13L, 14L);
    }
  }

  /**
   * Rule M1. Regression test: only the later of several cuts survived, which looked like damage.
   */
  @Test
  void cutsMadeTogetherSurviveAPowerLossAtomically() throws IOException {
    Optional<String> label = Optional.of("l".repeat(Cut.LABEL_CHARACTERS_MAX));
    for (int seed = 0; seed < 200; seed++) {
      CutStore cuts = some();
      List<CutSpec> many = new ArrayList<>();
      for (int i = 0; i < CutsFileEntry.CUTS_MAX; i++)
        many.add(new CutSpec(150 + i, NOON, Optional.empty(), true, label, Optional.empty(), 4096));
      disk.failNextFlush("/server/vol0/cuts");
      assertThatThrownBy(() -> cuts.record(many)).isInstanceOf(IOException.class);
      disk.powerLoss(new Random(seed));
      assertThat(CutStore.open(directory(), new Random(1)).count()).isIn(5, 5 + many.size());
      directory().delete(CutsFile.NAME);
    }
  }

  @Test
  void moreCutsThanFitInOneEntryAreAlsoRecordedTogether() throws IOException {
    CutStore cuts = some();
    List<CutSpec> many = new ArrayList<>();
    for (int i = 0; i < 3 * CutsFileEntry.CUTS_MAX; i++) many.add(wanted(150 + i, NOON));
    cuts.record(many);
    disk.powerLoss(new Random(1));
    assertThat(CutStore.open(directory(), new Random(1)).sessionStatus())
        .isEqualTo(cuts.sessionStatus());
  }

  @Test
  void damageBeforeAValidEntryIsRefused() throws IOException {
    some();
    byte[] whole = directory().read(CutsFile.NAME);
    whole[CutsFile.HEADER_BYTES + 40] ^= 1;
    directory().writeAtomically(CutsFile.NAME, whole);
    assertThatThrownBy(() -> CutStore.open(directory(), new Random(1)))
        .hasMessageContaining("the entry at byte 16 is invalid");
    whole[3] ^= 1;
    directory().writeAtomically(CutsFile.NAME, whole);
    assertThatThrownBy(() -> CutStore.open(directory(), new Random(1)))
        .hasMessageContaining("header");
    directory().delete(CutsFile.NAME);
    assertThatThrownBy(() -> CutStore.open(directory(), new Random(1)))
        .hasMessageContaining("missing");
  }

  /** Rule M1: an unsynced cut was never visible, so its gid can be reused for another position. */
  @Test
  void theFileIsRewrittenAfterAFailedSync() throws IOException {
    CutStore cuts = some();
    disk.failNextFlush("/server/vol0/cuts");
    assertThatThrownBy(() -> cuts.record(List.of(wanted(150, NOON))))
        .isInstanceOf(IOException.class);
    assertThat(gids(cuts)).containsExactly(10L, 11L, 12L, 13L, 14L);
    Cut again = cuts.record(List.of(wanted(160, NOON))).getFirst();
    assertThat(again.gid()).isEqualTo(15);
    disk.powerLoss(new Random(2));
    assertThat(CutStore.open(directory(), new Random(1)).newest()).contains(again);
  }

  /**
   * Rule M1: data that the previous process did not sync is readable, but may be lost in a power
   * failure.
   */
  @Test
  void cutsThatWereReadAreMadeDurableBeforeTheyAreReported() throws IOException {
    some();
    byte[] whole = directory().read(CutsFile.NAME);
    directory().writeAtomically(CutsFile.NAME, Arrays.copyOf(whole, whole.length - 20));
    try (AppendFile file = directory().openForAppend(CutsFile.NAME)) {
      file.append(ByteBuffer.wrap(whole, whole.length - 20, 20));
    }
    disk.killProcess();
    Optional<Cut> newest = CutStore.open(directory(), new Random(1)).newest();
    disk.powerLoss(new Random(3));
    assertThat(CutStore.open(directory(), new Random(1)).newest()).isEqualTo(newest);
  }

  /** Rule M2. */
  @Test
  void noGidIsReusedEvenAfterALocalSession() throws IOException {
    CutStore cuts = some();
    cuts.beginSession(new LogSession(4, new SessionUuid(5, 6), Optional.empty(), 200), NOON);
    CutStore again = CutStore.open(directory(), new Random(1));
    assertThat(again.sessionStatus().cuts()).isEmpty();
    assertThat(again.isRetainingLog()).isFalse();
    assertThat(again.lastGid()).contains(14L);
    LogSession next = new LogSession(5, new SessionUuid(7, 8), Optional.of(14L), 300);
    assertThatThrownBy(() -> again.beginSession(next, NOON))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void obsoleteCutsAreLeftOutOfTheNextFile() throws IOException {
    CutStore cuts = some();
    cuts.removeBelow(130);
    long before = directory().read(CutsFile.NAME).length;
    for (int i = 0; i < 12_000; i++) {
      cuts.record(List.of(wanted(200 + i, NOON)));
      if (i % 100 == 0) cuts.removeBelow(200 + i);
    }
    assertThat(directory().read(CutsFile.NAME).length - before).isLessThan(2 << 20);
    assertThat(CutStore.open(directory(), new Random(1)).newest()).isEqualTo(cuts.newest());
  }

  @Test
  void theFileFormatNeverChanges() throws IOException {
    CutStore.create(directory(), new SessionUuid(1, 2), 7);
    assertThat(HexFormat.of().formatHex(directory().read(CutsFile.NAME)))
        .isEqualTo(
            "424b53544355545301000000a611d367424b43555f00000099f49259bf6773657373696f6ebf666e756d6265"
                + "7200647575696478203030303030303030303030303030303130303030303030303030303030303032"
                + "686669727374476964f66966697273744c73696407ff63637574f6686f766572666c6f77f6ff");
  }
}
