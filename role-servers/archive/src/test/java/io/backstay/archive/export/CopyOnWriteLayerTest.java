package io.backstay.archive.export;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Directory;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Client writes on top of a point, and their state after various failures. */
class CopyOnWriteLayerTest {
  private final CopyOnWriteFixture fixture = new CopyOnWriteFixture(new MemoryDisk());

  @BeforeEach
  void open() throws IOException {
    fixture.create();
    fixture.open();
  }

  @Test
  void aPartiallyWrittenBlockKeepsTheRestOfThePointsData() throws IOException {
    fixture.write(4096 + 512, 512);
    fixture.write(3 * 4096 + 1024, 4 * 4096);
    fixture.check();
    assertThat(fixture.isChanged(0)).isFalse();
    assertThat(fixture.isChanged(1)).isTrue();
    assertThat(fixture.isChanged(2)).isFalse();
    for (int block = 3; block < 8; block++) assertThat(fixture.isChanged(block)).isTrue();
    assertThat(fixture.isChanged(8)).isFalse();
  }

  @Test
  void theLastBlockMayBeShorter() throws IOException {
    fixture.write(CopyOnWriteFixture.SIZE_BYTES - 512, 512);
    fixture.check();
    fixture.trim(CopyOnWriteFixture.SIZE_BYTES - 1024, 1024);
    fixture.check();
  }

  /** Rule L7. */
  @Test
  void trimmedOrZeroedRangesReadAsZeroesEvenOverThePointsData() throws IOException {
    fixture.trim(512, 3 * 4096);
    fixture.writeZeroes(6 * 4096 - 512, 1024);
    fixture.check();
    fixture.write(4096, 512);
    fixture.check();
  }

  @Test
  void unflushedWritesSurviveAProcessCrash() throws IOException {
    Random random = new Random(3);
    for (int life = 0; life < 10; life++) {
      for (int i = 0; i < 20; i++) fixture.changeRandomly(random);
      fixture.processDeath();
      fixture.open();
      fixture.check();
    }
  }

  @Test
  void flushedWritesSurviveAPowerLoss() throws IOException {
    Random random = new Random(4);
    for (int life = 0; life < 30; life++) {
      for (int i = 0; i < 20; i++) fixture.changeRandomly(random);
      fixture.flush();
      fixture.powerLoss(random);
      fixture.open();
      fixture.check();
    }
  }

  /** Rule L3. */
  @Test
  void aFailedFlushStopsWritesAndTheNextProcessServesNothing() throws IOException {
    for (String failing : new String[] {"data", "map"}) {
      fixture.create();
      fixture.open();
      fixture.write(0, 8192);
      fixture.flush();
      fixture.write(16384, 4096);
      fixture.disk().failNextFlush(CopyOnWriteFixture.PATH + "/" + failing);
      assertThatThrownBy(fixture::flush).hasMessageContaining("cannot flush");
      assertThatThrownBy(fixture::flush).as("not retried").hasMessageContaining("failed before");
      assertThatThrownBy(() -> fixture.write(0, 512)).hasMessageContaining("failed before");
      fixture.processDeath();
      assertThatThrownBy(fixture::open).hasMessageContaining("close the export");
      fixture.powerLoss(new Random(5));
      fixture.open();
      fixture.check();
    }
  }

  @Test
  void aFullDiskRefusesAWriteAndKeepsEarlierWrites() throws IOException {
    fixture.write(0, 4096);
    fixture.disk().capacity(0);
    assertThatThrownBy(() -> fixture.write(20480, 4096)).isInstanceOf(NoSpaceException.class);
    fixture.check();
    fixture.disk().capacity(Long.MAX_VALUE);
    fixture.write(20480, 4096);
    fixture.flush();
    fixture.check();
  }

  @Test
  void aFlushThatHitAFullDiskIsRetriedAndNothingIsTorn() throws IOException {
    Random random = new Random(6);
    for (int i = 0; i < 40; i++) {
      fixture.create();
      fixture.open();
      for (int block = 0; block < 8; block++) {
        fixture.write(block * 4096L, 4096);
        fixture.write(CopyOnWriteFixture.SECOND_PAGE + block * 4096L, 4096);
        if (random.nextBoolean()) {
          fixture.disk().failWrites(CopyOnWriteFixture.PATH + "/map", 8192, 16384);
          assertThatThrownBy(fixture::flush).isInstanceOf(IOException.class);
          fixture.disk().clearFaults();
        }
        if (random.nextBoolean()) fixture.flush();
      }
      fixture.powerLoss(random);
      fixture.open();
      fixture.check();
    }
  }

  @Test
  void missingOrTruncatedFilesAreNotServed() throws IOException {
    for (String file : List.of("live", "map", "data")) {
      fixture.processDeath();
      Directory files = fixture.disk().directory(CopyOnWriteFixture.PATH);
      files.delete(file);
      files.createDevice(file, 1 << 20).close();
      assertThatThrownBy(fixture::open).hasMessageContaining(file + " has 1048576 bytes");
    }
    fixture.disk().directory(CopyOnWriteFixture.PATH).delete("data");
    assertThatThrownBy(fixture::open).hasMessageContaining("data is missing");
  }
}
