package io.backstay.archive.bucket;

import io.backstay.bucket.Bucket;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.ObjectLocks;
import io.backstay.bucket.ObjectRef;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.seam.Guard;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Keeps the newest recovery kit and the newest copy of the catalog in a bucket (rule Q6). Without
 * the kit, nobody could decrypt the points after the loss of all hosts. An earlier copy is deleted
 * only after its successor has been read back, and its lock is over.
 */
final class GroupCopies {
  /**
   * One of the two files.
   *
   * @param digest changes whenever a new copy is needed
   */
  record File(String digest, Supplier<byte[]> content) {}

  /**
   * @param digest that of the {@link File}
   * @param contentHash of the uploaded bytes
   */
  private record Stored(
      ObjectRef object, String digest, String contentHash, Optional<Instant> lockedUntil) {}

  private record Notes(Map<String, Stored> byPrefix) {}

  private final StateFiles files;
  private final String writer;
  private final Guard updating = new Guard();
  private volatile Map<String, Stored> stored;

  /**
   * @param writer stands for this archive in this history of the group
   */
  GroupCopies(StateFiles files, String writer) throws IOException {
    this.files = files;
    this.writer = writer;
    this.stored = files.read(notes(), Notes.class).map(Notes::byPrefix).orElse(Map.of());
  }

  private String notes() {
    return "group-" + writer;
  }

  String writer() {
    return writer;
  }

  /** Until when the kit is locked. No point is protected for longer than that. */
  Optional<Instant> lockedUntil() {
    return Optional.ofNullable(stored.get(Bucket.KITS)).flatMap(Stored::lockedUntil);
  }

  /** The prefixes under which this archive stores its copies. */
  List<String> prefixes() {
    return List.of(Bucket.KITS + writer + "/", Bucket.CATALOGS + writer + "/");
  }

  /** Makes sure that the bucket has both files as they are now, readable and locked. */
  void update(Bucket bucket, ObjectLocks locks, File kit, Optional<File> catalog)
      throws IOException {
    try (var _ = updating.hold()) {
      update(bucket, locks, Bucket.KITS, kit);
      if (catalog.isPresent()) update(bucket, locks, Bucket.CATALOGS, catalog.get());
    }
  }

  private void update(Bucket bucket, ObjectLocks locks, String kind, File file) throws IOException {
    Optional<Stored> current =
        Optional.ofNullable(stored.get(kind)).filter(one -> one.digest.equals(file.digest));
    Stored next =
        current.isPresent() && isThere(bucket, current.get())
            ? current.get()
            : upload(bucket, locks, kind, file);
    if (locks.isDue(next.lockedUntil)) {
      Optional<Instant> until = locks.until();
      bucket.store().lock(next.object, until.orElseThrow());
      next = new Stored(next.object, next.digest, next.contentHash, until);
    }
    note(kind, Optional.of(next));
  }

  private void note(String kind, Optional<Stored> next) throws IOException {
    Map<String, Stored> all = new TreeMap<>(stored);
    all.compute(kind, (_, _) -> next.orElse(null));
    if (!all.equals(stored)) files.write(notes(), new Notes(all));
    stored = all;
  }

  /** A version from another bucket does not count, because its lock was not copied with it. */
  private static boolean isThere(Bucket bucket, Stored copy) throws IOException {
    return BucketException.unlessDamaged(() -> bucket.store().locate(copy.object))
        .equals(Optional.of(copy.object));
  }

  private Stored upload(Bucket bucket, ObjectLocks locks, String kind, File file)
      throws IOException {
    byte[] content = file.content.get();
    String prefix = kind + writer + "/";
    Optional<Instant> until = locks.until();
    // The kit contains the bucket's key, so it is protected by the passphrase alone.
    ObjectRef object =
        kind.equals(Bucket.KITS)
            ? bucket.store().put(prefix + bucket.newId(), ByteBuffer.wrap(content), until)
            : bucket.write(prefix, content, until);
    if (read(bucket, kind, object).filter(found -> Arrays.equals(found, content)).isPresent())
      return new Stored(object, file.digest, Cbor.hash(content), until);
    throw new BucketException(
        Refusal.of(RefusalCode.UNSUPPORTED, "the store does not return what was uploaded")
            .found(object.name() + " differs, so no points are uploaded")
            .next("check the store, and any proxy in front of it"));
  }

  /** Empty if the object is damaged. */
  private static Optional<byte[]> read(Bucket bucket, String kind, ObjectRef object)
      throws IOException {
    return BucketException.unlessDamaged(() ->
        kind.equals(Bucket.KITS) ? Bucket.download(bucket.store(), object) : bucket.read(object));
  }

  /**
   * Reads the current copies back, and deletes the earlier ones that are no longer locked. A copy
   * that has changed in the store is forgotten, so that the next update replaces it.
   */
  void tidy(Bucket bucket) throws IOException {
    try (var _ = updating.hold()) {
      for (var one : stored.entrySet()) {
        ObjectRef current = one.getValue().object;
        if (read(bucket, one.getKey(), current)
            .map(Cbor::hash)
            .equals(Optional.of(one.getValue().contentHash))) {
          List<ObjectRef> earlier = new ArrayList<>();
          Bucket.listOwn(
              bucket.store(),
              one.getKey() + writer + "/",
              Bucket.RECORDS_MAX,
              entry -> earlier.add(entry.object()));
          for (ObjectRef object : earlier)
            if (!object.name().equals(current.name())) bucket.store().delete(object);
        } else {
          note(one.getKey(), Optional.empty());
        }
      }
    }
  }
}
