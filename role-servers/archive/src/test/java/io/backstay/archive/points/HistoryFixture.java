package io.backstay.archive.points;

import io.backstay.archive.ArchiveOperations;
import io.backstay.archive.bucket.BucketRegistry;
import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.ingest.ImageIngestService;
import io.backstay.archive.repair.MetadataRebuilder;
import io.backstay.archive.retention.VolumeTrash;
import io.backstay.archive.scrub.Scrubber;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.Grant;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.RequestingRun;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationExecutor;
import io.backstay.operation.OperationLedger;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.server.DestroyAuthoriser;
import io.backstay.server.PathClaimRegistry;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerContext;
import io.backstay.target.RestoreTargetService;
import io.backstay.transfer.ImageRange;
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
public final class HistoryFixture {
  static final String VOLUME = "vol0";
  private static final int MIB = 1 << 20;

  MemoryDisk disk = new MemoryDisk();
  VolumeMetadataStore<ArchiveVolumeMetadata> store;
  DiffStoreRegistry histories;
  PointResolver points;
  VolumeTrash trash;
  Scrubber scrubber;
  ArchiveOperations role;

  /** The root of the pool that holds the volumes when the archive is next opened. */
  Optional<Directory> poolRoot = Optional.empty();

  private OperationExecutor<ArchiveVolumeMetadata> operations;
  ServerContext context;
  private int nonces;
  private volatile boolean dead;

  private final Env env;

  HistoryFixture() {
    this.env = Env.system();
  }

