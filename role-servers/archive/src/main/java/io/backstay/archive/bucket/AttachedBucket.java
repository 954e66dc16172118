package io.backstay.archive.bucket;

import io.backstay.bucket.Bucket;
import io.backstay.bucket.BucketKey;
import io.backstay.bucket.ObjectLocks;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PointIndex;
import io.backstay.bucket.PointUploads;
import io.backstay.bucket.SeriesName;
import io.backstay.bucket.StoredPoint;
import io.backstay.model.BucketSettings;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.BucketFacts;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * One bucket as this archive uses it: the connection, the archive's series in it, and the outcome
 * of the last check. Thread-safe.
 *
 * <p>The archive's directory holds a random identity for each bucket. The names of its series are
 * derived from that identity and the group's history. A replaced archive, or a group that was
 * restarted from a copy, therefore begins new series and never touches the old ones (rule Q10).
 */
final class AttachedBucket {
  private static final String NOTES = "bucket";
  private static final String MEDIUM = "medium";
  private static final String SERIES = "series-";

  /**
   * @param acknowledged objects that were hidden before this time are no longer reported
   * @param volumes see {@link BucketFacts#volumes}
   */
  private record Notes(
      String identity,
      Instant acknowledged,
      Optional<BucketFacts.Check> check,
      Map<String, Instant> volumes,
      BucketFacts.Usage usage) {}

  /** The connection that belongs to one version of the settings. */
  private record Link(BucketSettings settings, Bucket bucket, PointIndex index) {}

  private final StateFiles files;
  private final Buckets.Group group;
  private final Time time;
  private final MeteredStore.Meter meter;
  private final Map<String, Series> series = new ConcurrentHashMap<>();
  private final Guard changing = new Guard();
  private volatile Notes notes;
  private volatile Link link;
  private volatile String medium;
  private volatile Optional<GroupCopies> copies = Optional.empty();

  AttachedBucket(StateFiles files, BucketSettings settings, Buckets.Group group, Time time)
      throws IOException {
    this.files = files;
    this.group = group;
    this.time = time;
    Optional<Notes> earlier = files.read(NOTES, Notes.class);
    this.meter = new MeteredStore.Meter(earlier.map(Notes::usage), time);
    this.link = link(settings);
    this.notes =
        earlier.orElse(
            new Notes(
                link.bucket.newId(), Instant.EPOCH, Optional.empty(), Map.of(), meter.usage()));
    if (earlier.isEmpty()) files.write(NOTES, notes);
    this.medium = files.read(MEDIUM, String.class).orElse("");
    for (String name : files.names(SERIES))
      Series.in(files.child(name), () -> medium, time)
          .ifPresent(one -> series.put(one.name().id(), one));
  }

  private Link link(BucketSettings settings) {
    Bucket bucket =
        new Bucket(
            new MeteredStore(group.store(settings), meter), new BucketKey(settings.key()), time);
    return new Link(settings, bucket, new PointIndex(bucket));
  }

  /** Running operations keep the old connection until their next attempt. */
  void use(BucketSettings settings) {
    link = link(settings);
    series.values().forEach(one -> one.trouble = Optional.empty());
  }

  BucketSettings settings() {
    return link.settings;
  }

  Bucket bucket() {
    return link.bucket;
  }

  /** Whether an operator has allowed the group to write in its current history (rule Q7). */
  boolean isWritable() {
    return group.history().equals(Optional.of(settings().history()));
  }

  /** Checks what every change needs, and returns the locks to use for it. */
  ObjectLocks beginWriting() throws RefusedException, IOException {
    requireWritable();
    identify();
    return new ObjectLocks(bucket(), settings().lock());
  }

  /** Checks the bucket's marker. From then on, all series use the medium that it names. */
  void identify() throws IOException {
    observe(bucket().requireMarker());
  }

  private void observe(String found) throws IOException {
    try (var _ = changing.hold()) {
      if (!found.equals(medium)) files.write(MEDIUM, found);
      medium = found;
    }
  }

  void requireWritable() throws RefusedException {
    if (isWritable()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the group only reads the bucket " + settings().name())
            .found("the group was restarted from a copy, which may be a rehearsal")
            .next("if the original group is gone: backstay bucket resume " + settings().name()));
  }

