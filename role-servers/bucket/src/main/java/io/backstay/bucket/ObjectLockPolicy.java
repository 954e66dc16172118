package io.backstay.bucket;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;

/**
 * Decides until when objects are locked. Whatever is kept stays locked for at least the configured
 * time. A lock reaches one step further than that, so that it has to be extended only once per
 * step: each extension is a paid request for every object.
 *
 * <p>A lock cannot be shortened, so a wrong clock could lock data for decades. The wall clock is
 * therefore read once and compared with the store's. After that, only elapsed time is added.
 */
public final class ObjectLockPolicy {
  private static final Duration STEP_MAX = Duration.ofDays(10);
  private static final Duration SKEW_MAX = Duration.ofMinutes(5);

  private final Env env;
  private final Duration lock;
  private final Instant begun;
  private final long begunNanos;

  /**
   * @param lock zero for no locks
   * @throws BucketException {@code clock-skew} if there are locks and the clocks disagree
   */
  public ObjectLockPolicy(EncryptedBucket bucket, Duration lock) throws IOException {
    this.env = bucket.env();
    this.lock = lock;
    Optional<Instant> storeTime =
        lock.isZero() ? Optional.empty() : bucket.objectStore().fetchServerTime();
    this.begun = env.now();
    this.begunNanos = env.nanoTime();
    if (lock.isZero()
        || storeTime
            .filter(time -> Duration.between(time, begun).abs().compareTo(SKEW_MAX) < 0)
            .isPresent()) return;
    throw new BucketException(
        ErrorInfo.of(
                ErrorCode.CLOCK_SKEW,
                "the clocks of the archive and the store disagree, so no lock is set")
            .found(
                "the archive's time is %s, the store's is %s"
                    .formatted(
                        begun.truncatedTo(ChronoUnit.SECONDS),
                        storeTime.map(Instant::toString).orElse("unknown")))
            .next("correct the wrong clock"));
  }

  /** The end of a lock that is set now; empty if the bucket has no locks. */
  public Optional<Instant> expiryForNewLock() {
    if (lock.isZero()) return Optional.empty();
    Duration step = lock.compareTo(STEP_MAX) < 0 ? lock : STEP_MAX;
    return Optional.of(now().plus(lock).plus(step).truncatedTo(ChronoUnit.SECONDS));
  }

  /** Whether an object with this lock needs a longer one, if it is to be kept. */
  public boolean isRenewalDue(Optional<Instant> lockedUntil) {
    return !lock.isZero() && lockedUntil.map(now().plus(lock)::isAfter).orElse(true);
  }

  public boolean isExpired(Optional<Instant> lockedUntil) {
    return lockedUntil.map(now()::isAfter).orElse(true);
  }

  /** The end of the protection by two locks that are both needed. */
  public static Optional<Instant> earlierExpiry(Optional<Instant> expiry, Optional<Instant> other) {
    return expiry.flatMap(first -> other.map(second -> first.isBefore(second) ? first : second));
  }

  Instant now() {
    return begun.plusNanos(env.nanoTime() - begunNanos);
  }
}
