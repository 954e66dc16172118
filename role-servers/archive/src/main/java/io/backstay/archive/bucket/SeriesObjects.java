package io.backstay.archive.bucket;

import io.backstay.bucket.Bucket;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.BucketProbe;
import io.backstay.bucket.ObjectLocks;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PieceMemory;
import io.backstay.bucket.PointDownload;
import io.backstay.bucket.PointRecord;
import io.backstay.bucket.SeriesName;
import io.backstay.bucket.Workers;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.transfer.Transfer;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks, locks and deletes the objects of one series (rules Q8, Q10, Q11). A listing may be
 * incomplete, so it never proves that an object is gone: the object is then asked for by name.
 */
record SeriesObjects(
    Series.Open open, Bucket bucket, ObjectLocks locks, PieceMemory memory, Transfer transfer) {
  private static final Logger LOG = LoggerFactory.getLogger(SeriesObjects.class);

  /**
   * The outcome of {@link #inspect}.
   *
   * @param unlisted records that the archive knows, but the listing lacks
   * @param strangers records in the series that the archive does not know, for example because its
   *     directory was restored from an older copy
   */
  record Inspection(List<String> unlisted, List<ObjectRef> strangers) {}

  /** The second check shows that the record went to the same disk as its pieces. */
  ObjectRef writeRecord(PointRecord record) throws IOException {
    bucket.requireMedium(open.medium());
    ObjectRef stored =
        bucket.write(record.series().records(record.id()), Cbor.write(record), locks.until());
    bucket.requireMedium(open.medium());
    return stored;
  }

  /** Checks that the store has all pieces of an upload. */
  Optional<Upload.Damage> confirm(Upload whole)
      throws RefusedException, IOException, InterruptedException {
    if (whole.bytes() == 0) return Optional.empty();
    return missing(
        whole, ListedObjects.of(bucket.store(), whole.record().series().pieces(whole.id())));
  }

  /**
   * Compares the whole series with a listing, and notes which uploads are damaged now. A lost
   * record is uploaded again from the archive's note, if its pieces are still there.
   *
   * @param sample the share of all pieces to download and authenticate, from 0 to 1
   */
  Inspection inspect(double sample) throws RefusedException, IOException, InterruptedException {
    return inspect(open.uploads().in(Upload.State.STORED), sample);
  }

  /** Like {@link #inspect(double)}, for some of the stored uploads. */
  Inspection inspect(List<Upload> uploads, double sample)
      throws RefusedException, IOException, InterruptedException {
    SeriesName name = open.series().name();
    Set<ObjectRef> records = new LinkedHashSet<>();
    Bucket.listOwn(
        bucket.store(),
        name.records(),
        Bucket.RECORDS_MAX,
        entry -> {
          if (entry.kind() == ObjectStore.Kind.DATA) records.add(entry.object());
        });
    ListedObjects pieces = ListedObjects.of(bucket.store(), name.pieces());
    bucket.requireMedium(open.medium());
    List<String> unlisted = new ArrayList<>();
    for (Upload outline : uploads) {
      transfer.checkpoint();
      Upload before = open.whole(outline);
      Upload whole = records.contains(before.object().orElseThrow()) ? before : relocated(before);
      Optional<Upload.Damage> damage = missing(whole, pieces);
      if (damage.isEmpty()) {
        ObjectRef record = whole.object().orElseThrow();
        if (!records.contains(record)) unlisted.add(record.name());
        if (!records.contains(record) || whole.damage().isPresent() || isSampled(sample))
          whole = withRecord(whole);
        damage = unreadable(whole, sample);
      }
      if (!whole.with(damage).equals(before)) open.put(whole.with(damage));
    }
    Predicate<ObjectRef> isKnown =
        one ->
            open.uploads()
                .find(one.name().substring(name.records().length()).split("/")[0])
                .isPresent();
    return new Inspection(unlisted, records.stream().filter(isKnown.negate()).toList());
  }

  /**
   * If the record has another version now, the bucket was copied, and the copies are not locked.
   */
  private Upload relocated(Upload whole) throws IOException {
    ObjectRef record = whole.object().orElseThrow();
    return BucketException.unlessDamaged(() -> bucket.store().locate(record))
        .filter(found -> !found.equals(record))
        .map(found -> whole.storedAs(found).lockedUntil(Optional.empty()))
        .orElse(whole);
  }

  private boolean isSampled(double sample) {
    return bucket.time().random().nextDouble() < sample;
  }

  /** The upload with a readable record. */
  private Upload withRecord(Upload whole) throws IOException {
    try {
      bucket.read(whole.object().orElseThrow());
      return whole;
    } catch (BucketException e) {
      if (!e.isDamage()) throw e;
      LOG.warn(
          "uploading the record of gid {} of {} again: {}",
          whole.point().gid(),
          whole.record().volume(),
          e.getMessage());
      return whole.storedAs(writeRecord(whole.record()));
    }
  }

  private Optional<Upload.Damage> missing(Upload whole, ListedObjects listed)
      throws RefusedException, IOException, InterruptedException {
    return firstDamage(
        whole,
        batch -> {
          for (ObjectRef object : batch) {
            if (listed.isCold(object)) throw BucketException.damaged(object, "is in cold storage");
            if (!listed.has(object)) bucket.store().locate(object);
          }
        });
  }

  /** Reads a sample of the pieces, and the piece that was unreadable before. */
  private Optional<Upload.Damage> unreadable(Upload whole, double sample)
      throws RefusedException, IOException, InterruptedException {
    Optional<ObjectRef> suspect =
        whole.damage().filter(Upload.Damage::ofContent).map(Upload.Damage::object);
    if (suspect.isEmpty() && sample == 0) return Optional.empty();
    List<ObjectRef> chosen = new ArrayList<>();
    bucket.forEachBatch(
        whole.record().pieces(),
        batch ->
            batch.stream()
                .filter(one -> suspect.equals(Optional.of(one)) || isSampled(sample))
                .forEach(chosen::add));
    for (ObjectRef piece : chosen) {
      try {
        new PointDownload(bucket, memory, transfer, 0).verify(piece);
      } catch (BucketException e) {
        if (!e.isDamage()) throw e;
        return Optional.of(new Upload.Damage(piece, true, e.refusal().found()));
      }
    }
    return Optional.empty();
  }

  /** Passes on the manifests and pieces of an upload, until one proves to be damaged. */
  private Optional<Upload.Damage> firstDamage(Upload whole, Bucket.Batches<RefusedException> each)
      throws RefusedException, IOException, InterruptedException {
    PointRecord.Pieces pieces = whole.record().pieces();
    try {
      each.accept(pieces.manifests());
      bucket.forEachBatch(pieces, each);
      return Optional.empty();
    } catch (BucketException e) {
      if (!e.isDamage()) throw e;
      return Optional.of(new Upload.Damage(e.object().orElseThrow(), false, e.refusal().found()));
    }
  }

  /** Extends the locks of these uploads where that is due, bases first. */
  void renewLocks(Set<String> ids) throws RefusedException, IOException, InterruptedException {
    for (Upload outline : open.uploads().in(Upload.State.STORED)) {
      if (!ids.contains(outline.id()) || !locks.isDue(outline.lockedUntil())) continue;
      Upload whole = open.whole(outline);
      Instant until = locks.until().orElseThrow();
      Optional<Upload.Damage> damage =
          firstDamage(
              whole,
              batch -> {
                transfer.checkpoint();
                Workers.forEach(bucket.time(), batch, object -> bucket.store().lock(object, until));
              });
      if (damage.isPresent()) {
        open.put(whole.with(damage));
        continue;
      }
      try {
        bucket.store().lock(whole.object().orElseThrow(), until);
      } catch (BucketException e) {
        if (!e.isDamage()) throw e;
        whole = withRecord(whole);
      }
      open.put(whole.lockedUntil(Optional.of(until)));
    }
  }

  /**
   * Deletes the uploads that are not wanted, not locked, and not the base of one that stays. The
   * evidence for each deletion is a fresh inspection, which shows that the kept points are there.
   *
   * @param now the time for the waiting period of a replaced policy
   * @throws RefusedException {@code not-confirmed} if the listing lacks a known record
   */
  void retain(Instant now) throws RefusedException, IOException, InterruptedException {
    Inspection found = inspect(0);
    if (!found.unlisted().isEmpty())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.NOT_CONFIRMED,
                  "nothing was deleted, because the bucket's listing is incomplete")
              .found("it lacks " + Names.some(found.unlisted()))
              .next(
                  "try again; a lost record has been uploaded again. For details: backstay bucket status"));
    Set<String> needed =
        new HashSet<>(new SeriesRetention(open.uploads(), open.series().state(), now).wanted());
    for (ObjectRef stranger : found.strangers()) baseOf(stranger).ifPresent(needed::add);
    // A diff goes before its base, so that no record is ever left without its data.
    for (Upload upload : open.uploads().all().reversed()) {
      transfer.checkpoint();
      boolean isGone =
          !needed.contains(upload.id()) && locks.isOver(upload.lockedUntil()) && delete(upload);
      if (!isGone) upload.record().base().ifPresent(needed::add);
    }
  }

  private Optional<String> baseOf(ObjectRef stranger) throws IOException {
    return BucketException.unlessDamaged(() -> bucket.read(stranger, PointRecord.class))
        .flatMap(PointRecord::base);
  }

  /** Deletes the objects of drafts that were given up, and finishes interrupted deletions. */
  void deleteDiscarded() throws IOException {
    for (Upload upload : open.uploads().in(Upload.State.DISCARDED).reversed())
      if (locks.isOver(upload.lockedUntil()) && !delete(upload)) return;
  }

  /** The record goes first, so that no reader finds a point whose pieces are being deleted. */
  private boolean delete(Upload outline) throws IOException {
    Upload whole = open.whole(outline).discarded();
    open.put(whole);
    SeriesName name = whole.record().series();
    if (whole.object().isPresent() && !bucket.store().delete(whole.object().get())
        || !bucket.deleteAll(name.records(whole.id()))
        || !bucket.deleteAll(name.pieces(whole.id()))) {
      // Some objects can be locked for longer than the note says, for example after a crash.
      if (locks.until().isEmpty() && whole.lockedUntil().isEmpty()
          || !new BucketProbe(bucket).canDelete())
        throw BucketException.deletionDenied(name.pieces(whole.id()));
      return false;
    }
    // Forget the upload only when a second look finds nothing, in case a listing was incomplete.
    for (String prefix : List.of(name.records(whole.id()), name.pieces(whole.id())))
      if (!ListedObjects.of(bucket.store(), prefix).isEmpty()) return false;
    bucket.requireMedium(open.medium());
    open.forget(whole);
    return true;
  }
}
