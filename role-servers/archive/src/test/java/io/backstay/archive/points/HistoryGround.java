package io.backstay.archive.points;

import io.backstay.archive.ArchiveOperations;
import io.backstay.archive.bucket.Buckets;
import io.backstay.archive.diffs.WrittenHistory;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.Generations;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.intake.Intakes;
import io.backstay.archive.repair.MetadataRebuild;
import io.backstay.archive.retention.DeletedVolumes;
import io.backstay.archive.scrub.Scrubber;
import io.backstay.model.Bytes;
import io.backstay.model.Grant;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.RequestingRun;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.model.Signed;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Directory;
import io.backstay.seam.OtherTime;
import io.backstay.seam.Time;
import io.backstay.server.DestroyCheck;
import io.backstay.server.PathUses;
import io.backstay.server.RoleParts;
import io.backstay.server.ServerConfig;
import io.backstay.target.Targets;
import io.backstay.transfer.Range;
import io.backstay.twin.Brief;
import io.backstay.twin.MemoryDisk;
import io.backstay.twin.ProcessDiedError;
import io.backstay.volume.Ledger;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.Operations;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * An archive of one logged volume on an in-memory disk, without a network. Tests add images and
 * diffs, start operations, and kill and restart the process.
 */
final class HistoryGround {
  static final String VOLUME = "vol0";
  private static final int MIB = 1 << 20;

  MemoryDisk disk = new MemoryDisk();
  VolumeStore<ArchiveVolume> store;
  VolumeHistories histories;
  PointImages points;

  /** The root of the pool that holds the volumes when the archive is next opened. */
  Optional<Directory> poolRoot = Optional.empty();

  private Operations<ArchiveVolume> operations;
  private RoleParts parts;
  private int nonces;
  private volatile boolean dead;

  private final Time time;

  HistoryGround() {
    this.time = Time.system();
  }

  /**
   * @param clock the wall clock; the monotonic one advances with it
   */
  HistoryGround(Supplier<Instant> clock) {
    this.time =
        new OtherTime(Time.system()) {
          @Override
          public Instant now() {
            return clock.get();
          }

          @Override
          public long nanos() {
            return super.nanos() + TimeUnit.MILLISECONDS.toNanos(clock.get().toEpochMilli());
          }
        };
  }

  void start() throws IOException {
    open();
    resume();
  }

  /** Resumes the operations that were running. */
  void resume() throws IOException {
    operations.resume();
  }

  /** Opens the archive without resuming its operations. */
  void open() throws IOException {
    parts =
        new RoleParts(
            config(),
            "test",
            disk.directory("/state"),
            disk.devices(),
            time,
            (server, at) -> {
              throw new IOException("nobody is dialled");
            },
            new LenientCatalog(),
            signed -> {
              throw new IllegalStateException("no record comes");
            },
            (signed, command, volume, target, operation) ->
                new Grant(
                    "g",
                    operation,
                    command,
                    volume,
                    Optional.empty(),
                    target,
                    Optional.empty(),
                    time.now().plus(Duration.ofHours(1)),
                    "nonce-" + nonces++),
            new PathUses(
                disk.directory("/machine"),
                disk.devices(),
                config(),
                disk.directory("/state"),
                List.of()),
            new BufferPool(16, MIB));
    parts = poolRoot.map(parts::inPool).orElse(parts);
    Optional<Directory> caches = poolRoot.map(_ -> disk.directory("/state/caches"));
    store = new VolumeStore<>(parts.data(), caches, ArchiveVolume.class, ArchiveVolume::unknown);
    store.load();
    histories = new VolumeHistories(store, parts.time());
    points = new PointImages(store, histories);
    Intakes intakes = new Intakes(parts, store, histories, points);
    ArchiveParts at = new ArchiveParts(parts, store, histories, points);
    ArchiveOperations role =
        new ArchiveOperations(
            parts,
            store,
            intakes,
            new Targets(parts),
            histories,
            points,
            new EarlierVolumes(parts, store, histories, points),
            new DeletedVolumes(parts, store, histories, points),
            new Scrubber(at),
            new Buckets(at));
    operations = new Operations<>(parts, store, role, new DestroyCheck(new LenientCatalog()));
    histories.start();
  }

