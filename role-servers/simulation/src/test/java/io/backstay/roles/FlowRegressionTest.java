package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.fake.RecordFixtures;
import io.backstay.metadata.MetadataFile;
import io.backstay.model.Cut;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.StandbyServer;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Regression tests for continuous backup bugs found by random tests. Each has its own test, because
 * a seed produces a different sequence whenever the code changes. Bugs in a single class are
 * covered in that class's test.
 */
class FlowRegressionTest {
  private static final int MIB = 1 << 20;
  private static final int BYTES = MIB;
  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();

  private VolumeRecord record;

  @BeforeEach
  void begin() throws Exception {
    group.start();
    group.proxy.start();
    group.otherArchive.start(); // the storage asks all archives whether the volume is new
    Reply.DefaultPaths own = group.defaultPaths();
    record =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.LOGGED)
            .sizeBytes(BYTES)
            .device(own.data())
            .storage("s0")
            .archives(List.of("a0", "a1"))
            .primary("a0")
            .log(Optional.of(RecordFixtures.writeLogConfig(own.log(), 32 * MIB, MIB)))
            .shipping(Optional.of(ShippingSettings.defaults(List.of("p0"))))
            .build();
    Work add = InMemoryGroup.addWork(record);
    group.archive.start("add/a0", 1, add);
    group.archive.await("add/a0");
    group.storage.start("add/s0", 1, add);
    group.storage.await("add/s0");
    group.otherArchive.kill();
  }

  /**
   * Rule M2. A backup agreed on a session with only this archive, or died afterwards. The next
   * backup, to another archive, started a session with the same number while this archive was
   * offline.
   */
  @Test
  void anAgreedSessionThatNeverStartedDoesNotBlockTheOneThatDid() throws Exception {
    group.archive.service.handle(
        group.storage.self,
        new Command.NegotiateLogSession("run/b", "vol0", 1, new SessionUuid(1, 1), 1, 0));
    LoggedVolume volume = (LoggedVolume) group.storage.endpoint.export("vol0");
    volume.startShippingSession(1, new SessionUuid(2, 2), 0);
    write(volume);
    volume.makeCut();
    while (!arrived(".wdiff") && !isQuarantined()) Thread.onSpinWait();
    assertThat(isQuarantined()).isFalse();
    assertThat(arrived(".wdiff")).isTrue();
  }

  /** Rule R8. The old target continues to issue gids until the other storage has taken over. */
  @Test
  void theFutureTargetAssignsDifferentGids() throws Exception {
    WriteLogConfig log = record.log().orElseThrow();
    var standbys = List.of(new StandbyServer("s1", "/data", log, null, true));
    group.archive.start(
        "set", 1, InMemoryGroup.setVolumeWork(record.withStandbys(standbys).withVersion(2)));
    group.archive.await("set");
    var agreed =
        (Reply.LogSessionNegotiated)
            group.archive.service.handle(
                new Peer("g", "s1", Role.STORAGE),
                new Command.NegotiateLogSession("run/b", "vol0", 1, new SessionUuid(1, 1), 1, 0));
    assertThat(agreed.firstGid()).isGreaterThanOrEqualTo(1L << 32);
  }

  /** Rule M2, as above, but the first data of the session is an image. */
  @Test
  void anAgreedSessionThatNeverStartedDoesNotBlockAnImage() throws Exception {
    LoggedVolume volume = (LoggedVolume) group.storage.endpoint.export("vol0");
    volume.startShippingSession(1, new SessionUuid(2, 2), 0);
    group.archive.service.handle(
        group.storage.self,
        new Command.NegotiateLogSession("run/b", "vol0", 1, new SessionUuid(1, 1), 1, 0));
    assertThat(group.backUp("run/full", 2).gid()).isPositive();
  }

  /**
   * Rule M2. The backup is repeated, and each attempt would leave another session at the other
   * archives.
   */
  @Test
  void aBackupWhoseArchiveIsUnreachableLeavesNothingAtTheOthers() throws Exception {
    group.storage.start("run/full", 2, new Work.FullBackup("a1", "a1:1", 0));
    while (group.storage.watch("run/full").waiting().isEmpty()) Thread.onSpinWait();
    assertThat(metadata().at("/sessions/pending")).isEmpty();
  }

  /**
   * Rule X4. A backup was interrupted, and then a proxy lost its disk and some log with it. No
   * diffs can therefore reconcile the old and new parts of the image. Regression test: the next
   * backup succeeded but created no point.
   */
  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void aPartialImageFromBeforeALogLossIsRestarted() throws Exception {
    LoggedVolume volume = (LoggedVolume) group.storage.endpoint.export("vol0");
    write(volume);
    group.archive.disk.failWrites("/state/volumes/vol0/image-000000/000000", 0, Long.MAX_VALUE);
    group.storage.start("run/first", 2, group.backupWork());
    while (!metadata().path("partial").isObject()) InMemoryGroup.pause();
    group.storage.cancel("run/first");
    group.storage.await("run/first");
    group.archive.kill();
    group.archive.disk.clearFaults();
    write(volume);
    long lost = volume.makeCut().gid();
    while (sentGid() < lost) InMemoryGroup.pause();
    group.proxy.kill();
    group.proxy.loseDisk();
    group.proxy.start();
    group.archive.start();
    write(volume);
    long behind = volume.makeCut().gid();
    while (!arrived("-%d.wdiff".formatted(behind))) InMemoryGroup.pause();
    group.backUp("run/second", 3);
    long last = volume.makeCut().gid();
    while (group.points().stream().noneMatch(point -> point.gid() == last)) InMemoryGroup.pause();
  }

  /** The newest gid that a proxy has, as far as the storage knows. */
  private long sentGid() throws Exception {
    var volumes =
        (Reply.Volumes)
            group.storage.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return volumes.volumes().getFirst().log().orElseThrow().shipping().orElseThrow().sent().stream()
        .mapToLong(Cut::gid)
        .findFirst()
        .orElse(-1);
  }

  private JsonNode metadata() throws IOException {
    Directory volume = group.archive.disk.directory("/state/volumes/vol0");
    return new MetadataFile<>(volume, "metadata", JsonNode.class).load().orElseThrow();
  }

  private boolean isQuarantined() throws IOException {
    return group.proxy.disk.directory("/state/volumes/vol0/spool").list().stream()
        .anyMatch(name -> name.startsWith("aside-"));
  }

  private boolean arrived(String end) throws IOException {
    Directory volume = group.archive.disk.directory("/state/volumes/vol0");
    return volume.exists("diffs")
        && volume.child("diffs").list().stream().anyMatch(name -> name.endsWith(end));
  }

  private static void write(LoggedVolume volume) throws Exception {
    ByteBuffer bytes = BufferPool.allocateAligned(4096).put(0, (byte) 1);
    CompletableFuture<Integer> later = new CompletableFuture<>();
    int now = volume.write(0, List.of(bytes), 4096, false, later::complete);
    if (now == LoggedVolume.DEFERRED) later.get();
  }
}
