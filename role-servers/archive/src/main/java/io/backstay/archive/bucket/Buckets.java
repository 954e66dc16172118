package io.backstay.archive.bucket;

import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.Rewrite;
import io.backstay.bucket.Bucket;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.BucketKey;
import io.backstay.bucket.BucketMarker;
import io.backstay.bucket.BucketProbe;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PieceMemory;
import io.backstay.bucket.PointUploads;
import io.backstay.bucket.StoredPoint;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketSettings;
import io.backstay.model.Bytes;
import io.backstay.model.Point;
import io.backstay.model.PointBuilder;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RemovalDecision;
import io.backstay.model.RemovalSummary;
import io.backstay.seam.Guard;
import io.backstay.server.CatalogCopy;
import io.backstay.server.RemoteServers;
import io.backstay.server.RoleParts;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.BucketFacts;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The buckets that an archive uses (rule Q3). An operator sends their settings, which the archive
 * keeps in its own directory. {@link BucketTasks} does the work of runs, and a {@link BucketWatch}
 * looks after each bucket in between.
 */
public final class Buckets {
  private static final String DIRECTORY = "buckets";
  private static final String SETTINGS = "settings";

  /** What a bucket needs from the rest of the archive. */
  interface Group {
    ObjectStore store(BucketSettings settings);

    /** The id of the group's current history; empty until the archive has reached the catalog. */
    Optional<String> history();

    GroupCopies.File kit();

    Optional<GroupCopies.File> catalog() throws IOException, InterruptedException;
  }

  private final ArchiveParts at;
  private final RoleParts parts;
  private final PieceMemory memory;
  private final SlowAnswers slow;
  private final Guard changing = new Guard();
  private final Map<String, BucketWatch> byName = new ConcurrentSkipListMap<>();
  private volatile Optional<BucketCommand.UseBuckets> given = Optional.empty();

  public Buckets(ArchiveParts at) {
    this.at = at;
    this.parts = at.parts();
    this.memory = new PieceMemory(parts.devices()::memory);
    this.slow = new SlowAnswers(parts.time());
  }

  /** Loads the settings. An archive without buckets creates no files for them. */
  public void start() throws IOException {
    if (!parts.directory().has(DIRECTORY)) return;
    Optional<BucketCommand.UseBuckets> stored =
        files().read(SETTINGS, BucketCommand.UseBuckets.class);
    if (stored.isPresent()) attach(stored.get());
  }

  public void stop() {
    byName.values().forEach(BucketWatch::stop);
  }

  public boolean isEmpty() {
    return byName.isEmpty();
  }

  /**
   * @param which selects the volumes to report
   */
  public List<BucketFacts> facts(Predicate<String> which) {
    return byName.values().stream().map(watch -> watch.facts(which)).toList();
  }

  private StateFiles files() throws IOException {
    return new StateFiles(parts.directory()).child(DIRECTORY);
  }

  PieceMemory memory() {
    return memory;
  }

