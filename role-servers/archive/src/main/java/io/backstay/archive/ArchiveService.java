package io.backstay.archive;

import io.backstay.archive.bucket.BucketMeters;
import io.backstay.archive.bucket.Buckets;
import io.backstay.archive.export.BorrowedPoints;
import io.backstay.archive.export.OpenExports;
import io.backstay.archive.files.FileService;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.intake.DiffIntake;
import io.backstay.archive.intake.Intakes;
import io.backstay.archive.intake.SessionAgreement;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.EarlierVolumes;
import io.backstay.archive.points.KnownDamage;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.archive.retention.DeletedVolumes;
import io.backstay.archive.retention.PointDeletion;
import io.backstay.archive.scrub.Scrubber;
import io.backstay.model.Hold;
import io.backstay.model.MachineAccess;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeKind;
import io.backstay.nbd.VolumeDoor;
import io.backstay.pool.Pool;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.SharedMemories;
import io.backstay.server.CommandRights;
import io.backstay.server.DestroyCheck;
import io.backstay.server.EpochCheck;
import io.backstay.server.KnownClock;
import io.backstay.server.RoleParts;
import io.backstay.server.RoleService;
import io.backstay.target.Targets;
import io.backstay.volume.Operations;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.BorrowCommand;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.FindLastWrites;
import io.backstay.wire.FindNewestCut;
import io.backstay.wire.Message;
import io.backstay.wire.NewestCut;
import io.backstay.wire.Peer;
import io.backstay.wire.PoolCommand;
import io.backstay.wire.ReadBlocks;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.Stability;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;

/**
 * The archive role. {@link Intakes} receives images, and a single metadata write turns an image
 * into a point. {@link RestoreRun} restores points. All operations start through {@link
 * ArchiveOperations}.
 */
public final class ArchiveService implements RoleService {
  private final RoleParts parts;
  private final VolumeStore<ArchiveVolume> store;
  private final CommandRights rights;
  private final Intakes intakes;
  private final VolumeHistories histories;
  private final EarlierVolumes earlier;
  private final DeletionInTime deletion;
  private final Scrubber scrubber;
  private final Buckets buckets;
  private final DiffIntake diffs;
  private final PointImages points;
  private final PointAnswers answers;
  private final ArchiveOperations role;
  private final Operations<ArchiveVolume> operations;
  private final Targets targets;
  private final PeriodicTask restoreExpiry;
  private final Optional<OpenExports> exports;
  private final Optional<FileService> files;
  private final BorrowedPoints borrowed;
  private final Optional<SharedMemories> memories;

  /** Creates an archive that serves no exports. */
  public ArchiveService(RoleParts parts) throws IOException {
    this(parts, Optional.empty());
  }

  /**
   * @param memories this host's shared memory, used for its boot id
   * @param door serves the exports to clients
   */
  public ArchiveService(RoleParts parts, SharedMemories memories, VolumeDoor door)
      throws IOException {
    this(parts, Optional.of(new Way(memories, door, Optional.empty())));
  }

  /** Creates an archive that also sends the files in its points. */
  public ArchiveService(
      RoleParts parts, SharedMemories memories, VolumeDoor door, FileService.Host host)
      throws IOException {
    this(parts, Optional.of(new Way(memories, door, Optional.of(host))));
  }

  private record Way(SharedMemories memories, VolumeDoor door, Optional<FileService.Host> host) {}