  /**
   * @param clock the wall clock; the monotonic one advances with it
   */
  HistoryFixture(Supplier<Instant> clock) {
    this.env =
        new ForwardingEnv(Env.system()) {
          @Override
          public Instant now() {
            return clock.get();
          }

          @Override
          public long nanoTime() {
            return super.nanoTime() + TimeUnit.MILLISECONDS.toNanos(clock.get().toEpochMilli());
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
    context =
        new ServerContext(
            config(),
            "test",
            disk.directory("/state"),
            disk.devices(),
            env,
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
                    env.now().plus(Duration.ofHours(1)),
                    "nonce-" + nonces++),
            new PathClaimRegistry(
                disk.directory("/machine"),
                disk.devices(),
                config(),
                disk.directory("/state"),
                List.of()),
            new BufferPool(16, MIB));
    context = poolRoot.map(context::withPoolRoot).orElse(context);
    Optional<Directory> caches = poolRoot.map(_ -> disk.directory("/state/caches"));
    store =
        new VolumeMetadataStore<>(
            context.dataDirectory(),
            caches,
            ArchiveVolumeMetadata.class,
            ArchiveVolumeMetadata::empty);
    store.loadAll();
    histories = new DiffStoreRegistry(store, context.env());
    points = new PointResolver(store, histories);
    ImageIngestService ingestService = new ImageIngestService(context, store, histories, points);
    ArchiveContext archive = new ArchiveContext(context, store, histories, points);
    trash = new VolumeTrash(context, store, histories, points);
    scrubber = new Scrubber(archive);
    role =
        new ArchiveOperations(
            context,
            store,
            ingestService,
            new RestoreTargetService(context),
            histories,
            points,
            new StaleVolumeDetector(context, store, histories, points),
            trash,
            scrubber,
            new BucketRegistry(archive));
    operations =
        new OperationExecutor<>(context, store, role, new DestroyAuthoriser(new LenientCatalog()));
    histories.openAllAtStartup();
  }

  /** Kills the process, or cuts its host's power, before the n-th disk operation from now. */
  AtomicLong crashAt(long at, Optional<Random> powerLoss) {
    AtomicLong operations = new AtomicLong();
    dead = false;
    disk.beforeEachOperation(operation -> {
      synchronized (this) {
        if (operations.incrementAndGet() != at) return;
        powerLoss.ifPresentOrElse(disk::powerLoss, disk::killProcess);
        dead = true;
      }
    });
    return operations;
  }

  /** Reports a crash that the test has caused itself, so that {@link #await} returns. */
  void onCrash() {
    dead = true;
  }

  /** Cancels the planned crash. Returns whether it has happened. */
  synchronized boolean disarmCrash() {
    disk.beforeEachOperation(operation -> {});
    return dead;
  }

  /** Starts the next process, without a planned crash. */
  void reopen() throws IOException {
    disarmCrash();
    disk.killProcess();
    stopDead();
    dead = false;
    open();
  }

  /** Replaces lost metadata with metadata rebuilt from the files. */
  void rebuildMetadata() throws IOException {
    ArchiveVolumeMetadata lost = store.get(VOLUME);
    for (String name : List.of("metadata", "metadata-copy"))
      disk.directory("/state/volumes/" + VOLUME).delete(name);
    MetadataRebuilder.Result result =
        MetadataRebuilder.rebuild(
            disk.directory("/state/volumes/" + VOLUME),
            Optional.empty(),
            lost.signed().orElseThrow(),
            lost.record().orElseThrow());
    reopen();
    store.update(VOLUME, before -> result.metadata());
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
        new ServerConfig.TransferLimits(16, MIB, 5, 2),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  void add(long sizeBytes) throws IOException {
    add(store, sizeBytes);
  }

  /** Adds the logged volume to any store. */
  public static void add(VolumeMetadataStore<ArchiveVolumeMetadata> store, long sizeBytes)
      throws IOException {
    add(store, VOLUME, sizeBytes);
  }

  static void add(VolumeMetadataStore<ArchiveVolumeMetadata> store, String volume, long sizeBytes)
      throws IOException {
    VolumeRecord record =
        VolumeRecord.builder()
            .version(1)
            .volume(volume)
            .kind(VolumeKind.LOGGED)
            .sizeBytes(sizeBytes)
            .device("/dev/source")
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .log(Optional.of(RecordFixtures.writeLogConfig("/dev/log", 1 << 30, 1 << 26)))
            .build();
    store.update(
        volume,
        before ->
            before.record().isPresent() ? before : before.asSyncReady(signed(record), record));
  }

  private static SignedContent signed() {
    Grant grant =
        new Grant(
            "g", "run", "any", VOLUME, Optional.empty(), "", Optional.empty(), Instant.EPOCH, "n");
    return signed(grant);
  }

  private static SignedContent signed(Object content) {
    return new SignedContent(
        Bytes.of(Cbor.write(content)), Bytes.of(new byte[0]), Bytes.of(new byte[0]));
  }

  /**
   * Adds an image that was read while the volume changed between two cuts: each sector shows the
   * data of some cut in that range.
   */
  void addImage(DiffGenerator history, long begin, long end, Random random) throws IOException {
    byte[] content = history.imageAt(begin).clone();
    for (int at = 0; at < content.length; at += 512) {
      long gid = begin + random.nextLong(end - begin + 1);
      System.arraycopy(history.imageAt(gid), at, content, at, 512);
    }
    try {
      TestImages.add(
          store,
          VOLUME,
          new ImageCutInterval(history.session(), history.cut(begin), history.cut(end)),
          content.length,
          at -> Arrays.copyOfRange(content, (int) at, (int) Math.min(at + MIB, content.length)));
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Offers and sends a diff, as a proxy does. */
  void send(DiffGenerator.GeneratedDiff generatedDiff) throws IOException {
    boolean wanted =
        histories.evaluateOffer(VOLUME, generatedDiff.sidecar())
            == Message.WdiffVerdict.Verdict.ACCEPT;
    if (wanted) DiffGenerator.store(histories.diffStore(VOLUME), generatedDiff);
  }

  OperationReport run(String operation, Work work) throws Exception {
    begin(operation, work);
    return await(operation);
  }

  void begin(String operation, Work work) throws Exception {
    operations.handle(new Command.StartOperation(operation, VOLUME, 1, work));
  }

  /**
   * Creates the state left by a crash right after admission. {@link #resume} resumes the operation.
   */
  void admitWithoutRunning(String operation, Work work) throws IOException {
    Instant now = context.env().now();
    LedgerEntry entry =
        new LedgerEntry(
            operation,
            work,
            1,
            RequestingRun.NONE,
            OperationReport.State.RUNNING,
            LedgerEntry.Progress.NONE,
            now,
            now,
            Optional.empty(),
            Optional.empty());
    store.update(
        VOLUME,
        before -> before.withLedger(new OperationLedger(1, List.of(entry), List.of(), List.of())));
  }

  /** Waits until the operation is blocked. Returns its report. */
  OperationReport awaitWaiting(String operation) throws Exception {
    while (true) {
      Reply reply = operations.handle(new Command.WatchOperation(operation, VOLUME));
      OperationReport report = ((Reply.Operation) reply).report();
      if (!report.isRunning() || report.waiting().isPresent()) return report;
      Thread.onSpinWait();
    }
  }

  /** Waits until the operation finishes or the process dies. Returns the last report. */
  OperationReport await(String operation) throws Exception {
    while (true) {
      Reply reply = operations.handle(new Command.WatchOperation(operation, VOLUME));
      OperationReport report = ((Reply.Operation) reply).report();
      if (!report.isRunning() || dead) return report;
      Thread.onSpinWait();
    }
  }

  static Work applyWork(long gid) {
    return new Work.Apply(gid, Optional.of(signed()));
  }

  static Work mergeWork(long from, long to) {
    return new Work.Merge(from, to, Optional.of(signed()));
  }

  static Work setRetentionWork(RetentionPolicy policy) {
    return new Work.SetRetention(Optional.of(policy), Optional.of(signed()));
  }

  static Work deleteVolumeWork() {
    return new Work.DeleteVolume(Optional.of(signed()), false);
  }

  static Work deleteWork(long gid) {
    return new Work.DeletePoint(gid, Optional.of(signed()));
  }

  List<Long> gids() throws IOException {
    return points.restorablePoints(VOLUME).points().stream().map(Point::gid).toList();
  }

  /** The complete data of a point. */
  byte[] image(long gid) throws IOException, BackstayException {
    try (PointImage image = points.open(VOLUME, gid)) {
      return read(image);
    }
  }

  byte[] read(PointImage image) throws IOException {
    byte[] content = new byte[(int) image.sizeBytes()];
    for (long at = image.nextDataOffset(0);
        at < content.length;
        at = image.nextDataOffset(at + MIB)) {
      try {
        if (image.read(at, context.bufferPool().acquire())
            instanceof ImageRange.Chunk(Message.ImageChunk chunk, var payload)) {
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
    operations.suspendAllOperations();
    histories.stop();
  }
}
