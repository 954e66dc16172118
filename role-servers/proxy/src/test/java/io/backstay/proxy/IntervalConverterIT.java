package io.backstay.proxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.diff.BufferedDiffInput;
import io.backstay.diff.SortedDiffReader;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.proxy.IntervalConverter.ConvertedDiff;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.PackBuilder;
import io.backstay.wlog.PackHeader;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.WalbChecksum;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class IntervalConverterIT {
  private static final LogSession SESSION =
      new LogSession(1, new SessionUuid(1, 2), Optional.of(5L), 100);
  private static final int SALT = 77;
  private static final int MIB_SECTORS = 2048;

  private final MemoryDisk disk = new MemoryDisk();
  private final Directory directory = disk.directory("/spool");
  private final Random random = new Random(3);
  private final ByteBuffer log = BufferPool.allocateAligned(ProxyService.INTERVAL_BYTES_MAX);
  private long lsid = 100;

  @Test
  void theWdiffIsTheSameHoweverManyThreadsCompress() throws Exception {
    for (int i = 0; i < 60; i++) writes(20);
    byte[] alone = converted(1, IntervalConverter.EXTENTS_MAX);
    assertThat(alone.length).isGreaterThan(3 << 20);
    assertThat(converted(4, IntervalConverter.EXTENTS_MAX)).isEqualTo(alone);
  }

  @Test
  void aWdiffMergedFromRunsEqualsOneWrittenDirectly() throws Exception {
    for (int i = 0; i < 30; i++) {
      writes(5);
      discards(10, 64, 1 + random.nextInt(40));
    }
    assertThat(converted(2, 50)).isEqualTo(converted(2, IntervalConverter.EXTENTS_MAX));
  }

  /**
   * The wdiff has 70 MiB of records, more than the log and more than all the memory for a
   * conversion.
   */
  @Test
  void discardsOfAnyNumberAndSizeAreConverted() throws Exception {
    int packs = 600;
    for (int i = 0; i < packs; i++) discards(127, 1 << 17, 31 * MIB_SECTORS);
    Spool spool = spool();
    try (ConvertedDiff made = convert(spool, 2, IntervalConverter.EXTENTS_MAX)) {
      assertThat(made.sidecar().fileBytes()).isGreaterThan(70L << 20);
      spool.add(made);
      SortedDiffReader reader =
          new SortedDiffReader(
              BufferedDiffInput.of(
                  "it", directory.openDevice(made.diff().fileName()), made.sidecar()));
      long sectors = 0;
      for (var next = reader.next(); next.isPresent(); next = reader.next()) {
        assertThat(next.get().kind()).isEqualTo(Kind.DISCARD);
        sectors += next.get().sectors();
      }
      assertThat(sectors).isEqualTo(packs * 127L * 31 * MIB_SECTORS);
    }
  }

  @Test
  void onlyTheWdiffAndItsSidecarRemain() throws Exception {
    for (int i = 0; i < 10; i++) discards(20, 64, 3);
    Spool spool = spool();
    try (ConvertedDiff made = convert(spool, 2, 50)) {
      spool.add(made);
      assertThat(directory.list())
          .containsExactlyInAnyOrder(made.diff().fileName(), made.sidecar().fileName());
    }
  }

  @Test
  void aDamagedLogLeavesNothingBehind() throws Exception {
    for (int i = 0; i < 10; i++) discards(20, 64, 3);
    writes(3);
    log.put(log.position() - 10, (byte) ~log.get(log.position() - 10));
    Spool spool = spool();
    assertThatThrownBy(() -> convert(spool, 2, 50)).isInstanceOf(MalformedLogException.class);
    assertThat(directory.list()).isEmpty();
  }

  private byte[] converted(int compressors, int extentsMax) throws Exception {
    Spool spool = spool();
    try (ConvertedDiff made = convert(spool, compressors, extentsMax)) {
      made.draft().rename("converted");
      return directory.read("converted");
    }
  }

  private Spool spool() throws IOException {
    return Spool.open("vol0", directory, Env.system());
  }

  private ConvertedDiff convert(Spool spool, int compressors, int extentsMax) throws Exception {
    BufferPool pool = new BufferPool(1, ConversionBuffers.bytes(compressors));
    try (ConversionBuffers memory = new ConversionBuffers(pool.acquire(), compressors)) {
      return new IntervalConverter(record(), spool, Env.system(), extentsMax)
          .convert(interval(), memory);
    }
  }

  private LogInterval interval() throws InterruptedException {
    BufferPool.Lease lease = new BufferPool(1, ProxyService.INTERVAL_BYTES_MAX).acquire();
    lease.buffer().put(log.duplicate().flip()).flip();
    return new LogInterval(SESSION, SALT, cut(100, 5), cut(lsid, 6), lease);
  }

  private static Cut cut(long lsid, long gid) {
    return RecordFixtures.cut(
        1,
        lsid,
        gid,
        Instant.parse("2026-11-21T08:00:00Z"),
        Optional.empty(),
        false,
        Optional.empty());
  }

  private static VolumeRecord record() {
    return VolumeRecord.builder()
        .version(1)
        .volume("vol0")
        .kind(VolumeKind.LOGGED)
        .sizeBytes(1L << 50)
        .device("/data")
        .storage("s0")
        .archives(List.of("a0"))
        .primary("a0")
        .log(Optional.of(RecordFixtures.writeLogConfig("/log", 32 << 20, 1 << 20)))
        .shipping(Optional.of(ShippingSettings.defaults(List.of("p0"))))
        .build();
  }

  /** Adds a pack of discards with this distance and length. */
  private void discards(int count, int step, int sectors) {
    PackBuilder pack = new PackBuilder(LogLayout.LOG_BLOCK, lsid);
    long at = (lsid - 100) * 127 * step;
    for (int i = 0; i < count; i++) pack.addDiscard(at + (long) i * step, sectors);
    add(pack, ByteBuffer.allocate(0));
  }

  /** Adds a pack of writes of a few KiB, anywhere in 64 MiB. */
  private void writes(int count) {
    PackBuilder pack = new PackBuilder(LogLayout.LOG_BLOCK, lsid);
    ByteBuffer data = ByteBuffer.allocateDirect(count * 16384);
    for (int i = 0; i < count; i++) {
      byte[] content = new byte[4096 * (1 + random.nextInt(4))];
      random.nextBytes(content);
      // Half of the data is compressible.
      java.util.Arrays.fill(content, 0, content.length / 2, (byte) i);
      int checksum = WalbChecksum.of(ByteBuffer.wrap(content), SALT);
      pack.addWrite(8L * random.nextInt(16384), content.length / 512, checksum);
      data.put(content);
    }
    add(pack, data.flip());
  }

  private void add(PackBuilder pack, ByteBuffer data) {
    PackHeader header = pack.build();
    header.write(log.slice(log.position(), LogLayout.LOG_BLOCK), SALT);
    log.position(log.position() + LogLayout.LOG_BLOCK);
    log.put(data);
    lsid = header.nextPackLsid();
  }
}