  /** Kills the process, or cuts its host's power, before the n-th disk operation from now. */
  AtomicLong crashAt(long at, Optional<Random> powerLoss) {
    AtomicLong operations = new AtomicLong();
    dead = false;
    disk.beforeEachOperation(operation -> {
      synchronized (this) {
        if (operations.incrementAndGet() != at) return;
        powerLoss.ifPresentOrElse(disk::powerLoss, disk::processDeath);
        dead = true;
      }
    });
    return operations;
  }

  /** Reports a crash that the test has caused itself, so that {@link #await} returns. */
  void died() {
    dead = true;
  }

  /** Cancels the planned crash. Returns whether it has happened. */
  synchronized boolean calm() {
    disk.beforeEachOperation(operation -> {});
    return dead;
  }

  /** Starts the next process, without a planned crash. */
  void openAgain() throws IOException {
    calm();
    disk.processDeath();
    stopDead();
    dead = false;
    open();
  }

  /** Replaces lost metadata with metadata rebuilt from the files. */
  void rebuild() throws IOException {
    ArchiveVolume lost = store.get(VOLUME);
    for (String name : List.of("metadata", "metadata-copy"))
      disk.directory("/state/volumes/" + VOLUME).delete(name);
    MetadataRebuild.Found found =
        MetadataRebuild.of(
            disk.directory("/state/volumes/" + VOLUME),
            Optional.empty(),
            lost.signed().orElseThrow(),
            lost.record().orElseThrow());
    openAgain();
    store.update(VOLUME, before -> found.metadata());
  }

