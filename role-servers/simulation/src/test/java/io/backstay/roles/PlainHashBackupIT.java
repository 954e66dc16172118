package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageInspector;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Points of a plain volume that contain only the differences from the previous point (rule H6). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class PlainHashBackupIT {
  private static final int BYTES = 6 * MIB + 8192 + 512;
  private static final int HOURS_IN_YEAR = 8760;
  private static final int BLOCK = 64 << 10;
  private static final String IMAGE = "/state/volumes/vol0/image-000000";

  private final InMemoryGroup group = new InMemoryGroup();
  private final Random random = new Random(3);
  private final Map<Long, byte[]> history = new HashMap<>();
  private byte[] content;
  private long epoch = 1;

  private void begin() throws Exception {
    group.start();
    content = group.addVolume(BYTES, 1);
    full();
  }

  @AfterEach
  void stop() {
    group.killAll();
  }

  private void change(int offset, int length) throws Exception {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    put(offset, bytes);
  }

  private void put(int offset, byte[] bytes) throws Exception {
    System.arraycopy(bytes, 0, content, offset, bytes.length);
    ByteBuffer buffer = BufferPool.allocateAligned(bytes.length).put(bytes).flip();
    try (BlockDevice device = group.storage.disk.devices().openWritable(InMemoryGroup.SOURCE)) {
      device.write(offset, buffer);
      device.flush();
    }
  }

  private long full() throws Exception {
    return recordPoint(sent("a0", new Work.FullBackup("a0", group.archive.address, 0)));
  }

  private long hash() throws Exception {
    return recordPoint(hashed());
  }

  private WorkResult.BackedUp hashed() throws Exception {
    return sent("a0", new Work.HashBackup("a0", group.archive.address, 0));
  }

  private long recordPoint(WorkResult.BackedUp done) {
    history.put(done.gid(), content.clone());
    return done.gid();
  }

  private WorkResult.BackedUp sent(String archive, Work work) throws Exception {
    return (WorkResult.BackedUp) done(group.storage, archive, work);
  }

  private WorkResult done(InMemoryGroup.Server server, String name, Work work) throws Exception {
    String operation = "run%d/%s".formatted(++epoch, name);
    server.start(operation, epoch, work);
    OperationReport report = server.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return report.result().orElseThrow();
  }

  private static List<Point> points(InMemoryGroup.Server archive) throws Exception {
    Reply reply = archive.service.handle(InMemoryGroup.WORKER, new Command.ListPoints("vol0"));
    return ((Reply.Points) reply).points();
  }

  /** Checks that there are exactly these gids, each with the data of its moment. */
  private void assertPoints(InMemoryGroup.Server archive, Long... gids) throws Exception {
    assertThat(points(archive)).extracting(Point::gid).containsExactly(gids);
    for (long gid : gids) assertRestored(archive, gid);
  }

  private void assertRestored(InMemoryGroup.Server archive, long gid) throws Exception {
    String path = "/restore/%d-%d".formatted(gid, ++epoch);
    done(
        archive,
        "restore",
        new Work.Restore(
            gid,
            archive.host,
            Optional.empty(),
            path,
            Work.OverwriteMode.ONLY_EMPTY,
            0,
            Optional.empty()));
    assertThat(InMemoryGroup.read(archive.disk, path))
        .as("gid %d", gid)
        .isEqualTo(history.get(gid));
  }

  /**
   * The history resembles that of a VM's disk without retention. Ten of its points are restored.
   */
  @Test
  @Timeout(value = 20, unit = TimeUnit.MINUTES)
  @Tag("campaign")
  void aYearOfHourlyBackupsIsRestoredAfterARestart() throws Exception {
    group.start();
    content = group.addVolume(MIB, 1);
    full();
    for (int hour = 1; hour <= HOURS_IN_YEAR; hour++) {
      change(random.nextInt(16) * BLOCK, 4096);
      WorkResult.BackedUp done = hashed();
      if (hour % 876 == 0) recordPoint(done);
    }
    group.archive.killAndRestart();
    LoggedVolumeFixture.await(() ->
        group.archive.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes())
                instanceof Reply.Volumes all
            && all.volumes().getFirst().newestPoint().isPresent());
    assertThat(history).hasSize(11);
    for (long gid : history.keySet()) assertRestored(group.archive, gid);
  }

  @Test
  void onlyDifferencesAreSentAndEachPointMatchesTheSource() throws Exception {
    begin();
    change(MIB + 4096, 4096);
    put(3 * MIB, new byte[MIB]);
    WorkResult.BackedUp second = hashed();
    assertThat(second.bytesRead()).isEqualTo(BYTES);
    assertThat(second.bytesSent()).isLessThanOrEqualTo(MIB);
    assertThat(second.proof()).isEqualTo(Point.ConsistencyProof.UNCHANGED);
    recordPoint(second);
    change(BYTES - 4096 - 512, 4096);
    hash();
    assertThat(hashed().bytesSent()).isZero();
    history.put(3L, content.clone());
    assertThat(points(group.archive))
        .allMatch(point -> point.clean() && point.proof() == Point.ConsistencyProof.UNCHANGED);
    assertPoints(group.archive, 0L, 1L, 2L, 3L);
    group.archive.killAndRestart();
    assertPoints(group.archive, 0L, 1L, 2L, 3L);
    full();
    change(0, 4096);
    hash();
    assertPoints(group.archive, 0L, 1L, 2L, 3L, 4L, 5L);
  }

  /** The stored hashes of the image are enough (rule H4). */
  @Test
  void theImageIsNotReadWhereNothingDiffers() throws Exception {
    begin();
    List<String> reads = Collections.synchronizedList(new ArrayList<>());
    group.archive.disk.beforeEachOperation(operation -> {
      if (operation.startsWith("read ") && operation.endsWith(IMAGE + "/000000"))
        reads.add(operation);
    });
    assertThat(hashed().bytesSent()).isZero();
    long end = group.archive.disk.directory(IMAGE).sizeBytes("000000");
    int table = ImageInspector.TABLE_BYTES;
    assertThat(reads)
        .containsOnly("read %d+%d %s/000000".formatted(end - 2L * table, table, IMAGE));
  }

  /** Rule H4: only the 64 KiB blocks that differ are sent. */
  @Test
  void scatteredSmallChangesSendOnlyAFewBlocks() throws Exception {
    begin();
    for (int pass = 0; pass < 2; pass++) {
      for (int i = 0; i < 6; i++) change(i * MIB + 3 * BLOCK + pass * 8192, 4096);
      WorkResult.BackedUp done = hashed();
      assertThat(done.bytesSent()).isEqualTo(6 * BLOCK);
      recordPoint(done);
    }
    assertPoints(group.archive, 0L, 1L, 2L);
  }

  /** Rule H4: the hash of the range distinguishes them. */
  @Test
  void differentBlocksWithTheSameChecksumAreNotConfused() throws Exception {
    begin();
    change(0, 6 * BLOCK);
    hash();
    int at = 5 * BLOCK;
    int[] before = Payload.checksumsOf(ByteBuffer.wrap(content, at, BLOCK));
    byte[] changed = Arrays.copyOfRange(content, at, at + BLOCK);
    // The polynomial of CRC32C. Adding a multiple of it does not change the checksum.
    long polynomial = Long.reverse(0x11EDC6F41L) >>> Long.SIZE - 33;
    for (int i = 0; i < 5; i++) changed[i] ^= (byte) (polynomial >>> 8 * i);
    put(at, changed);
    assertThat(Payload.checksumsOf(ByteBuffer.wrap(content, at, BLOCK))).isEqualTo(before);
    hash();
    assertPoints(group.archive, 0L, 1L, 2L);
  }

  /** A bitmap would skip the damaged range, because the guest did not write it (rule V3). */
  @Test
  void aBitmapIsNotUsedWhileStoredDataIsDamaged() throws Exception {
    begin();
    group.storage.disk.reportChanges(offset -> offset < MIB ? offset : BYTES);
    change(0, 4096);
    WorkResult.BackedUp first = hashed();
    assertThat(first.bytesRead()).isEqualTo(MIB);

    ImageInspector.flipBit(group.archive.disk, IMAGE, 4 * MIB + 100, 1);
    group.archive.start("verify", ++epoch, new Work.Verify(first.gid(), 0));
    assertThat(InMemoryGroup.errorCode(group.archive.await("verify")))
        .isEqualTo(ErrorCode.VERIFICATION_FAILED);
    WorkResult.BackedUp second = hashed();
    assertThat(second.bytesRead()).isEqualTo(BYTES);
    done(group.archive, "verify", new Work.Verify(second.gid(), 0));
  }

  /** The bitmap starts at the last backup, which went to another archive (rule V3). */
  @Test
  void aBitmapIsNotUsedForAnArchiveWithAnOlderPoint() throws Exception {
    beginAtTwoArchives();
    group.otherArchive.disk.directory("/restore").list();
    long shared = full();
    done(group.archive, "replicate", RecordFixtures.replicate("a1", 0));
    change(MIB, 4096);
    hash();
    group.storage.disk.reportChanges(_ -> BYTES);
    long newest = recordPoint(sent("a1", new Work.HashBackup("a1", group.otherArchive.address, 0)));
    assertPoints(group.otherArchive, shared, newest);
  }

  /** Rule L10. */
  @Test
  void aSourceWrittenDuringTheBackupCreatesNoPoint() throws Exception {
    begin();
    change(MIB, 4096);
    boolean[] written = new boolean[1];
    group.archive.saying =
        message -> {
          if (!(message instanceof Message.ImageResume) || written[0]) return;
          written[0] = true;
          try {
            change(4 * MIB, 4096);
          } catch (Exception e) {
            throw new IllegalStateException(e);
          }
        };
    group.storage.start("run/hash", 3, new Work.HashBackup("a0", group.archive.address, 0));
    OperationReport report = group.storage.await("run/hash");
    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.SOURCE_CHANGED);
    assertPoints(group.archive, 0L);
  }

  @Test
  void anApplyAndADeletionLeaveTheOtherPointsUnchanged() throws Exception {
    begin();
    for (int i = 0; i < 4; i++) {
      change(i * MIB, 8192);
      hash();
    }
    done(
        group.archive,
        "apply",
        new Work.Apply(1, Optional.of(InMemoryGroup.grant("apply", "1", "a"))));
    assertPoints(group.archive, 1L, 2L, 3L, 4L);
    done(
        group.archive,
        "delete",
        new Work.DeletePoint(3, Optional.of(InMemoryGroup.grant("delete-point", "3", "d"))));
    assertPoints(group.archive, 1L, 2L, 4L);
    change(2 * MIB, 8192);
    hash();
    group.archive.killAndRestart();
    assertPoints(group.archive, 1L, 2L, 4L, 5L);
  }

  /** Diffs between the points that are kept are merged, and unneeded images are deleted. */
  @Test
  void aPolicyThinsOutThePoints() throws Exception {
    begin();
    for (int i = 0; i < 3; i++) {
      change(i * MIB, 8192);
      hash();
    }
    full();
    for (int i = 0; i < 3; i++) {
      change(i * MIB, 4096);
      hash();
    }
    RetentionPolicy lastTwo = new RetentionPolicy(2, Duration.ZERO, 0, 0, 0, 0, 0, ZoneOffset.UTC);
    done(group.archive, "set", InMemoryGroup.setRetentionWork(lastTwo, "set"));
    done(group.archive, "retain", new Work.Retain());
    // The day's first point, the point whose image the last two need, and the last two.
    assertPoints(group.archive, 0L, 4L, 6L, 7L);
  }

  private void beginAtTwoArchives() throws Exception {
    group.start();
    group.otherArchive.start();
    content = new byte[BYTES];
    group.storage.disk.devices().create(InMemoryGroup.SOURCE, BYTES).close();
    change(0, MIB);
    VolumeRecord record =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(BYTES)
            .device(InMemoryGroup.SOURCE)
            .storage("s0")
            .archives(List.of("a0", "a1"))
            .primary("a0")
            .build();
    for (InMemoryGroup.Server server : List.of(group.archive, group.otherArchive, group.storage))
      done(server, "add", InMemoryGroup.addWork(record));
  }

  /** Rule H6: archives do not ask each other, but no two of them issue the same gid. */
  @Test
  void separateBackupsToSeveralArchivesNeverReuseAGid() throws Exception {
    beginAtTwoArchives();
    Set<Long> gids = new HashSet<>();
    for (int i = 0; i < 2; i++) {
      for (InMemoryGroup.Server archive : List.of(group.archive, group.otherArchive)) {
        Work work =
            i == 0
                ? new Work.FullBackup(archive.self.name(), archive.address, 0)
                : new Work.HashBackup(archive.self.name(), archive.address, 0);
        assertThat(gids.add(sent(archive.self.name(), work).gid())).isTrue();
      }
    }
  }

  /** As after a forced change of the primary archive (rules J4, R6): no archive loses a point. */
  @Test
  void twoArchivesThatDivergedKeepThePointsOfBoth() throws Exception {
    beginAtTwoArchives();
    long shared = full();
    done(group.archive, "replicate", RecordFixtures.replicate("a1", 0));
    change(MIB, 4096);
    long former = hash();
    change(2 * MIB, 4096);
    Work other = new Work.HashBackup("a1", group.otherArchive.address, 0);
    long newer = recordPoint(sent("a1", other));
    done(group.otherArchive, "replicate", RecordFixtures.replicate("a0", 0));
    assertPoints(group.archive, shared, former, newer);
    change(3 * MIB, 4096);
    long newest = hash();
    group.archive.killAndRestart();
    assertPoints(group.archive, shared, former, newer, newest);
    done(
        group.archive,
        "apply",
        new Work.Apply(newer, Optional.of(InMemoryGroup.grant("apply", "" + newer, "a"))));
    assertPoints(group.archive, shared, former, newer, newest);
  }

  /** A gid means the same point at each archive. */
  @Test
  void pointsAreReplicatedUnchanged() throws Exception {
    begin();
    group.otherArchive.disk.directory("/restore").list();
    group.otherArchive.start();
    VolumeRecord record =
        VolumeRecord.builder()
            .version(2)
            .volume("vol0")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(BYTES)
            .device(InMemoryGroup.SOURCE)
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .build()
            .withReplica("a1");
    done(group.storage, "set", new Work.SetVolume(InMemoryGroup.signed(record)));
    done(group.archive, "set", new Work.SetVolume(InMemoryGroup.signed(record)));
    done(group.otherArchive, "add", InMemoryGroup.addWork(record));
    change(MIB, 4096);
    long second = hash();
    replicate(WorkResult.ReplicationMethod.FULL, 0L, second);
    change(2 * MIB, 4096);
    long third = hash();
    replicate(WorkResult.ReplicationMethod.DIFFS, 0L, second, third);
    long fourth = full();
    change(3 * MIB, 4096);
    long fifth = hash();
    replicate(WorkResult.ReplicationMethod.BRIDGE, 0L, second, third, fourth, fifth);
    assertThat(points(group.otherArchive))
        .extracting(Point::gid, Point::time, Point::proof)
        .isEqualTo(
            points(group.archive).stream()
                .map(point ->
                    org.assertj.core.api.Assertions.tuple(point.gid(), point.time(), point.proof()))
                .toList());
  }

  private void replicate(WorkResult.ReplicationMethod kind, Long... gids) throws Exception {
    var done =
        (WorkResult.Replicated) done(group.archive, "replicate", RecordFixtures.replicate("a1", 0));
    assertThat(done.method()).isEqualTo(kind);
    assertPoints(group.otherArchive, gids);
  }
}