  BucketWatch watchOf(String name) throws RefusedException {
    BucketWatch watch = byName.get(name);
    if (watch != null) return watch;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.UNKNOWN_SERVER,
                "%s does not use a bucket named '%s'".formatted(parts.config().name(), name))
            .next("to see which archives use which buckets: backstay bucket status"));
  }

  AttachedBucket named(String name) throws RefusedException {
    return watchOf(name).attached();
  }

  /** The catalog's record also serves an archive that has lost the volume. */
  ProtectionRecord record(String volume)
      throws RefusedException, IOException, InterruptedException {
    Optional<ProtectionRecord> here = at.store().get(volume).record();
    if (here.isPresent()) return here.get();
    return Optional.ofNullable(parts.servers().catalog().volumes().get(volume))
        .orElseThrow(() ->
            new RefusedException(
                RefusalCode.UNKNOWN_VOLUME, "there is no volume '%s'".formatted(volume)));
  }

  public Reply answer(BucketCommand command)
      throws RefusedException, IOException, InterruptedException {
    return switch (command) {
      case BucketCommand.ProbeBucket(BucketSettings settings) ->
          slow.answer(command, settings.name(), () -> probe(settings));
      case BucketCommand.IdentifyBucket identify ->
          slow.answer(command, identify.address().toString(), () -> identify(identify));
      case BucketCommand.UseBuckets use -> use(use);
      case BucketCommand.CheckBucket check -> {
        if (check.acknowledge()) named(check.bucket()).acknowledge(parts.time().now());
        watchOf(check.bucket()).checkNow();
        yield new Reply.Done();
      }
      case BucketCommand.ListBucketPoints(String bucket, Command.ListPoints list) ->
          slow.answer(command, bucket, () -> list(named(bucket), list));
      case BucketCommand.PlanBucketRetention(String bucket, Command.PlanRetention plan) ->
          plan(named(bucket), plan);
    };
  }

  private Reply identify(BucketCommand.IdentifyBucket wanted) throws IOException {
    try (ObjectStore store = ObjectStore.at(wanted.address(), wanted.credentials(), parts.time())) {
      return new Reply.BucketKeys(
          BucketMarker.in(store).stream().map(BucketMarker::keyId).distinct().toList());
    }
  }

  private Reply probe(BucketSettings settings) throws IOException {
    BucketAddress address = settings.address();
    if (address.isDirectory() && parts.devices().stack(address.url()).isOnAttachedVolume())
      throw new BucketException(
          Refusal.of(RefusalCode.UNUSABLE_PATH, address + " is on an attached volume")
              .found(
                  "the bucket would be unreadable whenever Backstay is down, or has lost that volume")
              .next("choose a directory on another disk"));
    try (ObjectStore store = ObjectStore.at(address, settings.credentials(), parts.time())) {
      new BucketProbe(new Bucket(store, new BucketKey(settings.key()), parts.time()))
          .run(settings.lock());
    }
    return new Reply.Done();
  }

  private Reply use(BucketCommand.UseBuckets use) throws IOException {
    try (var _ = changing.hold()) {
      boolean isSame =
          given
              .map(old ->
                  old.buckets().equals(use.buckets()) && old.kitDigest().equals(use.kitDigest()))
              .orElse(use.buckets().isEmpty());
      if (isSame) return new Reply.Done();
      files().write(SETTINGS, use);
      attach(use);
      byName.values().forEach(BucketWatch::checkNow);
      return new Reply.Done();
    }
  }

  private void attach(BucketCommand.UseBuckets use) throws IOException {
    given = Optional.of(use);
    Map<String, BucketSettings> wanted =
        use.buckets().stream().collect(Collectors.toMap(BucketSettings::name, one -> one));
    for (String name : List.copyOf(byName.keySet())) {
      Bytes key = byName.get(name).attached().settings().key();
      if (!wanted.containsKey(name) || !wanted.get(name).key().equals(key))
        byName.remove(name).stop();
    }
    for (BucketSettings settings : use.buckets()) {
      BucketWatch known = byName.get(settings.name());
      if (known != null) {
        if (!known.attached().settings().equals(settings)) known.attached().use(settings);
        continue;
      }
      StateFiles own = files().child(new BucketKey(settings.key()).id());
      var watch =
          new BucketWatch(
              new AttachedBucket(own, settings, new ThisGroup(), parts.time()), at, memory);
      byName.put(settings.name(), watch);
      watch.start();
    }
  }

  private Reply list(AttachedBucket bucket, Command.ListPoints list)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = record(list.volume());
    Optional<Series> own = bucket.find(record);
    Map<String, Uploads.Needs> needs = own.isPresent() ? own.get().look().needs() : Map.of();
    List<Point> all = new ArrayList<>();
    for (PointUploads uploads : bucket.points(record)) {
      StoredPoint one = uploads.first();
      Optional<Uploads.Needs> known = Optional.ofNullable(needs.get(one.record().id()));
      // A damaged point stays in the list, so that a verification can find it intact again.
      Optional<Instant> lockedUntil =
          bucket.protectedUntil(known.flatMap(Uploads.Needs::lockedUntil));
      all.add(PointBuilder.builder(one.point()).lockedUntil(lockedUntil).build());
    }
    if (list.around().isEmpty()) return list.page(all, all.size());
    int next =
        (int) all.stream().takeWhile(one -> !one.latest().isAfter(list.around().get())).count();
    return new Reply.Points(
        all.subList(Math.max(0, next - 1), Math.min(all.size(), next + 1)),
        false,
        Optional.of(all.size()));
  }

  private Reply plan(AttachedBucket bucket, Command.PlanRetention plan)
      throws RefusedException, IOException, InterruptedException {
    Optional<Series> series = bucket.find(record(plan.volume()));
    if (series.isEmpty()) return new Reply.Fates(RemovalSummary.NONE);
    Instant now = parts.time().now();
    SeriesState known = series.get().state();
    // A proposed policy is shown alone, without the policies that it would replace.
    SeriesState state =
        plan.policy().isPresent()
            ? SeriesState.begin(known.name(), known.volume(), known.born(), known.history())
                .keeping(plan.policy(), now)
            : plan.shared().map(shared -> known.sharing(shared, now)).orElse(known);
    if (state.inEffect().isEmpty()) return new Reply.Fates(RemovalSummary.NONE);
    Optional<Rewrite> rewrite = at.points().rewrite(at.store().get(plan.volume()));
    List<RemovalDecision> all = new SeriesRetention(series.get().look(), state, now).decisions();
    return Reply.Fates.from(
        plan.fromGid(),
        rewrite.map(found -> all.stream().map(found::keeping).toList()).orElse(all));
  }

  private final class ThisGroup implements Group {
    @Override
    public ObjectStore store(BucketSettings settings) {
      return ObjectStore.at(settings.address(), settings.credentials(), parts.time());
    }

    @Override
    public Optional<String> history() {
      return stored().map(copy -> copy.records().mark().history().id());
    }

    @Override
    public GroupCopies.File kit() {
      BucketCommand.UseBuckets use = given.orElseThrow();
      return new GroupCopies.File(use.kitDigest(), use.kit()::toArray);
    }

    private Optional<CatalogCopy> stored() {
      return parts.servers() instanceof RemoteServers remote ? remote.copy() : Optional.empty();
    }

    /** Reservations come and go with each run, so they do not call for a new copy. */
    @Override
    public Optional<GroupCopies.File> catalog() throws IOException, InterruptedException {
      parts.servers().catalog();
      return stored()
          .map(copy -> {
            Reply.CatalogRecords records = copy.records();
            return new GroupCopies.File(
                Cbor.hash(
                    List.of(
                        records.servers(),
                        records.protections(),
                        records.paths(),
                        records.schedules())),
                copy::encode);
          });
    }
  }
}