  private ArchiveService(RoleParts parts, Optional<Way> way) throws IOException {
    this.parts = parts;
    this.store =
        new VolumeStore<>(
            parts.data(), PooledArchive.caches(parts), ArchiveVolume.class, ArchiveVolume::unknown);
    this.rights = new CommandRights(parts.servers(), volume -> store.get(volume).record());
    this.histories = new VolumeHistories(store, parts.time());
    this.targets = new Targets(parts);
    this.restoreExpiry =
        new PeriodicTask(
            parts.time(), "delete old restores", Duration.ofHours(1), targets::deleteExpired);
    this.points = new PointImages(store, histories);
    this.earlier = new EarlierVolumes(parts, store, histories, points);
    this.diffs = new DiffIntake(parts, store, histories, earlier);
    this.intakes = new Intakes(parts, store, histories, points);
    this.answers = new PointAnswers(parts, store, histories, points);
    DeletedVolumes deleted = new DeletedVolumes(parts, store, histories, points);
    this.scrubber = new Scrubber(new ArchiveParts(parts, store, histories, points));
    this.buckets = new Buckets(new ArchiveParts(parts, store, histories, points));
    this.role =
        new ArchiveOperations(
            parts, store, intakes, targets, histories, points, earlier, deleted, scrubber, buckets);
    this.operations = new Operations<>(parts, store, role, new DestroyCheck(parts.servers()));
    this.deletion = new DeletionInTime(parts, store, deleted, operations);
    this.borrowed = new BorrowedPoints(new LentPoints(parts, store, points), parts.time());
    this.memories = way.map(Way::memories);
    this.exports = way.isEmpty() ? Optional.empty() : Optional.of(exports(way.get()));
    this.files =
        way.flatMap(Way::host)
            .map(host ->
                new FileService(
                    parts,
                    host,
                    exports.orElseThrow(),
                    new LentPoints(parts, store, points),
                    points::open));
  }

  private OpenExports exports(Way way) throws IOException {
    return new OpenExports(
        parts.directory(),
        parts.devices(),
        way.memories(),
        parts.time(),
        way.door(),
        parts.crashes(),
        new LentPoints(parts, store, points));
  }

  @Override
  public void start() throws IOException {
    start(Optional.empty());
  }

  /**
   * @param pool the pool that holds the volumes, so that the scrub also checks its parity
   */
  void start(Optional<Pool> pool) throws IOException {
    if (memories.isPresent())
      KnownClock.continueIn(parts.directory(), memories.get().bootId(), parts.holdClock());
    store.load();
    parts.crashes().load();
    parts.uses().begin(List.of());
    targets.forgetOld();
    restoreExpiry.start();
    histories.start();
    for (ArchiveVolume volume : store.all()) points.look(volume.volume());
    if (exports.isPresent()) exports.get().start();
    if (files.isPresent()) files.get().start();
    borrowed.start();
    scrubber.start(pool);
    buckets.start();
    operations.resume();
    earlier.start();
    deletion.start();
  }

  @Override
  public void leaveFor(CatalogView view) throws RefusedException, IOException {
    earlier.setAside(view);
  }

  @Override
  public void measure(MeterRegistry registry) {
    MultiGauge points =
        MultiGauge.builder("backstay.volume.newest.point.time")
            .description("time of the newest restorable point")
            .baseUnit("seconds")
            .register(registry);
    MultiGauge ages =
        MultiGauge.builder("backstay.restorable.age")
            .description(
                "age of the volume's newest restorable state on this archive, unless it is retired")
            .baseUnit("seconds")
            .register(registry);
    MultiGauge stored =
        MultiGauge.builder("backstay.volume.stored")
            .description("disk space used by the volume's images and diffs")
            .baseUnit("bytes")
            .register(registry);
    MultiGauge proven =
        MultiGauge.builder("backstay.proven.age")
            .description("age of the newest point that was compared with the source")
            .baseUnit("seconds")
            .register(registry);
    Runnable scrubs = scrubber.measure(registry);
    BucketMeters ofBuckets = new BucketMeters(buckets, registry);
    operations.measure(
        registry,
        () -> {
          scrubs.run();
          ofBuckets.refresh();
          proven.register(provenAges(), true);
          points.register(rows(_ -> true, point -> point.time().getEpochSecond()), true);
          // Computed on each request, because ages keep growing between refreshes.
          ages.register(rows(record -> record.retired().isEmpty(), this::ageSeconds), true);
          stored.register(storedBytes(), true);
        });
  }

  /** A point's age. It stops growing while the volume is known to have no writes (rule M4). */
  private double ageSeconds(Point point) {
    return secondsSince(point.unchangedUntil());
  }

  private double secondsSince(Instant then) {
    return Math.max(0, Duration.between(then, parts.time().now()).toMillis() / 1000.0);
  }

