package io.backstay.bucket;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.ErrorInfoProvider;
import java.io.IOException;
import java.util.Optional;

/** A request to an object store failed, or returned something else than was stored. */
public final class BucketException extends IOException implements ErrorInfoProvider {
  private static final long serialVersionUID = 1L;

  private final transient ErrorInfo error;

  private final transient Optional<ObjectRef> damagedObject;

  public BucketException(ErrorInfo error) {
    this(error, Optional.empty());
  }

  private BucketException(ErrorInfo error, Optional<ObjectRef> damagedObject) {
    super(error.message() + (error.found().isEmpty() ? "" : ": " + error.found()));
    this.error = error;
    this.damagedObject = damagedObject;
  }

  /**
   * @param detail completes a sentence that starts with the object's name, such as "is missing"
   */
  public static BucketException damaged(ObjectRef object, String detail) {
    return new BucketException(
        ErrorInfo.of(ErrorCode.CORRUPT, "an object in the bucket is missing or damaged")
            .found(object.name() + " " + detail)
            .next("points that do not need this object can still be restored; try another point"),
        Optional.of(object));
  }

  /** For an object, or a prefix of objects, that no lock of ours protects. */
  public static BucketException deletionDenied(String name) {
    return new BucketException(
        ErrorInfo.of(
                ErrorCode.NOT_AUTHORISED,
                "the store refuses to delete an object that Backstay has not locked")
            .attempted("delete " + name)
            .next(
                "allow s3:DeleteObject and s3:DeleteObjectVersion, and remove any default retention or legal hold"));
  }

  static BucketException invalidListing(String found) {
    return new BucketException(
        ErrorInfo.of(ErrorCode.UNSUPPORTED, "the bucket's listing cannot be used")
            .found(found)
            .next("check the store, and who else writes to the bucket"));
  }

  static BucketException sizeMismatch(ObjectRef object, long foundBytes) {
    return damaged(object, "has %d bytes instead of %d".formatted(foundBytes, object.bytes()));
  }

  /** A read of one object, which may turn out to be missing or damaged. */
  public interface ObjectReadAction<T> {
    T read() throws IOException;
  }

  /** The request's result; empty if its object is damaged. Every other failure is thrown. */
  public static <T> Optional<T> readOrEmptyIfDamaged(ObjectReadAction<T> readAction)
      throws IOException {
    try {
      return Optional.of(readAction.read());
    } catch (BucketException e) {
      if (!e.isDamage()) throw e;
      return Optional.empty();
    }
  }

  @Override
  public ErrorInfo error() {
    return error;
  }

  /** Whether the store works, but one object is missing, cold or changed. */
  public boolean isDamage() {
    return damagedObject.isPresent();
  }

  /** The damaged object; empty for every other failure. */
  public Optional<ObjectRef> damagedObject() {
    return damagedObject;
  }

  /** Whether the same request may succeed later, without anybody's help. */
  public boolean isTemporary() {
    return error.code().retryAdvice() == ErrorCode.RetryAdvice.RETRY;
  }
}
