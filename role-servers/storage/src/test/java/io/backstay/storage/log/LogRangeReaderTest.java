package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.KillableEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.nbd.BlockingExportClient;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.PackBuilder;
import io.backstay.wlog.PackHeader;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.SuperSector;
import io.backstay.wlog.WalbChecksum;
import io.backstay.wlog.WlogItem;
import io.backstay.wlog.WlogReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class LogRangeReaderTest {
  private static final int BYTES = 1 << 20;
  private static final int RING_BLOCKS = 3000;
  private static final int SALT = 0xfeed;

  private final MemoryDisk disk = new MemoryDisk();
  private final KillableEnv time = new KillableEnv();
  private final List<PackHeader> written = new ArrayList<>();
  private final List<PackHeader> extracted = new ArrayList<>();
  private LogDevice log;
  private BlockDevice device;

  @AfterEach
  void endItsThreads() {
    disk.killProcess();
    time.killProcess();
  }

  @Test
  void theWlogsBetweenCutsGiveTheImageAtEachCut() throws Exception {
    disk.addBlockDevice("/dev/log", 64 << 20);
    disk.addBlockDevice("/dev/data", BYTES);
    LogContext context =
        FakeLogContexts.of(disk, time, new LogSettings(1 << 20, Duration.ofHours(1)));
    // More than half of the log stays free, so no checkpoint discards any of it.
    LoggedVolume.formatLog(context, BYTES);
    LoggedVolume volume = LoggedVolume.open(context, false);
    BlockingExportClient client = new BlockingExportClient(volume);
    LogRangeReader extract = volume.newLogReader();
    Random random = new Random(11);
    byte[] model = new byte[BYTES];
    byte[] image = new byte[BYTES];
    ByteArrayOutputStream wlogs = new ByteArrayOutputStream();
    long begin = 0;
    for (int cut = 0; cut < 12; cut++) {
      for (int i = random.nextInt(40); i >= 0; i--) change(client, model, random);
      assertThat(client.flush()).isZero();
      long end = volume.logWatermarks().durable();
      ByteArrayOutputStream one = new ByteArrayOutputStream();
      extract.writeWlog(begin, end, Channels.newChannel(one));
      replay(one.toByteArray(), image);
      assertThat(Arrays.mismatch(image, model)).as("cut %d", cut).isEqualTo(-1);
      wlogs.writeBytes(one.toByteArray());
      begin = end;
    }
    byte[] again = new byte[BYTES];
    replay(wlogs.toByteArray(), again);
    assertThat(again).as("all of them as one stream").isEqualTo(model);
    volume.stop();
  }

  private static void change(BlockingExportClient client, byte[] model, Random random) {
    int offset = random.nextInt(BYTES / 512 - 1) * 512;
    int length = Math.min(BYTES - offset, 512 * (1 + random.nextInt(200)));
    if (random.nextInt(5) == 0) {
      assertThat(client.trim(offset, length, false)).isZero();
      Arrays.fill(model, offset, offset + length, (byte) 0);
      return;
    }
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    assertThat(client.write(offset, bytes, false)).isZero();
    System.arraycopy(bytes, 0, model, offset, length);
  }

  private static void replay(byte[] wlog, byte[] image) throws IOException {
    WlogReader reader = new WlogReader(Channels.newChannel(new ByteArrayInputStream(wlog)));
    for (Optional<WlogItem> next = reader.next(); next.isPresent(); next = reader.next()) {
      if (!(next.get() instanceof WlogItem.IoRecord io)) continue;
      int offset = (int) io.record().offsetSectors() * 512;
      int length = (int) io.record().sizeSectors() * 512;
      switch (io.record().kind()) {
        case NORMAL -> io.blocks().get(0, image, offset, length);
        case DISCARD -> Arrays.fill(image, offset, offset + length, (byte) 0);
        case PADDING -> {}
      }
    }
  }

  @Test
  void packsAreDeliveredInOrderEvenAcrossTheEndOfTheRing() throws IOException {
    fill(2 * RING_BLOCKS + 500);
    long begin = firstRetainedLsid();
    extract(position(begin)).forEachPack(begin, end(), (pack, _) -> extracted.add(pack));
    assertThat(extracted).isEqualTo(packsFrom(begin)).hasSizeGreaterThan(5);
    assertThat(written).anyMatch(pack -> pack.paddingCount() > 0);
    assertThat(extracted)
        .as("a pack wraps")
        .anyMatch(pack -> pack.sizeBytes() / 4096 > log.layout().blocksToRingEnd(pack.lsid()));
  }

  /** Rule L6. */
  @Test
  void logDiscardedDuringAReadIsNotDelivered() throws IOException {
    fill(RING_BLOCKS - 200);
    int[] asked = {0};
    LogRangeReader extract =
        new LogRangeReader(
            log, () -> position(asked[0]++ == 0 ? 0 : written.getFirst().nextPackLsid()));
    assertThatThrownBy(() -> extract.forEachPack(0, end(), (pack, _) -> extracted.add(pack)))
        .isInstanceOfSatisfying(
            LogDiscardedException.class,
            e -> assertThat(e.oldestLsid()).isEqualTo(written.getFirst().nextPackLsid()))
        .hasMessageContaining("requested the log from lsid 0,");
    assertThat(extracted).isEmpty();
  }

  /** Rule L6. */
  @Test
  void logThatIsNoLongerRetainedIsRefused() throws IOException {
    fill(RING_BLOCKS - 200);
    assertThatThrownBy(
            () -> extract(position(1)).forEachPack(0, end(), (pack, _) -> extracted.add(pack)))
        .isInstanceOf(LogDiscardedException.class);
    assertThat(extracted).isEmpty();
  }

  @Test
  void damageIsReportedOnlyWhileTheLogIsRetained() throws IOException {
    fill(RING_BLOCKS - 200);
    PackHeader pack = written.get(written.size() / 2);
    ByteBuffer other = BufferPool.allocateAligned(4096);
    device.write(log.layout().physicalOffsetBytes(pack.lsid() + 1), other);
    assertThatThrownBy(
            () -> extract(position(0)).forEachPack(0, end(), (header, _) -> extracted.add(header)))
        .isInstanceOf(MalformedLogException.class)
        .hasMessageContaining("lsid %d: ".formatted(pack.lsid() + 1));
    assertThat(extracted).isEqualTo(written.subList(0, extracted.size()));
    int[] asked = {0};
    LogRangeReader late = new LogRangeReader(log, () -> position(asked[0]++ == 0 ? 0 : end()));
    assertThatThrownBy(() -> late.forEachPack(pack.lsid(), end(), (_, _) -> {}))
        .isInstanceOf(LogDiscardedException.class);
  }

  @Test
  void anEndThatIsNotBetweenPacksOrNotDurableIsRefused() throws IOException {
    fill(RING_BLOCKS - 200);
    LogRangeReader extract = extract(position(0));
    assertThatThrownBy(() -> extract.forEachPack(0, end() - 1, (_, _) -> {}))
        .isInstanceOf(MalformedLogException.class)
        .hasMessageContaining("a pack that ends at " + end());
    assertThatThrownBy(() -> extract.forEachPack(0, end() + 1, (_, _) -> {}))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("durable up to " + end());
    assertThatThrownBy(() -> extract.forEachPack(end(), end(), (_, _) -> {}))
        .isInstanceOf(IllegalArgumentException.class);
  }

  private LogRangeReader extract(LogWatermarks position) {
    return new LogRangeReader(log, () -> position);
  }

  private LogWatermarks position(long oldest) {
    return new LogWatermarks(oldest, oldest, end(), end(), RING_BLOCKS, false);
  }

  private long end() {
    return written.getLast().nextPackLsid();
  }

  /** The first pack that has not been overwritten. */
  private long firstRetainedLsid() {
    return written.stream()
        .mapToLong(PackHeader::lsid)
        .filter(lsid -> lsid >= end() - RING_BLOCKS)
        .findFirst()
        .orElseThrow();
  }

  private List<PackHeader> packsFrom(long begin) {
    return written.stream().filter(pack -> pack.lsid() >= begin).toList();
  }

  /**
   * Writes packs from lsid 0 on, up to the maximum size, until this number of blocks is written.
   */
  private void fill(long blocks) throws IOException {
    long bytes = (RING_BLOCKS + 3L) * 4096;
    disk.addBlockDevice("/dev/log", bytes);
    device = disk.devices().openExclusive("/dev/log", CacheMode.DIRECT);
    LogLayout layout = LogLayout.forDevice(4096, bytes);
    log =
        LogDevice.format(
            device,
            SuperSector.forEmptyLog(layout, SALT, new SessionUuid(3, 4), "vol0", 0, 1 << 20));
    Random random = new Random(5);
    for (long lsid = 0; lsid < blocks; lsid = end()) written.add(pack(lsid, random));
  }

  private PackHeader pack(long lsid, Random random) throws IOException {
    PackBuilder pack = new PackBuilder(4096, lsid);
    ByteBuffer bytes = BufferPool.allocateAligned(LogRingAllocator.PACK_BLOCKS_MAX * 4096);
    int target = 1 + random.nextInt(LogRingAllocator.PACK_BLOCKS_MAX - 1);
    while (pack.dataBlockCount() < target && pack.freeRecordSlots() > 1) {
      int count = Math.min(256, target - pack.dataBlockCount());
      long padding = log.layout().paddingBlocks(pack.nextLsid(), count);
      if (padding > 0 && (pack.isPadded() || padding + count > target - pack.dataBlockCount())) {
        count = (int) Math.min(count, padding);
        padding = 0;
      }
      if (padding > 0) pack.addPadding(padding);
      byte[] content = new byte[count * 4096];
      random.nextBytes(content);
      int at = (int) (pack.nextLsid() - lsid) * 4096;
      bytes.put(at, content);
      pack.addWrite(0, count * 8, WalbChecksum.of(bytes, at, content.length, SALT));
      if (random.nextInt(4) == 0) pack.addDiscard(0, 8);
    }
    PackHeader header = pack.build();
    header.write(bytes.clear(), SALT);
    log.write(lsid, bytes.rewind().limit((int) header.sizeBytes()));
    return header;
  }
}
