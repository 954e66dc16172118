package io.backstay.wlog;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.CaseSampler;
import io.backstay.wlog.PackHeaderReader.EmptyPaddingPolicy;
import io.backstay.wlog.RedoScanner.Result;
import io.backstay.wlog.RedoScanner.TornPack;
import io.backstay.wlog.RingWriter.WrittenRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RedoScannerTest {
  private static final int SEEDS = CaseSampler.isSoak() ? 600 : 150;
  private static final int SALT = 0x5eed;

  @Test
  void aWalbLogDeviceYieldsItsImage() throws IOException {
    byte[] device = WlogSamples.read("ldev512.img");
    SuperSector sector = SuperSectorPair.read(ByteBuffer.wrap(device).position(4096)).validSector();
    assertThat(sector.name()).isEqualTo("smpl");
    assertThat(sector.ringBlocks()).isEqualTo(110);
    assertThat(sector.writtenLsid()).isEqualTo(2070);
    assertThat(sector.layout()).isEqualTo(LogLayout.forDevice(512, device.length));
    PackHeaderReader reader =
        new PackHeaderReader(512, sector.salt(), EmptyPaddingPolicy.MAY_BE_EMPTY);
    byte[] image = new byte[65536];
    List<Long> packs = new ArrayList<>();
    RedoScanner.Sink sink =
        new RedoScanner.Sink() {
          @Override
          public void onRecord(PackHeader pack, LogRecord record, ByteBuffer blocks) {
            WlogSamples.apply(record, blocks, image, WlogSamples.DiscardMode.ZERO);
          }

          @Override
          public void onPackEnd(PackHeader pack) {
            packs.add(pack.lsid());
          }
        };
    Result result =
        new RedoScanner(sector.layout(), reader, WlogSamples.ring(device)).scan(2070, sink);
    assertThat(packs).containsExactly(2070L, 2089L, 2090L, 2096L);
    assertThat(result.lsid()).isEqualTo(2118);
    assertThat(result.found()).startsWith("sector type 0");
    assertThat(WlogSamples.sha256(image))
        .isEqualTo("46ff81d2d1656ad12469f178522d5246ddd45eba07d3ff87c5864b5171ddbaa2");
  }

  @Test
  void anIntactLogIsScannedToItsEndAcrossLapsAndSessions() throws IOException {
    for (int seed = 0; seed < SEEDS / 3; seed++) {
      Random random = new Random(seed);
      RingWriter log = log(random);
      long from = log.lsid();
      log.records.clear();
      while (log.lsid() - from < log.layout.ringBlocks() / 2) log.pack(6);
      ScanOutcome scanOutcome = walk(log, from);
      assertThat(scanOutcome.records).as("seed %d", seed).isEqualTo(log.records);
      assertThat(scanOutcome.end.lsid()).as("seed %d", seed).isEqualTo(log.lsid());
      assertThat(scanOutcome.end.torn()).as("seed %d", seed).isEmpty();
    }
  }

  @Test
  void aTornLogYieldsAPrefixOfWhatWasWritten() throws IOException {
    for (int seed = 0; seed < SEEDS; seed++) {
      Random random = new Random(seed);
      RingWriter log = log(random);
      long from = log.lsid();
      log.records.clear();
      int durablePacks = random.nextInt(4);
      for (int i = 0; i < durablePacks; i++) log.pack(6);
      long durableLsid = log.lsid();
      int durable = log.records.size();
      byte[] before = log.device.clone();
      while (log.lsid() - from < log.layout.ringBlocks() / 2) log.pack(6);
      tear(log, before, durableLsid, random);

      ScanOutcome scanOutcome = walk(log, from);

      int kept = scanOutcome.records.size();
      assertThat(kept).as("seed %d", seed).isBetween(durable, log.records.size());
      assertThat(scanOutcome.records).as("seed %d", seed).isEqualTo(log.records.subList(0, kept));
      assertThat(scanOutcome.end.lsid()).as("seed %d", seed).isBetween(durableLsid, log.lsid());
      assertKeptHeaderEndsTheLog(seed, log, from, scanOutcome);
    }
  }

  /** After the torn pack's header is replaced, the log is complete and gives the same result. */
  private void assertKeptHeaderEndsTheLog(
      int seed, RingWriter log, long from, ScanOutcome scanOutcome) throws IOException {
    if (scanOutcome.end.torn().flatMap(TornPack::validPrefix).isEmpty()) return;
    PackHeader kept = scanOutcome.end.torn().flatMap(TornPack::validPrefix).get();
    assertThat(kept.nextPackLsid()).isEqualTo(scanOutcome.end.lsid());
    int at = (int) log.layout.physicalOffsetBytes(kept.lsid());
    kept.write(ByteBuffer.wrap(log.device).position(at), SALT);
    // The next block may or may not contain data; as in rule L5, it is overwritten with zeroes.
    int next = (int) log.layout.physicalOffsetBytes(kept.nextPackLsid());
    Arrays.fill(log.device, next, next + log.layout.blockBytes(), (byte) 0);
    ScanOutcome again = walk(log, from);
    assertThat(again.records).as("seed %d", seed).isEqualTo(scanOutcome.records);
    assertThat(again.end.torn()).as("seed %d", seed).isEmpty();
    assertThat(again.end.lsid()).as("seed %d", seed).isEqualTo(scanOutcome.end.lsid());
  }

  @Test
  void theLeadingRecordsOfTheTornPackAreKept() throws IOException {
    RingWriter log =
        new RingWriter(
            LogLayout.forDevice(4096, 400_000), SALT, new byte[400_000], 0, new Random(1));
    PackHeader pack = log.pack(1);
    while (pack.records().size() < 4) pack = log.pack(6);
    LogRecord third = pack.records().get(2);
    log.device[(int) log.layout.physicalOffsetBytes(pack.lsidOf(third)) + 100]++;
    ScanOutcome scanOutcome = walk(log, 0);
    assertThat(scanOutcome.end.torn()).contains(new TornPack(pack, 2));
    assertThat(scanOutcome.end.lsid()).isEqualTo(pack.truncatedTo(2).nextPackLsid());
    assertThat(scanOutcome.end.found())
        .startsWith("record 2 of the pack at lsid " + pack.lsid())
        .contains("does not match checksum");
  }

  @Test
  void aScanStopsAtItsLimitAndDeliversNoPackThatExtendsPastIt() throws IOException {
    Random random = new Random(3);
    RingWriter log = log(random);
    long from = log.lsid();
    long middle = log.pack(6).nextPackLsid();
    log.pack(6);
    RedoScanner scan =
        new RedoScanner(
            log.layout,
            new PackHeaderReader(log.layout.blockBytes(), SALT, EmptyPaddingPolicy.FILLED),
            WlogSamples.ring(log.device));
    assertThat(scan.scan(from, middle, (_, _, _) -> {}).lsid()).isEqualTo(middle);
    Result before = scan.scan(from, middle + 1, (_, _, _) -> {});
    assertThat(before.lsid()).isEqualTo(middle);
    assertThat(before.found()).contains("beyond the scan limit");
  }

  /** A ring with remnants of an earlier session and earlier laps. */
  private static RingWriter log(Random random) {
    int blockBytes = random.nextBoolean() ? 512 : 4096;
    int bytes = blockBytes * (300 + random.nextInt(200)) + random.nextInt(blockBytes);
    LogLayout layout = LogLayout.forDevice(blockBytes, bytes);
    byte[] device = new byte[bytes];
    long start = random.nextInt(1000);
    RingWriter other = new RingWriter(layout, SALT + 1, device, start, random);
    for (int i = 0; i < 20; i++) other.pack(6);
    RingWriter log = new RingWriter(layout, SALT, device, start, random);
    int packs = random.nextInt(60);
    for (int i = 0; i < packs; i++) log.pack(6);
    return log;
  }

  /** Sectors that were written from an lsid on, and may not have reached the device. */
  private static void tear(RingWriter log, byte[] before, long fromLsid, Random random) {
    int chance = 1 + random.nextInt(100);
    for (long lsid = fromLsid; lsid < log.lsid(); lsid++) {
      for (int sector = 0; sector < log.layout.blockBytes(); sector += 512) {
        int at = (int) log.layout.physicalOffsetBytes(lsid) + sector;
        if (random.nextInt(chance) == 0) System.arraycopy(before, at, log.device, at, 512);
      }
    }
  }

  private record ScanOutcome(List<WrittenRecord> records, Result end) {}

  private static ScanOutcome walk(RingWriter log, long from) throws IOException {
    List<WrittenRecord> records = new ArrayList<>();
    PackHeaderReader reader =
        new PackHeaderReader(log.layout.blockBytes(), SALT, EmptyPaddingPolicy.FILLED);
    Result result =
        new RedoScanner(log.layout, reader, WlogSamples.ring(log.device))
            .scan(
                from,
                (pack, record, blocks) -> {
                  byte[] content = new byte[record.dataBytes()];
                  blocks.get(content);
                  records.add(
                      new WrittenRecord(pack.lsidOf(record), record, WlogSamples.sha256(content)));
                });
    return new ScanOutcome(records, result);
  }
}
