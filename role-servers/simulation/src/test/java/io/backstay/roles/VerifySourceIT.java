package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VerifySourceRequest;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.transfer.RangeHash;
import io.backstay.wire.Command;
import io.backstay.wire.ComputeSourceHashes;
import io.backstay.wire.Reply;
import io.backstay.wire.SourceHashes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An archive proves that a restore would give the same data as the source (rule P13). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class VerifySourceIT {
  private static final int BYTES = 12 * MIB;
  private static final int PLAIN_BYTES = 6 * MIB + 8192 + 512;

  private final InMemoryGroup group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
  private final LoggedVolumeFixture source = new LoggedVolumeFixture(group, BYTES);
  private int runs;

  private void beginLogged() throws Exception {
    group.start();
    group.proxy.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.fill();
    source.backUp("run/backup");
  }

  @AfterEach
  void stop() {
    group.killAll();
  }

  private OperationReport compare() throws Exception {
    String operation = "compare%d/a0".formatted(++runs);
    group.archive.start(operation, 0, new VerifySourceRequest(0));
    return group.archive.await(operation);
  }

  private WorkResult.SourceVerified result() throws Exception {
    OperationReport report = compare();
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return (WorkResult.SourceVerified) report.result().orElseThrow();
  }

  private Optional<java.time.Instant> proven() throws Exception {
    Reply reply = group.archive.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst().archive().orElseThrow().proven();
  }

  /** A client that writes everywhere until it is stopped. */
  private FutureTask<Void> writing(AtomicBoolean over) {
    FutureTask<Void> writing =
        new FutureTask<>(() -> {
          while (!over.get()) {
            source.write(1);
            InMemoryGroup.pause();
          }
          return null;
        });
    Thread.ofVirtual().start(writing);
    return writing;
  }

  @Test
  void allBytesAreComparedWhileAClientWritesEverywhere() throws Exception {
    beginLogged();
    AtomicBoolean over = new AtomicBoolean();
    FutureTask<Void> writing = writing(over);
    WorkResult.SourceVerified found = result();
    over.set(true);
    writing.get();
    assertThat(found.proven()).isTrue();
    assertThat(found.bytesCompared()).isEqualTo(BYTES);
    assertThat(proven()).contains(found.time());
  }

  @Test
  void theHashesAtACutMatchTheVolumeAtThatCut() throws Exception {
    beginLogged();
    AtomicBoolean over = new AtomicBoolean();
    FutureTask<Void> writing = writing(over);
    List<SourceHashes> all = new ArrayList<>();
    for (int i = 0; i < 5; i++) all.add(ask(List.of(0L, 5L, 11L), Optional.empty()));
    over.set(true);
    writing.get();
    for (SourceHashes hashes : all) {
      long gid = hashes.gid().orElseThrow();
      source.awaitPoint(gid);
      ByteBuffer restored =
          ByteBuffer.wrap(group.restoreAndRead("r" + gid, gid, "/restore/" + gid));
      assertThat(hashes.ranges())
          .extracting(SourceHashes.HashedRange::hash)
          .containsExactly(
              RangeHash.of(restored.slice(0, MIB)),
              RangeHash.of(restored.slice(5 * MIB, MIB)),
              RangeHash.of(restored.slice(11 * MIB, MIB)));
    }
  }

  private SourceHashes ask(List<Long> ranges, Optional<String> moment) throws Exception {
    ComputeSourceHashes wanted = new ComputeSourceHashes("vol0", ranges, moment);
    return (SourceHashes) group.storage.service.handle(group.archive.self, wanted);
  }

  @Test
  void aRangeThatWasWrittenSinceTheCutIsNotCompared() throws Exception {
    beginLogged();
    SourceHashes begin = ask(List.of(), Optional.empty());
    source.putRandom(3 * MIB - 512, 1024);
    assertThat(ask(List.of(1L, 2L, 3L, 4L), Optional.of(begin.moment())).ranges())
        .extracting(SourceHashes.HashedRange::written)
        .containsExactly(false, true, true, false);
    // The writes since a moment are unknown if another comparison has ended that moment, or if it
    // belongs to another process.
    ask(List.of(), Optional.empty());
    assertThat(ask(List.of(1L), Optional.of(begin.moment())).ranges())
        .extracting(SourceHashes.HashedRange::written)
        .containsExactly(true);
  }

  @Test
  void aDifferenceIsFoundAndAHashBackupRepairsIt() throws Exception {
    beginLogged();
    String data = group.defaultPaths().data();
    group.storage.kill();
    byte[] other = new byte[8192];
    write(group.storage.disk, data, 5 * MIB + 8192, other);
    System.arraycopy(other, 0, source.model, 5 * MIB + 8192, other.length);
    group.storage.start();
    ErrorInfo error = compare().error().orElseThrow();
    assertThat(error.code()).isEqualTo(ErrorCode.VERIFICATION_FAILED);
    assertThat(error.found())
        .isEqualTo(
            "8192 bytes differ (counted in 4096-byte blocks), starting at byte 5251072, 5255168");
    assertThat(error.next()).isEqualTo("backstay backup hash vol0");
    assertThat(proven()).isEmpty();
    source.write(10);
    assertThat(hashBackup().state()).isEqualTo(OperationReport.State.DONE);
    source.write(10);
    assertThat(result().proven()).isTrue();
    assertThat(InMemoryGroup.errorCode(hashBackup())).isEqualTo(ErrorCode.LOG_INTACT);
  }

  /** A proxy lost changes that no archive had, and the storage had released their log. */
  @Test
  void aGapInTheHistoryIsReportedWithoutWaiting() throws Exception {
    beginLogged();
    group.proxy.kill();
    MemoryDisk before = group.proxy.disk.copy();
    group.proxy.start();
    group.archive.kill();
    source.write(20);
    source.snapshot("run/lost");
    while (releasedGid() < source.newestGid()) InMemoryGroup.pause();
    group.proxy.kill();
    group.proxy.disk = before;
    group.archive.start();
    group.proxy.start();
    ErrorInfo error = compare().error().orElseThrow();
    assertThat(error.code()).isEqualTo(ErrorCode.NEVER_RESTORABLE);
    assertThat(error.next()).isEqualTo("backstay backup hash vol0");
    assertThat(hashBackup().state()).isEqualTo(OperationReport.State.DONE);
    assertThat(result().proven()).isTrue();
  }

  private long releasedGid() throws Exception {
    return source.logInfo().shipping().flatMap(Reply.ShippingInfo::releasedGid).orElse(0L);
  }

  private OperationReport hashBackup() throws Exception {
    String operation = "hash%d/s0".formatted(++runs);
    group.storage.start(operation, 10 + runs, new Work.HashBackup("a0", group.archive.address, 0));
    return group.storage.await(operation);
  }

  private static void write(MemoryDisk disk, String path, int offset, byte[] bytes)
      throws Exception {
    try (BlockDevice device = disk.devices().openWritable(path)) {
      device.write(offset, BufferPool.allocateAligned(bytes.length).put(bytes).flip());
      device.flush();
    }
  }

  // ---- plain volumes (rule L10)

  @Test
  void aPlainVolumeIsProvenUntilSomebodyWritesToIt() throws Exception {
    group.start();
    group.addVolume(PLAIN_BYTES, 1);
    group.backUp("run1/backup", 2);
    WorkResult.SourceVerified found = result();
    assertThat(found.proven()).isTrue();
    assertThat(found.bytesCompared()).isEqualTo(PLAIN_BYTES);
    write(group.storage.disk, InMemoryGroup.SOURCE, 4096, new byte[4096]);
    WorkResult.SourceVerified later = result();
    assertThat(later.proven()).isFalse();
    assertThat(later.bytesCompared()).isEqualTo(PLAIN_BYTES - 4096);
    assertThat(later.reason().orElseThrow()).contains("since the newest point");
    assertThat(proven()).contains(found.time());
  }

  @Test
  void nothingIsProvenIfTheSourceMayHaveBeenWritten() throws Exception {
    group.start();
    group.storage.disk.setStampsSupported(false);
    group.addVolume(PLAIN_BYTES, 1);
    group.backUp("run1/backup", 2);
    WorkResult.SourceVerified found = result();
    assertThat(found.proven()).isFalse();
    assertThat(found.bytesCompared()).isZero();
  }

  /** The archive's disk is replaced by one on which the same gid has other data. */
  @Test
  void aDifferentPointWithTheSameGidCountsAsADifference() throws Exception {
    group.start();
    group.addVolume(PLAIN_BYTES, 1);
    group.archive.kill();
    MemoryDisk empty = group.archive.disk.copy();
    group.archive.start();
    group.backUp("run1/backup", 2);
    group.archive.kill();
    MemoryDisk first = group.archive.disk;
    group.archive.disk = empty;
    group.archive.start();
    group.rewriteSource(PLAIN_BYTES, 2);
    group.backUp("run2/backup", 3);
    group.archive.kill();
    group.archive.disk = first;
    group.archive.start();
    assertThat(InMemoryGroup.errorCode(compare())).isEqualTo(ErrorCode.VERIFICATION_FAILED);
  }
}
