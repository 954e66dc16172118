package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.Cut;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.nbd.Export;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;

/** A logged volume of a group and its only client, which remembers the data of each snapshot. */
final class LoggedVolumeFixture {
  private static final int MIB = InMemoryGroup.MIB;
  private final InMemoryGroup group;
  private final Random random = new Random(7);
  final Map<Long, byte[]> history = new HashMap<>();
  byte[] model;
  private int restores;

  /** The storages of the volume. Each write goes to all of them. */
  List<InMemoryGroup.Server> storages;

  /** Path of the data device; null for a file that the storage creates. */
  String device;

  /** Whether each write repeats one random byte. */
  boolean isCompressible;

  LoggedVolumeFixture(InMemoryGroup group, int bytes) {
    this.group = group;
    this.storages = List.of(group.storage);
    this.model = new byte[bytes];
  }

  /** Adds the volume at the storage and the archive, after which it is served. */
  void add(ShippingSettings shipping) throws Exception {
    Work add = InMemoryGroup.addWork(record(1, model.length, shipping));
    group.archive.start("add/a0", 1, add);
    assertThat(group.archive.await("add/a0").state()).isEqualTo(OperationReport.State.DONE);
    group.storage.start("add/s0", 1, add);
    assertThat(group.storage.await("add/s0").state()).isEqualTo(OperationReport.State.DONE);
  }

  VolumeRecord record(long version, long bytes, ShippingSettings shipping) throws Exception {
    Reply.DefaultPaths own = group.defaultPaths();
    return VolumeRecord.builder()
        .version(version)
        .volume("vol0")
        .kind(VolumeKind.LOGGED)
        .sizeBytes(bytes)
        .device(device == null ? own.data() : device)
        .storage("s0")
        .archives(List.of("a0"))
        .primary("a0")
        .log(Optional.of(RecordFixtures.writeLogConfig(own.log(), 32 * MIB, MIB)))
        .shipping(Optional.of(shipping))
        .build();
  }

  /** Changes the size, first at the archive (rule L9). */
  void resize(int bytes, long version, ShippingSettings shipping) throws Exception {
    Work resize = InMemoryGroup.resizeWork(record(version, bytes, shipping));
    for (InMemoryGroup.Server server : List.of(group.archive, group.storage)) {
      String operation = "resize/%d/%s".formatted(version, server.self.name());
      server.start(operation, 2 + version, resize);
      assertThat(server.await(operation).state()).isEqualTo(OperationReport.State.DONE);
    }
    model = Arrays.copyOf(model, bytes);
  }

  /** Sets a new record at the storage, which sends it to the other servers (rule M3). */
  void setRecord(long version, ShippingSettings shipping) throws Exception {
    String operation = "set/" + version;
    group.storage.start(
        operation,
        2 + version,
        InMemoryGroup.setVolumeWork(record(version, model.length, shipping)));
    assertThat(group.storage.await(operation).state()).isEqualTo(OperationReport.State.DONE);
  }

  /** Waits until the volume is served: clients may connect a moment earlier. */
  Reply.LogInfo logInfo() throws Exception {
    await(() -> log().isPresent());
    return log().orElseThrow();
  }

  private Optional<Reply.LogInfo> log() throws Exception {
    Reply reply = group.storage.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst().log();
  }

  long newestGid() {
    return history.keySet().stream().max(Long::compare).orElseThrow();
  }

  /** Writes data to the whole volume. */
  void fill() throws Exception {
    for (int at = 0; at < model.length; at += MIB) putRandom(at, MIB);
  }

  void putRandom(int offset, int length) throws Exception {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    if (isCompressible) Arrays.fill(bytes, (byte) (bytes[0] | 1));
    put(offset, bytes);
  }

  long backUp(String operation) throws Exception {
    long gid = group.backUp(operation, 2).gid();
    awaitPoint(gid);
    return gid;
  }

  void snapshot(String operation) throws Exception {
    snapshot(operation, Optional.of(operation));
  }

  /** Takes a snapshot that a policy may remove. */
  void snapshotWithoutLabel(String operation) throws Exception {
    snapshot(operation, Optional.empty());
  }

  private void snapshot(String operation, Optional<String> label) throws Exception {
    byte[] now = model.clone();
    group.storage.start(operation, 0, new Work.Snapshot(label));
    OperationReport report = group.storage.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    Cut cut = ((WorkResult.SnapshotMade) report.result().orElseThrow()).cut();
    history.put(cut.gid(), now);
  }

  interface Condition {
    boolean holds() throws Exception;
  }

  static void await(Condition condition) throws Exception {
    while (!condition.holds()) {
      if (Thread.interrupted()) throw new InterruptedException("the test takes too long");
      InMemoryGroup.pause();
    }
  }

  void awaitPoint(long gid) throws Exception {
    await(() -> group.points().stream().filter(Point::clean).anyMatch(point -> point.gid() == gid));
  }

  Reply.ShippingInfo shipping() throws Exception {
    return logInfo().shipping().orElseThrow();
  }

  void assertRestored(long gid) throws Exception {
    String path = "/restore/image" + restores++;
    byte[] restored = group.restoreAndRead(path, gid, path);
    assertThat(restored).as("gid %d", gid).isEqualTo(history.get(gid));
  }

  /** Makes random writes, discards and zeroes. */
  void write(int times) throws Exception {
    for (int i = 0; i < times; i++) {
      int length = 512 * (1 + random.nextInt(64));
      int offset = 512 * random.nextInt((model.length - length) / 512);
      switch (random.nextInt(8)) {
        case 0 -> {
          for (InMemoryGroup.Server server : storages)
            done(callback -> export(server).trim(offset, length, false, callback));
          Arrays.fill(model, offset, offset + length, (byte) 0);
        }
        case 1 -> put(offset, new byte[length]);
        default -> putRandom(offset, length);
      }
    }
  }

  void put(int offset, byte[] bytes) throws Exception {
    for (InMemoryGroup.Server server : storages) {
      ByteBuffer buffer = BufferPool.allocateAligned(bytes.length).put(bytes).flip();
      done(
          callback -> export(server).write(offset, List.of(buffer), bytes.length, false, callback));
    }
    System.arraycopy(bytes, 0, model, offset, bytes.length);
  }

  Export export() {
    return export(group.storage);
  }

  private static Export export(InMemoryGroup.Server storage) {
    Export export = storage.endpoint.export("vol0");
    while (export == null) {
      InMemoryGroup.pause();
      export = storage.endpoint.export("vol0");
    }
    return export;
  }

  private interface ExportCall {
    int call(Export.ReplyCallback callback);
  }

  private static void done(ExportCall exportCall) throws Exception {
    CompletableFuture<Integer> later = new CompletableFuture<>();
    int now = exportCall.call(later::complete);
    assertThat(now == Export.DEFERRED ? later.get() : now).isEqualTo(Export.DONE);
  }
}
