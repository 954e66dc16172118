package io.backstay.archive.bucket;

import io.backstay.bucket.BucketException;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.ObjectLockPolicy;
import io.backstay.bucket.ObjectRef;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.CloseableLock;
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
 * Keeps the newest recovery kit and the newest copy of the catalog in a bucket. Without the kit,
 * nobody could decrypt the points after the loss of all hosts. An earlier copy is deleted only
 * after its successor has been read back, and its lock is over.
 */
final class KitAndCatalogUploader {
  /**
   * One of the two files.
   *
   * @param digest changes whenever a new copy is needed
   */
  record SourceFile(String digest, Supplier<byte[]> content) {}

  /**
   * @param digest that of the {@link SourceFile}
   * @param contentHash of the uploaded bytes
   */
  private record UploadedFile(
      ObjectRef object, String digest, String contentHash, Optional<Instant> lockedUntil) {}

  private record UploadedFiles(Map<String, UploadedFile> byPrefix) {}

  private final StateFileStore files;
  private final String writer;
  private final CloseableLock updateLock = new CloseableLock();
  private volatile Map<String, UploadedFile> stored;

  /**
   * @param writer stands for this archive in this history of the group
   */
  KitAndCatalogUploader(StateFileStore files, String writer) throws IOException {
    this.files = files;
    this.writer = writer;
    this.stored =
        files
            .read(stateFileName(), UploadedFiles.class)
            .map(UploadedFiles::byPrefix)
            .orElse(Map.of());
  }

  private String stateFileName() {
    return "group-" + writer;
  }

  String writer() {
    return writer;
  }

  /** Until when the kit is locked. No point is protected for longer than that. */
  Optional<Instant> lockedUntil() {
    return Optional.ofNullable(stored.get(EncryptedBucket.KITS)).flatMap(UploadedFile::lockedUntil);
  }

  /** The prefixes under which this archive stores its copies. */
  List<String> prefixes() {
    return List.of(EncryptedBucket.KITS + writer + "/", EncryptedBucket.CATALOGS + writer + "/");
  }

  /** Makes sure that the bucket has both files as they are now, readable and locked. */
  void update(
      EncryptedBucket bucket, ObjectLockPolicy locks, SourceFile kit, Optional<SourceFile> catalog)
      throws IOException {
    try (var _ = updateLock.acquire()) {
      update(bucket, locks, EncryptedBucket.KITS, kit);
      if (catalog.isPresent()) update(bucket, locks, EncryptedBucket.CATALOGS, catalog.get());
    }
  }

  private void update(EncryptedBucket bucket, ObjectLockPolicy locks, String kind, SourceFile file)
      throws IOException {
    Optional<UploadedFile> current =
        Optional.ofNullable(stored.get(kind))
            .filter(uploadedFile -> uploadedFile.digest.equals(file.digest));
    UploadedFile next =
        current.isPresent() && exists(bucket, current.get())
            ? current.get()
            : upload(bucket, locks, kind, file);
    if (locks.isRenewalDue(next.lockedUntil)) {
      Optional<Instant> until = locks.expiryForNewLock();
      bucket.objectStore().lockVersionUntil(next.object, until.orElseThrow());
      next = new UploadedFile(next.object, next.digest, next.contentHash, until);
    }
    saveState(kind, Optional.of(next));
  }

  private void saveState(String kind, Optional<UploadedFile> next) throws IOException {
    Map<String, UploadedFile> all = new TreeMap<>(stored);
    all.compute(kind, (_, _) -> next.orElse(null));
    if (!all.equals(stored)) files.write(stateFileName(), new UploadedFiles(all));
    stored = all;
  }

  /** A version from another bucket does not count, because its lock was not copied with it. */
  private static boolean exists(EncryptedBucket bucket, UploadedFile copy) throws IOException {
    return BucketException.readOrEmptyIfDamaged(
            () -> bucket.objectStore().requireExists(copy.object))
        .equals(Optional.of(copy.object));
  }

  private UploadedFile upload(
      EncryptedBucket bucket, ObjectLockPolicy locks, String kind, SourceFile file)
      throws IOException {
    byte[] content = file.content.get();
    String prefix = kind + writer + "/";
    Optional<Instant> until = locks.expiryForNewLock();
    // The kit contains the bucket's key, so it is protected by the passphrase alone.
    ObjectRef object =
        kind.equals(EncryptedBucket.KITS)
            ? bucket.objectStore().put(prefix + bucket.newId(), ByteBuffer.wrap(content), until)
            : bucket.write(prefix, content, until);
    if (read(bucket, kind, object).filter(found -> Arrays.equals(found, content)).isPresent())
      return new UploadedFile(object, file.digest, Cbor.hash(content), until);
    throw new BucketException(
        ErrorInfo.of(ErrorCode.UNSUPPORTED, "the store does not return what was uploaded")
            .found(object.name() + " differs, so no points are uploaded")
            .next("check the store, and any proxy in front of it"));
  }

  /** Empty if the object is damaged. */
  private static Optional<byte[]> read(EncryptedBucket bucket, String kind, ObjectRef object)
      throws IOException {
    return BucketException.readOrEmptyIfDamaged(() ->
        kind.equals(EncryptedBucket.KITS)
            ? EncryptedBucket.downloadRaw(bucket.objectStore(), object)
            : bucket.read(object));
  }

  /**
   * Reads the current copies back, and deletes the earlier ones that are no longer locked. A copy
   * that has changed in the store is forgotten, so that the next update replaces it.
   */
  void verifyAndDeleteOldCopies(EncryptedBucket bucket) throws IOException {
    try (var _ = updateLock.acquire()) {
      for (var upload : stored.entrySet()) {
        ObjectRef current = upload.getValue().object;
        if (read(bucket, upload.getKey(), current)
            .map(Cbor::hash)
            .equals(Optional.of(upload.getValue().contentHash))) {
          List<ObjectRef> earlier = new ArrayList<>();
          EncryptedBucket.visitWellNamedEntries(
              bucket.objectStore(),
              upload.getKey() + writer + "/",
              EncryptedBucket.RECORDS_MAX,
              entry -> earlier.add(entry.object()));
          for (ObjectRef object : earlier)
            if (!object.name().equals(current.name())) bucket.objectStore().delete(object);
        } else {
          saveState(upload.getKey(), Optional.empty());
        }
      }
    }
  }
}
