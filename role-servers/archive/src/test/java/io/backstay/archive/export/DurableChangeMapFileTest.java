package io.backstay.archive.export;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.DeviceProvider.CacheMode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;

/**
 * Rule X8, copy-on-write: the flushed version of each page of the map survives an interrupted
 * write.
 */
class DurableChangeMapFileTest {
  private final MemoryDisk disk = new MemoryDisk();
  private Random random;
  private DurableChangeMapFile file;

  @BeforeEach
  void create(RepetitionInfo repetition) throws IOException {
    random = new Random(repetition.getCurrentRepetition());
    disk.directory("/state").createDevice("map", DurableChangeMapFile.sizeBytes(2)).close();
    disk.directory("/state").sync();
    open();
  }

  private void open() throws IOException {
    BlockDevice device = disk.devices().openExclusive("/state/map", CacheMode.CACHED);
    file = DurableChangeMapFile.open(device);
  }

  private int version() throws IOException {
    return file.read(0).map(page -> (int) page[300]).orElse(0);
  }

  /** Bits that differ in each version. */
  private static long[] page(int version) {
    long[] page = new long[ChangeMapPage.WORDS];
    Arrays.fill(page, version);
    return page;
  }

  private void write(int version) throws IOException {
    file.write(Map.of(0, page(version)));
  }

  private int versionAfterLossOfPower() throws IOException {
    disk.powerLoss(random);
    open();
    return version();
  }

  @RepeatedTest(40)
  void aTornVersionLeavesThePreviousOneIntact() throws IOException {
    int durable = 0;
    for (int version = 1; version < 6; version++) {
      write(version);
      assertThat(versionAfterLossOfPower()).isIn(durable, version);
      durable = version();
      write(version + 10);
      file.flush();
      durable = version + 10;
    }
    assertThat(versionAfterLossOfPower()).isEqualTo(durable);
  }

  @RepeatedTest(40)
  void anUnflushedVersionIsRewrittenInPlace() throws IOException {
    write(1);
    file.flush();
    for (int version = 2; version < 5; version++) write(version);
    assertThat(versionAfterLossOfPower()).isBetween(1, 4);
  }

  @RepeatedTest(40)
  void unflushedDataOfADeadProcessIsFlushedBeforeTheNextVersion() throws IOException {
    write(1);
    file.flush();
    write(2);
    disk.killProcess();
    open();
    assertThat(version()).isEqualTo(2);
    write(3);
    assertThat(versionAfterLossOfPower()).isIn(2, 3);
  }

  /** Rule L3. */
  @RepeatedTest(40)
  void dataOfAFailedFlushIsRewrittenBeforeTheNextVersion() throws IOException {
    write(1);
    file.flush();
    write(2);
    disk.failNextFlush("/state/map");
    assertThatThrownBy(file::flush).isInstanceOf(IOException.class);
    disk.killProcess();
    open();
    write(3);
    assertThat(versionAfterLossOfPower()).isIn(2, 3);
  }

  @RepeatedTest(1)
  void aPageWithNoIntactVersionIsNotMistakenForAnEmptyOne() throws IOException {
    for (int version = 1; version < 3; version++) {
      write(version);
      file.flush();
    }
    file.close();
    try (BlockDevice device = disk.devices().openExclusive("/state/map", CacheMode.CACHED)) {
      for (int place = 0; place < 2; place++)
        device.write(
            100 + place * ChangeMapPage.SIZE_BYTES, ByteBuffer.allocateDirect(8).putLong(0, -1));
    }
    assertThatThrownBy(this::open)
        .hasMessageContaining("page 0 of")
        .hasMessageContaining("damaged");
  }
}
