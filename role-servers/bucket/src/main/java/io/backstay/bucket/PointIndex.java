package io.backstay.bucket;

import io.backstay.model.BackstayException;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * Finds the points in a bucket by reading their records. It needs no local state, and remembers
 * recently read records because they never change. Thread-safe.
 */
public final class PointIndex {
  /** About 15 MiB of heap: more than a year of hourly points. */
  private static final int CACHED_MAX = 10_000;

  /**
   * @param points by gid, and then in the order received. A point appears once for each time that
   *     it was uploaded
   * @param unusable records that are damaged, or whose earlier records are missing
   */
  public record Listing(List<StoredPoint> points, List<UnusableRecord> unusable) {}

  /**
   * @param reason the reason, for people
   */
  public record UnusableRecord(Instant received, String reason) {}

  private record LoadedRecord(ObjectStore.Entry entry, PointRecord record) {}

  private final EncryptedBucket bucket;
  private final Map<ObjectRef, PointRecord> cache = new LinkedHashMap<>();

  public PointIndex(EncryptedBucket bucket) {
    this.bucket = bucket;
  }

  /** The pseudonyms of all volumes that have records. */
  public Set<String> listVolumePseudonyms() throws IOException {
    Set<String> volumes = new TreeSet<>();
    EncryptedBucket.visitWellNamedEntries(
        bucket.objectStore(),
        EncryptedBucket.RECORDS,
        Integer.MAX_VALUE,
        entry -> {
          volumePseudonymOf(entry).ifPresent(volumes::add);
          if (volumes.size() > EncryptedBucket.RECORDS_MAX)
            throw BucketException.invalidListing("it has too many volumes");
        });
    return volumes;
  }

  /** The pseudonym of the volume, if the entry is a record. */
  public static Optional<String> volumePseudonymOf(ObjectStore.Entry entry) {
    String[] parts = entry.object().name().split("/");
    boolean isRecord =
        entry.object().name().startsWith(EncryptedBucket.RECORDS) && parts.length > 2;
    return isRecord && entry.kind() != ObjectStore.EntryKind.DELETE_MARKER
        ? Optional.of(parts[1])
        : Optional.empty();
  }

  /**
   * The points of one volume, from all series.
   *
   * @param volume the pseudonym of its name
   * @param isTrusted selects the records to read, for example by the time they were received
   */
  public Listing list(String volume, Predicate<ObjectStore.Entry> isTrusted)
      throws BackstayException, IOException, InterruptedException {
    List<ObjectStore.Entry> entries =
        EncryptedBucket.listFirstVersions(
                bucket.objectStore(), EncryptedBucket.RECORDS + volume + "/")
            .stream()
            .filter(isTrusted)
            .toList();
    Map<ObjectRef, PointRecord> records = new ConcurrentHashMap<>();
    List<UnusableRecord> unusable = Collections.synchronizedList(new ArrayList<>());
    ParallelRunner.forEach(
        bucket.env(),
        entries,
        entry -> {
          try {
            records.put(entry.object(), outline(entry.object(), volume));
          } catch (BucketException e) {
            if (!e.isDamage()) throw e;
            unusable.add(new UnusableRecord(entry.received(), e.error().found()));
          }
        });
    // The first record with an id wins, so that a forgery cannot take the place of a real base.
    Map<SeriesName, Map<String, LoadedRecord>> bySeries = new HashMap<>();
    for (ObjectStore.Entry entry : entries) {
      PointRecord record = records.get(entry.object());
      if (record != null)
        bySeries
            .computeIfAbsent(record.series(), _ -> new LinkedHashMap<>())
            .putIfAbsent(record.id(), new LoadedRecord(entry, record));
    }
    List<StoredPoint> points = new ArrayList<>();
    for (Map<String, LoadedRecord> series : bySeries.values())
      points.addAll(points(series, unusable));
    points.sort(
        Comparator.comparingLong((StoredPoint point) -> point.record().point().gid())
            .thenComparing(StoredPoint::received));
    return new Listing(points, List.copyOf(unusable));
  }

  /**
   * @param series by id, in the order received
   */
  private static Collection<StoredPoint> points(
      Map<String, LoadedRecord> series, List<UnusableRecord> unusable) {
    Map<String, StoredPoint> byId = new HashMap<>();
    // A diff has a higher gid than its base, so the base is always linked first.
    for (LoadedRecord loaded :
        series.values().stream()
            .sorted(Comparator.comparingLong(loadedRecord -> loadedRecord.record.point().gid()))
            .toList()) {
      PointRecord record = loaded.record;
      Optional<StoredPoint> base = record.base().map(byId::get);
      if (record.base().isPresent() && base.isEmpty()) {
        unusable.add(
            new UnusableRecord(
                loaded.entry.received(),
                "gid %d needs an earlier record that is missing".formatted(record.point().gid())));
        continue;
      }
      long bytes = record.pieces().bytes() + base.map(StoredPoint::downloadBytes).orElse(0L);
      byId.put(
          record.id(),
          new StoredPoint(loaded.entry.object(), record, base, loaded.entry.received(), bytes));
    }
    return series.keySet().stream().map(byId::get).filter(Objects::nonNull).toList();
  }

  private PointRecord outline(ObjectRef object, String volume) throws IOException {
    synchronized (cache) {
      if (cache.containsKey(object)) return cache.get(object);
    }
    PointRecord record = bucket.read(object, PointRecord.class).withoutPieces();
    boolean isInPlace =
        object.name().startsWith(record.series().recordPrefix(record.id()))
            && bucket.key().pseudonymizeName(record.volume()).equals(volume);
    if (!isInPlace) throw BucketException.damaged(object, "describes another upload");
    synchronized (cache) {
      if (cache.size() >= CACHED_MAX) cache.remove(cache.keySet().iterator().next());
      cache.put(object, record);
    }
    return record;
  }
}
