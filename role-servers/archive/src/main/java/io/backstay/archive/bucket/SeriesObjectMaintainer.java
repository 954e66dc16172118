package io.backstay.archive.bucket;

import io.backstay.bucket.BucketCapabilityProbe;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.ObjectLockPolicy;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.ParallelRunner;
import io.backstay.bucket.PieceBufferPool;
import io.backstay.bucket.PointDownloader;
import io.backstay.bucket.PointRecord;
import io.backstay.bucket.SeriesName;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.transfer.TransferListener;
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
 * Checks, locks and deletes the objects of one series. A listing may be incomplete, so it never
 * proves that an object is gone: the object is then asked for by name.
 */
final class SeriesObjectMaintainer {
  private static final Logger LOG = LoggerFactory.getLogger(SeriesObjectMaintainer.class);

  private final SeriesMetadataStore.Writer writer;
  private final EncryptedBucket bucket;
  private final ObjectLockPolicy locks;
  private final PieceBufferPool memory;
  private final TransferListener transfer;

  SeriesObjectMaintainer(
      SeriesMetadataStore.Writer writer,
      EncryptedBucket bucket,
      ObjectLockPolicy locks,
      PieceBufferPool memory,
      TransferListener transfer) {
    this.writer = writer;
    this.bucket = bucket;
    this.locks = locks;
    this.memory = memory;
    this.transfer = transfer;
  }

  SeriesMetadataStore.Writer writer() {
    return writer;
  }

  EncryptedBucket bucket() {
    return bucket;
  }

  ObjectLockPolicy locks() {
    return locks;
  }

  /**
   * The outcome of {@link #inspect}.
   *
   * @param unlisted records that the archive knows, but the listing lacks
   * @param unknownRecords records in the series that the archive does not know, for example because
   *     its directory was restored from an older copy
   */
  record InspectionResult(List<String> unlisted, List<ObjectRef> unknownRecords) {}

  /** The second check shows that the record went to the same disk as its pieces. */
  ObjectRef writeRecord(PointRecord record) throws IOException {
    bucket.requireSameMedium(writer.medium());
    ObjectRef stored =
        bucket.write(
            record.series().recordPrefix(record.id()),
            Cbor.write(record),
            locks.expiryForNewLock());
    bucket.requireSameMedium(writer.medium());
    return stored;
  }

  /** Checks that the store has all pieces of an upload. */
  Optional<UploadRecord.Damage> checkPieces(UploadRecord whole)
      throws BackstayException, IOException, InterruptedException {
    if (whole.bytes() == 0) return Optional.empty();
    return checkExists(
        whole,
        ListedObjects.of(bucket.objectStore(), whole.record().series().piecePrefix(whole.id())));
  }

  /**
   * Compares the whole series with a listing, and notes which uploads are damaged now. A lost
   * record is uploaded again from the archive's note, if its pieces are still there.
   *
   * @param sample the share of all pieces to download and authenticate, from 0 to 1
   */
  InspectionResult inspect(double sample)
      throws BackstayException, IOException, InterruptedException {
    return inspect(writer.uploads().inState(UploadRecord.State.STORED), sample);
  }

  /** Like {@link #inspect(double)}, for some of the stored uploads. */
  InspectionResult inspect(List<UploadRecord> uploads, double sample)
      throws BackstayException, IOException, InterruptedException {
    SeriesName name = writer.series().name();
    Set<ObjectRef> records = new LinkedHashSet<>();
    EncryptedBucket.visitWellNamedEntries(
        bucket.objectStore(),
        name.recordPrefix(),
        EncryptedBucket.RECORDS_MAX,
        entry -> {
          if (entry.kind() == ObjectStore.EntryKind.DATA) records.add(entry.object());
        });
    ListedObjects pieces = ListedObjects.of(bucket.objectStore(), name.piecePrefix());
    bucket.requireSameMedium(writer.medium());
    List<String> unlisted = new ArrayList<>();
    for (UploadRecord outline : uploads) {
      transfer.throwIfStopped();
      UploadRecord before = writer.loadWithPieces(outline);
      UploadRecord whole =
          records.contains(before.object().orElseThrow()) ? before : relocated(before);
      Optional<UploadRecord.Damage> damage = checkExists(whole, pieces);
      if (damage.isEmpty()) {
        ObjectRef record = whole.object().orElseThrow();
        if (!records.contains(record)) unlisted.add(record.name());
        if (!records.contains(record) || whole.damage().isPresent() || isSampled(sample))
          whole = withRecord(whole);
        damage = checkReadable(whole, sample);
      }
      if (!whole.withDamage(damage).equals(before)) writer.put(whole.withDamage(damage));
    }
    Predicate<ObjectRef> isKnown =
        ref ->
            writer
                .uploads()
                .find(ref.name().substring(name.recordPrefix().length()).split("/")[0])
                .isPresent();
    return new InspectionResult(unlisted, records.stream().filter(isKnown.negate()).toList());
  }