  /** Uploads the kit and the catalog if they have changed. Data may go out only after this. */
  GroupCopies updateGroupCopies(ObjectLocks locks) throws IOException, InterruptedException {
    GroupCopies current = groupCopies();
    current.update(bucket(), locks, group.kit(), group.catalog());
    return current;
  }

  GroupCopies groupCopies() throws IOException {
    String writer =
        bucket().key().pseudonym(String.join(" ", notes.identity, settings().history(), medium));
    try (var _ = changing.hold()) {
      if (copies.filter(one -> one.writer().equals(writer)).isEmpty())
        copies = Optional.of(new GroupCopies(files, writer));
      return copies.orElseThrow();
    }
  }

  private SeriesName nameOf(ProtectionRecord volume) {
    BucketKey key = bucket().key();
    String owner =
        "%s %s %s %d"
            .formatted(
                notes.identity, settings().history(), volume.volume(), volume.born().orElse(0L));
    return new SeriesName(key.pseudonym(volume.volume()), key.pseudonym(owner));
  }

  /** The series to which this archive uploads the volume, if it has begun one. */
  Optional<Series> find(ProtectionRecord volume) {
    return Optional.ofNullable(series.get(nameOf(volume).id()));
  }

  /** Like {@link #find}, but begins the series if necessary. */
  Series seriesOf(ProtectionRecord volume) throws IOException {
    SeriesName name = nameOf(volume);
    try (var _ = changing.hold()) {
      if (!series.containsKey(name.id())) {
        var first =
            SeriesState.begin(
                name, volume.volume(), volume.born().orElse(0L), settings().history());
        series.put(
            name.id(), Series.in(files.child(SERIES + name.id()), first, () -> medium, time));
      }
      return series.get(name.id());
    }
  }

  /**
   * The volume's points in all series, oldest first. If a gid was uploaded more than once, this
   * archive's best upload comes first, or else the one that the store received first.
   */
  List<PointUploads> points(ProtectionRecord volume)
      throws RefusedException, IOException, InterruptedException {
    Link now = link;
    observe(now.bucket.medium().orElse(medium));
    SeriesName own = nameOf(volume);
    Optional<Series> mine = find(volume);
    Set<String> best =
        mine.isEmpty()
            ? Set.of()
            : mine.get().look().best().stream().map(Upload::id).collect(Collectors.toSet());
    Predicate<ObjectStore.Entry> isTrusted =
        entry ->
            entry.object().name().startsWith(own.records())
                || now.settings.before().map(entry.received()::isBefore).orElse(true);
    Map<Long, List<StoredPoint>> byGid =
        now.index.list(own.volume(), isTrusted).points().stream()
            .filter(one -> one.record().born() == volume.born().orElse(0L))
            .collect(
                Collectors.groupingBy(
                    one -> one.record().point().gid(), TreeMap::new, Collectors.toList()));
    return byGid.values().stream()
        .map(all ->
            PointUploads.of(
                all.stream()
                    .filter(one -> best.contains(one.record().id()))
                    .findFirst()
                    .orElse(all.getFirst()),
                all))
        .toList();
  }

  /** The end of a point's protection, given the shortest lock among its own objects (rule Q8). */
  Optional<Instant> protectedUntil(Optional<Instant> ofObjects) {
    try {
      return ObjectLocks.earlier(ofObjects, groupCopies().lockedUntil())
          .filter(time.now()::isBefore);
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  Optional<BucketFacts.Check> lastCheck() {
    return notes.check;
  }

  Map<String, Instant> volumes() {
    return notes.volumes;
  }

  Instant acknowledged() {
    return notes.acknowledged;
  }

  BucketFacts.Usage usage() {
    return meter.usage();
  }

  void acknowledge(Instant now) throws IOException {
    change(old -> new Notes(old.identity, now, old.check, old.volumes, meter.usage()));
  }

  void checked(BucketFacts.Check check, Map<String, Instant> volumes) throws IOException {
    change(old ->
        new Notes(old.identity, old.acknowledged, Optional.of(check), volumes, meter.usage()));
  }

  /** A crash loses the count of the requests since the last call. */
  void saveUsage() throws IOException {
    change(old -> new Notes(old.identity, old.acknowledged, old.check, old.volumes, meter.usage()));
  }

  private void change(UnaryOperator<Notes> change) throws IOException {
    try (var _ = changing.hold()) {
      Notes next = change.apply(notes);
      if (!next.equals(notes)) files.write(NOTES, next);
      notes = next;
    }
  }
}
