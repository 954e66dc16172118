package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageInspector;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.HealRequest;
import io.backstay.model.OperationReport;
import io.backstay.model.RestoreDrillRequest;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.VerifySourceRequest;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.model.WorkResult.SourceVerified;
import io.backstay.nbd.Export;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.wire.ComputeRangeHashes;
import io.backstay.wire.Message;
import io.backstay.wire.RangeHashes;
import io.backstay.wire.Reply;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.ToIntFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Work is proportional to the data, not the size (rule G8). The volume has a million ranges, and
 * every operation must need only a few thousand disk operations and a few messages.
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ThinVolumeTest {
  private static final long GIB = 1L << 30;
  private static final long BYTES = 1024 * GIB + 8192;
  private static final int PIECE = 4096;
  private static final long DISK_OPERATIONS_MAX = 4000;
  private static final long MESSAGES_MAX = 50;
  private static final String IMAGE = "/state/volumes/vol0/image-000000";
  private static final ShippingSettings SHIPPING = ShippingSettings.defaults(List.of("p0"));

  private final InMemoryGroup group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
  private final Random random = new Random(8);
  private final Map<Long, Bytes> model = new TreeMap<>();
  private final AtomicLong diskOperations = new AtomicLong();
  private final AtomicLong messages = new AtomicLong();
  private final LoggedVolumeFixture logged = new LoggedVolumeFixture(group, 0);
  private boolean isLogged;
  private long epoch = 1;

  @AfterEach
  void stop() {
    group.killAll();
  }

  @Test
  void aPlainVolumeIsBackedUpComparedReplicatedAndRestored() throws Exception {
    addPlain();
    assertThat(imageFileBytes()).isLessThan(MIB);
    assertThat(hashBackup().bytesSent()).isZero();

    change();
    long gid = hashBackup().gid();

    assertRestored(group.archive, gid);
    done(group.archive, new Work.Verify(gid, 0));
    done(group.archive, new RestoreDrillRequest(gid));
    assertSameAsSource();
    done(group.archive, RecordFixtures.replicate("a1", 0));
    assertRestored(group.otherArchive, gid);
    apply(gid);
    assertRestored(group.archive, gid);
    assertThat(hashBackup().bytesSent()).isZero();
  }

  @Test
  void aLoggedVolumeIsDiscardedAndGrows() throws Exception {
    addLogged();
    assertSameAsSource();

    for (long at = 0; at < 16 * GIB; at += GIB) discard(at, GIB);
    put(7 * GIB + PIECE);
    Work resize = InMemoryGroup.resizeWork(logged.record(2, 2 * BYTES, SHIPPING));
    done(group.archive, resize);
    done(group.storage, resize);
    put(BYTES + 300 * GIB);
    var snapshot =
        (WorkResult.SnapshotMade) done(group.storage, new Work.Snapshot(Optional.of("s")));
    long gid = snapshot.cut().gid();
    logged.awaitPoint(gid);

    assertRestored(group.archive, gid);
    assertSameAsSource();
    apply(gid);
    assertRestored(group.archive, gid);
    done(group.archive, new Work.Verify(gid, 0));
  }

  @Test
  void dataOnOnlyOneSideCountsAsADifference() throws Exception {
    addLogged();
    try (BlockDevice device =
        group.storage.disk.devices().openWritable(group.defaultPaths().data())) {
      device.zero(500 * GIB, PIECE);
      device.write(800 * GIB, buffer(piece()));
    }

    OperationReport report = run(group.archive, new VerifySourceRequest(0));

    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.VERIFICATION_FAILED);
    assertThat(report.error().orElseThrow().found())
        .startsWith("8192 bytes differ")
        .endsWith(500 * GIB + ", " + 800 * GIB);
  }

  /** Rule R8: the comparison with a standby resumes at the end of the hole. */
  @Test
  void aStorageSaysWhereTheHoleAfterTheHashedRangesEnds() throws Exception {
    addLogged();

    Reply reply =
        group.storage.service.handle(
            InMemoryGroup.WORKER, new ComputeRangeHashes("vol0", 17 * GIB, 1, true));

    assertThat(((RangeHashes) reply).zeroesUpTo()).isEqualTo(500 * GIB);
  }

  @Test
  void aZeroedMapIsDamageAndIsHealed() throws Exception {
    long gid = addPlain();
    done(group.archive, RecordFixtures.replicate("a1", 0));
    zeroFile("map-0");
    assertRestored(group.archive, gid);
    zeroFile("map-0-copy");

    assertThat(
            InMemoryGroup.errorCode(
                run(group.archive, InMemoryGroup.restoreWork(gid, "/restore/damaged"))))
        .isEqualTo(ErrorCode.CORRUPT);
    assertThat(group.points()).as("points of a lost image").isEmpty();

    done(group.archive, new HealRequest("a1"));
    assertRestored(group.archive, gid);
  }

  @Test
  void lostChecksumsAreHealedWithoutFetchingTheHoles() throws Exception {
    long gid = addPlain();
    done(group.archive, RecordFixtures.replicate("a1", 0));
    Directory image = group.archive.disk.directory(IMAGE);
    for (String name : image.list()) image.delete(name);

    WorkResult.Healed healed = (WorkResult.Healed) done(group.archive, new HealRequest("a1"));

    assertThat(healed.healed()).as("blocks of 64 KiB").isLessThan(500);
    assertRestored(group.archive, gid);
  }

  /** Whatever the lost checksums described, the new point must not depend on it. */
  @Test
  void aHashBackupReplacesRangesWhoseChecksumsAreDamaged() throws Exception {
    addPlain();
    ImageInspector.damageBothTables(group.archive.disk, IMAGE + "/000000");
    discard(0, PIECE);

    assertRestored(group.archive, hashBackup().gid());
  }

  private long addPlain() throws Exception {
    start();
    group.storage.disk.devices().create(InMemoryGroup.SOURCE, BYTES).close();
    VolumeRecord record = InMemoryGroup.record(BYTES).withReplica("a1");
    for (InMemoryGroup.Server server : List.of(group.archive, group.otherArchive, group.storage))
      done(server, InMemoryGroup.addWork(record));
    return fillAndBackUp();
  }

  private void addLogged() throws Exception {
    isLogged = true;
    start();
    group.proxy.start();
    Work add = InMemoryGroup.addWork(logged.record(1, BYTES, SHIPPING));
    done(group.archive, add);
    done(group.storage, add);
    logged.awaitPoint(fillAndBackUp());
  }

  private void start() throws Exception {
    group.start();
    group.otherArchive.disk.directory("/restore").list();
    group.otherArchive.start();
    for (InMemoryGroup.Server server : List.of(group.storage, group.archive, group.otherArchive)) {
      // Idle servers also use their disks, so only operations on images, volumes and targets count.
      server.disk.beforeEachOperation(operation -> {
        if (operation.matches("(read|write|zero|next-data) .*(image-|drill|/restore|/dev/|data).*"))
          diskOperations.incrementAndGet();
      });
      server.saying =
          message -> {
            if (message instanceof Message.ImageHashes) messages.incrementAndGet();
          };
    }
  }

  private long fillAndBackUp() throws Exception {
    for (long offset : List.of(0L, 3L * MIB, 16 * GIB - PIECE, 16 * GIB, 500 * GIB, BYTES - PIECE))
      put(offset);
    return ((WorkResult.BackedUp) done(group.storage, group.backupWork())).gid();
  }

  /** Turns data into a hole, fills holes, and changes data. */
  private void change() throws Exception {
    discard(500 * GIB, PIECE);
    for (long offset : List.of(MIB + 0L, 3L * MIB, 200 * GIB, 900 * GIB)) put(offset);
  }

  private Bytes piece() {
    byte[] bytes = new byte[PIECE];
    random.nextBytes(bytes);
    return Bytes.of(bytes);
  }

  private static ByteBuffer buffer(Bytes bytes) {
    return BufferPool.allocateAligned(PIECE).put(bytes.toArray()).flip();
  }

  private void put(long offset) throws Exception {
    Bytes bytes = piece();
    model.put(offset, bytes);
    if (isLogged) {
      await(
          callback -> logged.export().write(offset, List.of(buffer(bytes)), PIECE, true, callback));
      return;
    }
    try (BlockDevice device = group.storage.disk.devices().openWritable(InMemoryGroup.SOURCE)) {
      device.write(offset, buffer(bytes));
    }
  }

  private void discard(long offset, long length) throws Exception {
    model.keySet().removeIf(at -> at >= offset && at < offset + length);
    if (isLogged) {
      await(callback -> logged.export().trim(offset, length, true, callback));
      return;
    }
    try (BlockDevice device = group.storage.disk.devices().openWritable(InMemoryGroup.SOURCE)) {
      device.zero(offset, length);
    }
  }

  private static void await(ToIntFunction<Export.ReplyCallback> request) throws Exception {
    CompletableFuture<Integer> later = new CompletableFuture<>();
    int now = request.applyAsInt(later::complete);
    assertThat(now == Export.DEFERRED ? later.get() : now).isEqualTo(Export.DONE);
  }

  private void zeroFile(String name) throws Exception {
    Directory image = group.archive.disk.directory(IMAGE);
    image.writeAtomically(name, new byte[image.read(name).length]);
  }

  private WorkResult.BackedUp hashBackup() throws Exception {
    return (WorkResult.BackedUp)
        done(group.storage, new Work.HashBackup("a0", group.archive.address, 0));
  }

  private void apply(long gid) throws Exception {
    SignedContent grant = InMemoryGroup.grant("apply", Long.toString(gid), "apply");
    done(group.archive, new Work.Apply(gid, Optional.of(grant)));
  }

  private void assertSameAsSource() throws Exception {
    SourceVerified verified = (SourceVerified) done(group.archive, new VerifySourceRequest(0));
    assertThat(verified.proven()).isTrue();
    assertThat(verified.bytesCompared()).isEqualTo(group.points().getLast().sizeBytes());
  }

  private void assertRestored(InMemoryGroup.Server archive, long gid) throws Exception {
    String path = "/restore/" + epoch;
    Work.OverwriteMode empty = Work.OverwriteMode.ONLY_EMPTY;
    done(
        archive,
        new Work.Restore(gid, archive.host, Optional.empty(), path, empty, 0, Optional.empty()));
    assertThat(content(archive, path)).isEqualTo(model);
  }

  private long imageFileBytes() throws Exception {
    Directory image = group.archive.disk.directory(IMAGE);
    long bytes = 0;
    for (String name : image.list()) bytes += image.sizeBytes(name);
    return bytes;
  }

  private static Map<Long, Bytes> content(InMemoryGroup.Server server, String path)
      throws Exception {
    Map<Long, Bytes> found = new TreeMap<>();
    try (BlockDevice device = server.disk.devices().openReadOnly(path)) {
      ByteBuffer buffer = BufferPool.allocateAligned(PIECE);
      long end = device.sizeBytes();
      for (long at = 0; at < end && (at = device.nextDataOffset(at)) < end; at += PIECE) {
        device.read(at, buffer.clear());
        byte[] bytes = new byte[PIECE];
        buffer.get(0, bytes);
        found.put(at, Bytes.of(bytes));
      }
    }
    return found;
  }

  private WorkResult done(InMemoryGroup.Server server, Work work) throws Exception {
    OperationReport report = run(server, work);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return report.result().orElseThrow();
  }

  private OperationReport run(InMemoryGroup.Server server, Work work) throws Exception {
    diskOperations.set(0);
    messages.set(0);
    String operation = "run%d/%s".formatted(++epoch, server.self.name());
    server.start(operation, epoch, work);
    LoggedVolumeFixture.await(() -> {
      boolean isOver = !server.watch(operation).isRunning();
      assertThat(diskOperations)
          .as("disk operations of %s", work)
          .hasValueLessThan(DISK_OPERATIONS_MAX);
      assertThat(messages).as("messages of %s", work).hasValueLessThan(MESSAGES_MAX);
      return isOver;
    });
    return server.watch(operation);
  }
}
