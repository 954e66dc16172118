package io.backstay.bucket;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;

/**
 * Tries everything that uploads, restores and retention will need, so that a bucket which cannot
 * work is refused when it is added.
 */
public final class BucketCapabilityProbe {
  /** Long enough to outlast the probe if the clocks differ, and short enough to cost nothing. */
  private static final Duration TEST_LOCK = Duration.ofMinutes(10);

  private static final byte[] MARKER_TEXT =
      "An encrypted copy made by Backstay, format 3. To read it: backstay bucket points --help\n"
          .getBytes(StandardCharsets.US_ASCII);

  private final EncryptedBucket bucket;

  public BucketCapabilityProbe(EncryptedBucket bucket) {
    this.bucket = bucket;
  }

  /**
   * Tests the bucket, and then marks it as belonging to the key.
   *
   * @param lock zero if no locks are wanted
   */
  public void probeAndWriteMarker(Duration lock) throws IOException {
    boolean isNew = BucketIdentityObject.list(bucket.objectStore()).isEmpty();
    if (!isNew && bucket.findMediumId().isEmpty())
      throw probeError(
          ErrorCode.NOT_EMPTY,
          "this address already holds a copy with another key, or in an older format",
          "choose another prefix or directory; to recover the group that made the copy: backstay kit restore URL");
    ObjectRef plain = bucket.write(EncryptedBucket.PROBES, MARKER_TEXT, Optional.empty());
    bucket.read(plain);
    if (EncryptedBucket.listFirstVersions(bucket.objectStore(), plain.name()).isEmpty())
      throw probeError(
          ErrorCode.UNSUPPORTED,
          "the store does not list an object that it has just accepted",
          "use a store with consistent listings");
    if (!bucket.objectStore().delete(plain)) throw BucketException.deletionDenied(plain.name());
    if (!lock.isZero())
      verifyLocks(
          new ObjectLockPolicy(bucket, lock).now().plus(TEST_LOCK).truncatedTo(ChronoUnit.SECONDS));
    if (isNew)
      bucket
          .objectStore()
          .put(
              BucketIdentityObject.of(bucket.key(), bucket.newId()).name(),
              ByteBuffer.wrap(MARKER_TEXT),
              Optional.empty());
  }

  /** Whether the store deletes an unlocked object. It gives the same error for a lock. */
  public boolean canDelete() throws IOException {
    return bucket
        .objectStore()
        .delete(bucket.write(EncryptedBucket.PROBES, MARKER_TEXT, Optional.empty()));
  }

  /** Some stores accept a lock and then ignore it, so only a failed deletion is proof. */
  private void verifyLocks(Instant until) throws IOException {
    ObjectRef locked;
    try {
      locked = bucket.write(EncryptedBucket.PROBES, MARKER_TEXT, Optional.of(until));
    } catch (BucketException e) {
      if (e.isTemporary()) throw e;
      throw new BucketException(
          ErrorInfo.of(ErrorCode.UNSUPPORTED, "the store refuses to lock an object")
              .found(e.error().found())
              .next(
                  "enable Object Lock for the bucket and allow s3:PutObjectRetention, or omit --lock"));
    }
    if (bucket.objectStore().delete(locked))
      throw probeError(
          ErrorCode.UNSUPPORTED,
          "the store does not enforce locks: it accepted a lock, and then deleted the locked object",
          "use a store that supports S3 Object Lock, or omit --lock");
    bucket.objectStore().lockVersionUntil(locked, until.plusSeconds(1));
    bucket.read(locked);
  }

  private static BucketException probeError(ErrorCode code, String message, String next) {
    return new BucketException(ErrorInfo.of(code, message).attempted("test the bucket").next(next));
  }
}
