package io.backstay.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageFixture;
import io.backstay.archive.images.ImageRef;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.nbd.Export;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A volume of a {@link CloneWorld}, with the expected content of its points. Its data starts just
 * before the end of the first section, so that little data fills two sections.
 */
final class CloneVolume {
  static final int FIRST_SECTION_BYTES = 256 << 10;
  static final long DATA_OFFSET = (long) ImageRef.SECTION_BYTES - FIRST_SECTION_BYTES;
  private static final byte[] TEMPLATE = ImageFixture.text(1 << 20, 1);

  final String name;
  final NavigableMap<Long, byte[]> points = new TreeMap<>();
  private final CloneWorld world;
  private final SimulatedHost source;
  private VolumeRecord record;
  private byte[] content;

  /** Adds the volume to the group, and takes its first backup. */
  CloneVolume(CloneWorld world, String name, int dataBytes, List<String> replicas)
      throws Exception {
    this.world = world;
    this.name = name;
    source = world.group.storage().host();
    content = Arrays.copyOf(TEMPLATE, dataBytes);
    record =
        VolumeRecord.builder()
            .version(1)
            .volume(name)
            .kind(VolumeKind.PLAIN)
            .sizeBytes(DATA_OFFSET + dataBytes)
            .device("/dev/" + name)
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .replicas(replicas)
            .build();
    source.createZeroed(record.device(), false, record.sizeBytes());
    write(0, ImageFixture.text(512, name.hashCode()));
    publish(OperationKind.ADD_VOLUME, record, Work.AddVolume::new);
    fullBackup();
  }

  int dataBytes() {
    return content.length;
  }

  /**
   * @param at relative to {@link #DATA_OFFSET}
   */
  void write(int at, byte[] bytes) throws IOException {
    System.arraycopy(bytes, 0, content, at, bytes.length);
    source.write(record.device(), DATA_OFFSET, content);
  }

  void fullBackup() throws Exception {
    backUp(new Work.FullBackup("a0", world.group.archive().address(), 0));
  }

  void hashBackup() throws Exception {
    backUp(new Work.HashBackup("a0", world.group.archive().address(), 0));
  }

  private void backUp(Work work) throws Exception {
    var done = (WorkResult.BackedUp) world.complete(name, reserved("s0", _ -> work));
    points.put(done.gid(), content.clone());
  }

  void apply(long gid) throws Exception {
    world.complete(name, applyScript(gid));
    points.headMap(gid).clear();
  }

  StoredRun.Script applyScript(long gid) {
    return reserved(
        "a0",
        steps ->
            new Work.Apply(
                gid, Optional.of(world.scripts.grant(steps, "apply", Long.toString(gid)))));
  }

  private static StoredRun.Script reserved(String server, Function<RunAttempt, Work> factory) {
    return steps -> {
      Work work = factory.apply(steps);
      return steps.withReservation(
          work.kind(),
          epoch -> steps.execute(steps.request(server, "work", epoch, work), WorkResult.class));
    };
  }

  /** Completes work at the archive that needs no reservation. */
  void run(Work work) throws Exception {
    world.complete(
        name, steps -> steps.execute(steps.request("a0", "work", 0, work), WorkResult.class));
  }

  void grow(int bytes) throws Exception {
    content = Arrays.copyOf(content, content.length + bytes);
    long size = DATA_OFFSET + content.length;
    source.inspect(mount -> {
      try (BlockDevice device = mount.devices().openWritable(record.device())) {
        device.extend(size);
        return size;
      }
    });
    publish(OperationKind.RESIZE, record.withSize(size), Work.Resize::new);
  }

  boolean allowsSharing() {
    return record.allowsSharing();
  }

  void toggleSharing() throws Exception {
    publish(OperationKind.SET_VOLUME, record.withSharing(!allowsSharing()), Work.SetVolume::new);
  }

  void delete() throws Exception {
    world.complete(name, world.scripts.deleteVolume(name));
  }

  void undelete() throws Exception {
    SignedContent adopted =
        world
            .query("c0", new Command.AdoptVolume(record, 0), Reply.SignedVolumeRecord.class)
            .record();
    publish(OperationKind.ADD_VOLUME, Cbor.decodeVolumeRecord(adopted), Work.AddVolume::new);
  }

  private void publish(OperationKind kind, VolumeRecord next, Function<SignedContent, Work> work)
      throws Exception {
    StoredRun.Script script =
        steps ->
            steps.withReservation(
                kind,
                epoch -> {
                  Command write = new Command.WriteVolumeRecord(epoch, next);
                  SignedContent signed =
                      steps
                          .step(
                              "write",
                              () -> steps.query("c0", write, Reply.SignedVolumeRecord.class))
                          .record();
                  for (String server :
                      Stream.concat(next.allArchives().stream(), Stream.of("s0")).toList())
                    steps.execute(
                        steps.request(server, server, epoch, work.apply(signed)), WorkResult.class);
                  return signed;
                });
    record = Cbor.decodeVolumeRecord((SignedContent) world.complete(name, script));
  }

  void checkPoints() throws Exception {
    assertThat(world.query("a0", new Command.ListPoints(name), Reply.Points.class).points())
        .as(name)
        .map(Point::gid)
        .containsExactlyElementsOf(points.keySet());
    for (long gid : points.keySet()) checkPointDuring(gid, () -> {});
  }

  /** Exports a point, and reads it piece by piece while the action runs, and in full afterwards. */
  void checkPointDuring(long gid, CloneWorld.Action action) throws Exception {
    world.query("a0", new Command.OpenExport(name, gid, exportName(), false), Reply.class);
    int length = points.get(gid).length;
    Thread acting = world.fork(action);
    while (!isDoneAfterPause(acting)) compare(gid, 512 * world.random.nextInt(length / 512), 512);
    compare(gid, 0, length);
    world.query("a0", new Command.CloseExport(name, exportName()), Reply.class);
  }

  private boolean isDoneAfterPause(Thread thread) throws InterruptedException {
    world.sleep(Duration.ofMillis(world.random.nextLong(1, 4000)));
    return !thread.isAlive();
  }

  private String exportName() {
    return name + "-export";
  }

  private void compare(long gid, int from, int length) throws Exception {
    byte[] expected = points.get(gid);
    SimulatedServer archive = world.group.archive();
    ByteBuffer found = BufferPool.allocateAligned(length);
    CompletableFuture<Integer> errno = new CompletableFuture<>();
    while (!errno.isDone()) {
      world.await(exportName(), () -> world.group.export(archive, exportName()).isPresent());
      Export export = world.group.export(archive, exportName()).orElseThrow();
      assertThat(export.sizeBytes()).isEqualTo(DATA_OFFSET + expected.length);
      SimulatedServer.Incarnation reader = archive.incarnation().orElseThrow();
      reader
          .env()
          .startVirtualThread(
              "client",
              () -> {
                int result =
                    export.read(DATA_OFFSET + from, found.slice(0, length), errno::complete);
                if (result != Export.DEFERRED) errno.complete(result);
                export.onBatchEnd();
              });
      world.await("a read", () -> errno.isDone() || reader.process().isDead());
    }
    assertThat(errno.get()).as("errno for gid %d of %s", gid, name).isZero();
    assertThat(found.slice(0, length).mismatch(ByteBuffer.wrap(expected, from, length)))
        .as("first wrong byte in gid %d of %s", gid, name)
        .isNegative();
  }
}
