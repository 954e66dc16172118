package io.backstay.archive.bucket;

import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.PieceUploader;
import io.backstay.bucket.PointRecord;
import io.backstay.model.Point;
import java.time.Instant;
import java.util.Optional;

/**
 * What the archive remembers about one of its uploads. The note is durable before the first piece
 * is sent, and it is removed only after the last object has been deleted. So every object of a
 * series can be traced to a note, whenever the archive crashes.
 *
 * @param offset for a draft: all data before this position of the volume is stored
 * @param object the record's object, once the store has confirmed it
 * @param lockedUntil the end of the shortest lock among the upload's objects
 * @param damage the first object that was found missing or changed
 */
record UploadRecord(
    State state,
    PointRecord record,
    long offset,
    Optional<ObjectRef> object,
    Optional<Instant> lockedUntil,
    Optional<Damage> damage) {
  enum State {
    /** Pieces are being uploaded. A series has at most one draft. */
    DRAFT,
    /** The record is stored, so the point exists. */
    STORED,
    /** Given up or expired. Its objects are deleted as soon as their locks allow it. */
    DISCARDED
  }

  /**
   * @param ofContent whether the object is there but does not decrypt, which no listing can show
   * @param found for people
   */
  record Damage(ObjectRef object, boolean ofContent, String found) {}

  static UploadRecord draft(PointRecord record, Optional<Instant> lockedUntil) {
    return new UploadRecord(
        State.DRAFT, record, 0, Optional.empty(), lockedUntil, Optional.empty());
  }

  String id() {
    return record.id();
  }

  Point point() {
    return record.point();
  }

  long bytes() {
    return record.pieces().bytes();
  }

  UploadRecord withProgress(PieceUploader.Progress progress) {
    return new UploadRecord(
        state, progress.record(), progress.offset(), object, lockedUntil, damage);
  }

  UploadRecord storedAs(ObjectRef stored) {
    return new UploadRecord(State.STORED, record, offset, Optional.of(stored), lockedUntil, damage);
  }

  UploadRecord asDiscarded() {
    return new UploadRecord(State.DISCARDED, record, offset, object, lockedUntil, damage);
  }

  UploadRecord lockedUntil(Optional<Instant> until) {
    return new UploadRecord(state, record, offset, object, until, damage);
  }

  UploadRecord withDamage(Optional<Damage> found) {
    return new UploadRecord(state, record, offset, object, lockedUntil, found);
  }

  UploadRecord withoutPieces() {
    return new UploadRecord(state, record.withoutPieces(), offset, object, lockedUntil, damage);
  }
}
