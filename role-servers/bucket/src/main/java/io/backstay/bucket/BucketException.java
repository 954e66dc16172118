package io.backstay.bucket;

import io.backstay.model.Explained;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import java.io.IOException;
import java.util.Optional;

/** A request to an object store failed, or returned something else than was stored. */
public final class BucketException extends IOException implements Explained {
  private static final long serialVersionUID = 1L;

  private final transient Refusal refusal;

  private final transient Optional<ObjectRef> object;

  public BucketException(Refusal refusal) {
    this(refusal, Optional.empty());
  }

  private BucketException(Refusal refusal, Optional<ObjectRef> object) {
    super(refusal.message() + (refusal.found().isEmpty() ? "" : ": " + refusal.found()));
    this.refusal = refusal;
    this.object = object;
  }

  /**
   * @param how completes a sentence that starts with the object's name, such as "is missing"
   */
  public static BucketException damaged(ObjectRef object, String how) {
    return new BucketException(
        Refusal.of(RefusalCode.CORRUPT, "an object in the bucket is missing or damaged")
            .found(object.name() + " " + how)
            .next("points that do not need this object can still be restored; try another point"),
        Optional.of(object));
  }

  /** For an object, or a prefix of objects, that no lock of ours protects. */
  public static BucketException deletionDenied(String name) {
    return new BucketException(
        Refusal.of(
                RefusalCode.NOT_AUTHORISED,
                "the store refuses to delete an object that Backstay has not locked")
            .attempted("delete " + name)
            .next(
                "allow s3:DeleteObject and s3:DeleteObjectVersion, and remove any default retention or legal hold"));
  }

  static BucketException invalidListing(String found) {
    return new BucketException(
        Refusal.of(RefusalCode.UNSUPPORTED, "the bucket's listing cannot be used")
            .found(found)
            .next("check the store, and who else writes to the bucket"));
  }

  static BucketException ofOtherSize(ObjectRef object, long foundBytes) {
    return damaged(object, "has %d bytes instead of %d".formatted(foundBytes, object.bytes()));
  }

  /** A read of one object, which may turn out to be missing or damaged. */
  public interface Request<T> {
    T send() throws IOException;
  }

  /** The request's result; empty if its object is damaged. Every other failure is thrown. */
  public static <T> Optional<T> unlessDamaged(Request<T> request) throws IOException {
    try {
      return Optional.of(request.send());
    } catch (BucketException e) {
      if (!e.isDamage()) throw e;
      return Optional.empty();
    }
  }

  @Override
  public Refusal refusal() {
    return refusal;
  }

  /** Whether the store works, but one object is missing, cold or changed. */
  public boolean isDamage() {
    return object.isPresent();
  }

  /** The damaged object; empty for every other failure. */
  public Optional<ObjectRef> object() {
    return object;
  }

  /** Whether the same request may succeed later, without anybody's help. */
  public boolean isTemporary() {
    return refusal.code().advice() == RefusalCode.Advice.RETRY;
  }
}