  private List<MultiGauge.Row<?>> rows(
      Predicate<ProtectionRecord> which, ToDoubleFunction<Point> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (ArchiveVolume volume : store.all()) {
      if (volume.isDeleted() || volume.record().filter(which).isEmpty()) continue;
      Tags tags = Tags.of("volume", volume.volume());
      answers.newest(volume).ifPresent(point -> rows.add(MultiGauge.Row.of(tags, point, value)));
    }
    return rows;
  }

  private List<MultiGauge.Row<?>> provenAges() {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (ArchiveVolume volume : store.all())
      KnownDamage.proven(volume)
          .ifPresent(time ->
              rows.add(
                  MultiGauge.Row.of(Tags.of("volume", volume.volume()), time, this::secondsSince)));
    return rows;
  }

  private List<MultiGauge.Row<?>> storedBytes() {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (ArchiveVolume volume : store.all()) {
      Tags tags = Tags.of("volume", volume.volume());
      answers.storedBytes(volume).ifPresent(bytes -> rows.add(MultiGauge.Row.of(tags, bytes)));
    }
    return rows;
  }

  @Override
  public List<Stability.Delayed> delayed() {
    return parts.crashes().delayed();
  }

  @Override
  public void stop() throws InterruptedException {
    restoreExpiry.stop();
    parts.crashes().stop();
    earlier.stop();
    deletion.stop();
    files.ifPresent(FileService::stop);
    borrowed.stop();
    if (exports.isPresent()) exports.get().stop();
    operations.stop();
    scrubber.stop();
    buckets.stop();
    for (ArchiveVolume volume : store.all()) intakes.displace(volume.volume());
    histories.stop();
  }