  /** Stops the threads of the dead process, which would keep its disk in memory. */
  private void stopDead() {
    try {
      stop();
    } catch (ProcessDiedError expected) {
      // The dead process cannot write its final state.
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private static ServerConfig config() {
    return new ServerConfig(
        "g",
        "a0",
        Role.ARCHIVE,
        "n1",
        "a0:1",
        Optional.empty(),
        "",
        "/state",
        "",
        "",
        "",
        List.of("/restore"),
        List.of("/"),
        Optional.empty(),
        new ServerConfig.Transfers(16, MIB, 5, 2),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  void add(long sizeBytes) throws IOException {
    ProtectionRecord record =
        ProtectionRecord.builder()
            .version(1)
            .volume(VOLUME)
            .kind(VolumeKind.LOGGED)
            .sizeBytes(sizeBytes)
            .device("/dev/source")
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .log(Optional.of(Brief.logPlan("/dev/log", 1 << 30, 1 << 26)))
            .build();
    store.update(
        VOLUME,
        before -> before.record().isPresent() ? before : before.ready(signed(record), record));
  }

  private static Signed signed() {
    Grant grant =
        new Grant(
            "g", "run", "any", VOLUME, Optional.empty(), "", Optional.empty(), Instant.EPOCH, "n");
    return signed(grant);
  }

  private static Signed signed(Object content) {
    return new Signed(Bytes.of(Cbor.write(content)), Bytes.of(new byte[0]), Bytes.of(new byte[0]));
  }

  /**
   * Adds an image that was read while the volume changed between two cuts: each sector shows the
   * data of some cut in that range.
   */
  void takeImage(WrittenHistory history, long begin, long end, Random random) throws IOException {
    byte[] content = history.at(begin).clone();
    for (int at = 0; at < content.length; at += 512) {
      long gid = begin + random.nextLong(end - begin + 1);
      System.arraycopy(history.at(gid), at, content, at, 512);
    }
    try {
      TestImages.add(
          store,
          VOLUME,
          new Generations(history.session(), history.cut(begin), history.cut(end)),
          content.length,
          at -> Arrays.copyOfRange(content, (int) at, (int) Math.min(at + MIB, content.length)));
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Offers and sends a diff, as a proxy does. */
  void send(WrittenHistory.Sent sent) throws IOException {
    boolean wanted = histories.judge(VOLUME, sent.sidecar()) == Message.WdiffVerdict.Verdict.ACCEPT;
    if (wanted) WrittenHistory.store(histories.of(VOLUME), sent);
  }

  OperationReport run(String operation, Work work) throws Exception {
    begin(operation, work);
    return await(operation);
  }

  void begin(String operation, Work work) throws Exception {
    operations.answer(new Command.Start(operation, VOLUME, 1, work));
  }

  /**
   * Creates the state left by a crash right after admission. {@link #resume} resumes the operation.
   */
  void admitted(String operation, Work work) throws IOException {
    Instant now = parts.time().now();
    LedgerEntry entry =
        new LedgerEntry(
            operation,
            work,
            1,
            RequestingRun.NOBODY,
            OperationReport.State.RUNNING,
            LedgerEntry.Progress.NONE,
            now,
            now,
            Optional.empty(),
            Optional.empty());
    store.update(
        VOLUME, before -> before.with(new Ledger(1, List.of(entry), List.of(), List.of())));
  }

  /** Waits until the operation is blocked. Returns its report. */
  OperationReport awaitWaiting(String operation) throws Exception {
    while (true) {
      Reply reply = operations.answer(new Command.Watch(operation, VOLUME));
      OperationReport report = ((Reply.Operation) reply).report();
      if (!report.running() || report.waiting().isPresent()) return report;
      Thread.onSpinWait();
    }
  }

  /** Waits until the operation finishes or the process dies. Returns the last report. */
  OperationReport await(String operation) throws Exception {
    while (true) {
      Reply reply = operations.answer(new Command.Watch(operation, VOLUME));
      OperationReport report = ((Reply.Operation) reply).report();
      if (!report.running() || dead) return report;
      Thread.onSpinWait();
    }
  }

  static Work apply(long gid) {
    return new Work.Apply(gid, Optional.of(signed()));
  }

  static Work merge(long from, long to) {
    return new Work.Merge(from, to, Optional.of(signed()));
  }

  static Work setRetention(RetentionPolicy policy) {
    return new Work.SetRetention(Optional.of(policy), Optional.of(signed()));
  }

  static Work clear() {
    return new Work.ClearVolume(Optional.of(signed()), false);
  }

  static Work delete(long gid) {
    return new Work.DeletePoint(gid, Optional.of(signed()));
  }

  List<Long> gids() throws IOException {
    return points.of(VOLUME).points().stream().map(Point::gid).toList();
  }

  /** The complete data of a point. */
  byte[] image(long gid) throws IOException, RefusedException {
    try (PointImage image = points.open(VOLUME, gid)) {
      return read(image);
    }
  }

  byte[] read(PointImage image) throws IOException {
    byte[] content = new byte[(int) image.sizeBytes()];
    for (long at = image.nextData(0); at < content.length; at = image.nextData(at + MIB)) {
      try {
        if (image.read(at, parts.pool().take())
            instanceof Range.Chunk(Message.ImageChunk chunk, var payload)) {
          put(content, chunk, payload.bytes());
          payload.close();
        }
      } catch (InterruptedException e) {
        throw new IllegalStateException(e);
      }
      if (at + MIB >= content.length) break;
    }
    return content;
  }

  private static void put(byte[] content, Message.ImageChunk chunk, ByteBuffer data) {
    int blockBytes = io.backstay.wire.Payload.CHECKSUM_BLOCK;
    for (int from = 0; from < chunk.lengthBytes(); from += blockBytes) {
      if ((chunk.dataBlocks() >>> from / blockBytes & 1) == 0) continue;
      data.get(
          content, (int) chunk.offset() + from, Math.min(blockBytes, chunk.lengthBytes() - from));
    }
  }

  void stop() throws InterruptedException {
    operations.stop();
    histories.stop();
  }
}