  /**
   * If the record has another version now, the bucket was copied, and the copies are not locked.
   */
  private UploadRecord relocated(UploadRecord whole) throws IOException {
    ObjectRef record = whole.object().orElseThrow();
    return BucketException.readOrEmptyIfDamaged(() -> bucket.objectStore().requireExists(record))
        .filter(found -> !found.equals(record))
        .map(found -> whole.storedAs(found).lockedUntil(Optional.empty()))
        .orElse(whole);
  }

  private boolean isSampled(double sample) {
    return bucket.env().random().nextDouble() < sample;
  }

  /** The upload with a readable record. */
  private UploadRecord withRecord(UploadRecord whole) throws IOException {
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

  private Optional<UploadRecord.Damage> checkExists(UploadRecord whole, ListedObjects listed)
      throws BackstayException, IOException, InterruptedException {
    return firstDamage(
        whole,
        batch -> {
          for (ObjectRef object : batch) {
            if (listed.isCold(object)) throw BucketException.damaged(object, "is in cold storage");
            if (!listed.contains(object)) bucket.objectStore().requireExists(object);
          }
        });
  }

  /** Reads a sample of the pieces, and the piece that was unreadable before. */
  private Optional<UploadRecord.Damage> checkReadable(UploadRecord whole, double sample)
      throws BackstayException, IOException, InterruptedException {
    Optional<ObjectRef> suspect =
        whole.damage().filter(UploadRecord.Damage::ofContent).map(UploadRecord.Damage::object);
    if (suspect.isEmpty() && sample == 0) return Optional.empty();
    List<ObjectRef> chosen = new ArrayList<>();
    bucket.forEachPieceBatch(
        whole.record().pieces(),
        batch ->
            batch.stream()
                .filter(ref -> suspect.equals(Optional.of(ref)) || isSampled(sample))
                .forEach(chosen::add));
    for (ObjectRef piece : chosen) {
      try {
        new PointDownloader(bucket, memory, transfer, 0).verify(piece);
      } catch (BucketException e) {
        if (!e.isDamage()) throw e;
        return Optional.of(new UploadRecord.Damage(piece, true, e.error().found()));
      }
    }
    return Optional.empty();
  }

  /** Passes on the manifests and pieces of an upload, until one proves to be damaged. */
  private Optional<UploadRecord.Damage> firstDamage(
      UploadRecord whole, EncryptedBucket.PieceBatchConsumer<BackstayException> consumer)
      throws BackstayException, IOException, InterruptedException {
    PointRecord.Pieces pieces = whole.record().pieces();
    try {
      consumer.accept(pieces.manifests());
      bucket.forEachPieceBatch(pieces, consumer);
      return Optional.empty();
    } catch (BucketException e) {
      if (!e.isDamage()) throw e;
      return Optional.of(
          new UploadRecord.Damage(e.damagedObject().orElseThrow(), false, e.error().found()));
    }
  }

  /** Extends the locks of these uploads where that is due, bases first. */
  void renewLocks(Set<String> ids) throws BackstayException, IOException, InterruptedException {
    for (UploadRecord outline : writer.uploads().inState(UploadRecord.State.STORED)) {
      if (!ids.contains(outline.id()) || !locks.isRenewalDue(outline.lockedUntil())) continue;
      UploadRecord whole = writer.loadWithPieces(outline);
      Instant until = locks.expiryForNewLock().orElseThrow();
      Optional<UploadRecord.Damage> damage =
          firstDamage(
              whole,
              batch -> {
                transfer.throwIfStopped();
                ParallelRunner.forEach(
                    bucket.env(),
                    batch,
                    object -> bucket.objectStore().lockVersionUntil(object, until));
              });
      if (damage.isPresent()) {
        writer.put(whole.withDamage(damage));
        continue;
      }
      try {
        bucket.objectStore().lockVersionUntil(whole.object().orElseThrow(), until);
      } catch (BucketException e) {
        if (!e.isDamage()) throw e;
        whole = withRecord(whole);
      }
      writer.put(whole.lockedUntil(Optional.of(until)));
    }
  }

  /**
   * Deletes the uploads that are not wanted, not locked, and not the base of one that stays. The
   * evidence for each deletion is a fresh inspection, which shows that the kept points are there.
   *
   * @param now the time for the waiting period of a replaced policy
   * @throws BackstayException {@code not-confirmed} if the listing lacks a known record
   */
  void applyRetention(Instant now) throws BackstayException, IOException, InterruptedException {
    InspectionResult found = inspect(0);
    if (!found.unlisted().isEmpty())
      throw ErrorCode.NOT_CONFIRMED
          .exception("nothing was deleted, because the bucket's listing is incomplete")
          .found("it lacks " + Names.formatFirstFew(found.unlisted()))
          .next(
              "try again; a lost record has been uploaded again. For details: backstay bucket status");
    Set<String> needed = new HashSet<>(writer.retention(now).retainedIds());
    for (ObjectRef unknownRecord : found.unknownRecords())
      baseOf(unknownRecord).ifPresent(needed::add);
    // A diff goes before its base, so that no record is ever left without its data.
    for (UploadRecord upload : writer.uploads().all().reversed()) {
      transfer.throwIfStopped();
      boolean isGone =
          !needed.contains(upload.id()) && locks.isExpired(upload.lockedUntil()) && delete(upload);
      if (!isGone) upload.record().base().ifPresent(needed::add);
    }
  }

  private Optional<String> baseOf(ObjectRef unknownRecord) throws IOException {
    return BucketException.readOrEmptyIfDamaged(() -> bucket.read(unknownRecord, PointRecord.class))
        .flatMap(PointRecord::base);
  }

  /** Deletes the objects of drafts that were given up, and finishes interrupted deletions. */
  void deleteDiscarded() throws IOException {
    for (UploadRecord upload : writer.uploads().inState(UploadRecord.State.DISCARDED).reversed())
      if (locks.isExpired(upload.lockedUntil()) && !delete(upload)) return;
  }

  /** The record goes first, so that no reader finds a point whose pieces are being deleted. */
  private boolean delete(UploadRecord outline) throws IOException {
    UploadRecord whole = writer.loadWithPieces(outline).asDiscarded();
    writer.put(whole);
    SeriesName name = whole.record().series();
    if (whole.object().isPresent() && !bucket.objectStore().delete(whole.object().get())
        || !bucket.tryDeleteAllVersions(name.recordPrefix(whole.id()))
        || !bucket.tryDeleteAllVersions(name.piecePrefix(whole.id()))) {
      // Some objects can be locked for longer than the note says, for example after a crash.
      if (locks.expiryForNewLock().isEmpty() && whole.lockedUntil().isEmpty()
          || !new BucketCapabilityProbe(bucket).canDelete())
        throw BucketException.deletionDenied(name.piecePrefix(whole.id()));
      return false;
    }
    // Forget the upload only when a second look finds nothing, in case a listing was incomplete.
    for (String prefix : List.of(name.recordPrefix(whole.id()), name.piecePrefix(whole.id())))
      if (!ListedObjects.of(bucket.objectStore(), prefix).isEmpty()) return false;
    bucket.requireSameMedium(writer.medium());
    writer.remove(whole);
    return true;
  }
}