  /**
   * Another archive may release only its own holds, and a proxy may hold points only for
   * replications (rule U9).
   */
  private static String holder(Peer peer, String operation) throws RefusedException {
    if (peer.role() == Role.ARCHIVE) return peer.name() + "/" + operation;
    if (peer.role() != Role.PROXY || Hold.isForReplica(operation)) return operation;
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_AUTHORISED, "a proxy may hold points only for replication")
            .attempted("hold a point")
            .found("%s for %s".formatted(peer.name(), operation)));
  }

  @Override
  public Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    rights.require(peer, command);
    if (PoolCommands.concern(command))
      throw new RefusedException(PoolCommand.noPool(parts.config().name()));
    try {
      return execute(peer, command);
    } catch (VolumeHistories.StillOpening e) {
      throw e.refusal();
    }
  }

  private Reply execute(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    return switch (command) {
      case Command.ForOperations operation -> operations.answer(operation);
      case Command.ListVolumes list ->
          new Reply.Volumes(
              store.all().stream()
                  .filter(one -> list.includes(one.volume()))
                  .map(this::facts)
                  .toList(),
              buckets.facts(list::includes));
      case BucketCommand aboutBucket -> buckets.answer(aboutBucket);
      case Command.ListPoints list -> answers.list(list);
      case BorrowCommand borrow -> lend(peer, borrow);
      case Command.SumUpPoints sum -> answers.sumUp(sum);
      case Command.OutlinePoints outline -> answers.outline(outline);
      case Command.ExamineTarget target -> targets.examine(target);
      case Command.FindRestoreRoot(long sizeBytes) -> targets.findRoot(sizeBytes);
      case Command.PlanRetention plan -> role.retentions().plan(plan);
      case Command.PlanRemoval plan -> role.plan(plan);
      case Command.TakeHold hold -> {
        answers.hold(
            new Command.TakeHold(
                holder(peer, hold.operation()), hold.volume(), hold.gid(), hold.keep()),
            peer.role());
        yield new Reply.Done();
      }
      case Command.ReleaseHold release -> {
        String holder = holder(peer, release.operation());
        store.update(release.volume(), before -> before.release(holder));
        yield new Reply.Done();
      }
      case Command.KeepSnapshot keep -> {
        answers.keep(keep);
        yield new Reply.Done();
      }
      case Command.UndeletePoint undelete -> {
        store.change(undelete.volume(), before -> PointDeletion.undo(before, undelete.gid()));
        yield new Reply.Done();
      }
      case ReadBlocks read -> new StoredReads(store, histories, points).read(read);
      case Command.AgreeSession agree ->
          new SessionAgreement(store, histories, new EpochCheck(parts.servers()))
              .agree(peer, agree);
      case FindLastWrites find -> new LastWrittenBlocks(histories, points).of(find.volume());
      case FindNewestCut find -> new NewestCut(histories.newestCut(find.volume(), find.session()));
      case Command.OpenExport open -> new Reply.Exports(List.of(exports().open(open)));
      case Command.CloseExport close -> {
        exports().close(close);
        yield new Reply.Done();
      }
      case Command.ListExports list -> new Reply.Exports(exports().list(list.volume()));
      default ->
          throw new RefusedException(
              RefusalCode.UNSUPPORTED,
              "an archive does not support " + command.getClass().getSimpleName());
    };
  }

  private Reply lend(Peer peer, BorrowCommand borrow)
      throws RefusedException, IOException, InterruptedException {
    MachineAccess access = parts.grants().checkAccess(borrow.access());
    // The catalog decides whose volume it is, because a replica's record may be outdated.
    if (access.storage().isEmpty()) rights.requireNamed(peer, borrow.volume());
    access.require(peer.name(), borrow.volume(), peer.name());
    if (store.get(borrow.volume()).record().flatMap(one -> VmDisk.at(one.device())).isEmpty())
      throw new RefusedException(
          RefusalCode.UNKNOWN_VOLUME, "no VM disk %s is kept here".formatted(borrow.volume()));
    return switch (borrow) {
      case BorrowCommand.ListBorrowed list -> answers.list(list.list());
      case BorrowCommand.ReadBorrowed read -> borrowed.read(read);
      case BorrowCommand.MapBorrowed map -> borrowed.map(map);
    };
  }

  private OpenExports exports() throws RefusedException {
    return exports.orElseThrow(
        () -> new RefusedException(RefusalCode.UNSUPPORTED, "this archive does not serve exports"));
  }

  private Reply.VolumeFacts facts(ArchiveVolume volume) {
    List<String> running =
        new ArrayList<>(
            operations.kindsRunning(volume.volume()).stream().map(kind -> kind.word()).toList());
    if (intakes.isActive(volume.volume())) running.add("receiving");
    points.look(volume.volume());
    KnownDamage known = new KnownDamage(parts.config().name(), points, histories);
    List<ReportedProblem> troubles = new ArrayList<>(known.troubles(volume));
    exports.flatMap(served -> served.trouble(volume.volume())).ifPresent(troubles::add);
    return new Reply.VolumeFacts(
        volume.volume(),
        volume.record().map(ProtectionRecord::kind).orElse(VolumeKind.PLAIN),
        volume.record().map(ProtectionRecord::sizeBytes).orElse(0L),
        volume.state().name(),
        volume.record().map(ProtectionRecord::version).orElse(0L),
        volume.ledger().epoch(),
        running,
        troubles,
        Optional.empty(),
        Optional.empty(),
        Optional.of(
            new Reply.ArchiveFacts(
                answers.newest(volume),
                answers.chain(volume),
                answers.storedBytes(volume),
                KnownDamage.proven(volume),
                known.ofNewPoints(volume),
                answers.deleted(volume),
                volume.retentionFacts(parts.time().now()),
                scrubber.facts(volume))));
  }

  /** Receives an image or diffs, or sends a point to the volume's storage server. */
  @Override
  public void converse(Channel channel, Message opening)
      throws RefusedException, IOException, InterruptedException {
    try {
      transfer(channel, opening);
    } catch (VolumeHistories.StillOpening e) {
      throw e.refusal();
    }
  }

  private void transfer(Channel channel, Message opening)
      throws RefusedException, IOException, InterruptedException {
    switch (opening) {
      case Message.OpenImage open -> {
        intakes.take(channel, open);
        histories.tidy(open.volume());
      }
      case Message.OpenWdiffs open -> diffs.take(channel, open);
      case Message.OpenPoint open -> new PointSender(parts, store, points).send(channel, open);
      case Message.OpenFiles open when files.isPresent() -> files.get().serve(channel, open);
      default ->
          throw new RefusedException(
              RefusalCode.UNSUPPORTED,
              "an archive does not accept a " + opening.getClass().getSimpleName());
    }
  }
}
