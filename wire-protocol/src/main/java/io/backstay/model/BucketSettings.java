package io.backstay.model;

import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Everything that an archive needs to use a bucket. The first host stores the settings, so they are
 * also in the recovery kit.
 *
 * @param name used like the name of an archive, as in {@code replicate --to}
 * @param credentials empty for a directory
 * @param key the secret from which the encryption key and the objects' names are derived
 * @param lock the minimum time for which kept points stay locked; zero for no locks
 * @param archives the archives that use the bucket; empty for all, including future ones
 * @param history id of the group's {@link GroupHistory} in which an operator allowed writing. A
 *     group that is restarted from a copy has another history, so it only reads the bucket
 * @param before points of earlier histories are ignored if the store received them at this time or
 *     later, because an intruder may have forged them
 * @param removed whether the group no longer uses the bucket. The key is kept, so that the bucket
 *     can be added again
 */
@RecordBuilder
public record BucketSettings(
    String name,
    BucketAddress address,
    Optional<BucketCredentials> credentials,
    Bytes key,
    Duration lock,
    List<String> archives,
    String history,
    Optional<Instant> before,
    boolean removed) {
  /** A lock cannot be lifted, so a typing mistake must not last for decades. */
  private static final Duration LOCK_MAX = Duration.ofDays(3660);

  public BucketSettings {
    Names.requireValid("bucket", name);
    archives = List.copyOf(archives);
    requireValidLock(address, lock);
  }

  /**
   * @throws IllegalArgumentException if the bucket cannot have this lock
   */
  public static void requireValidLock(BucketAddress address, Duration lock) {
    if (lock.isNegative() || lock.compareTo(LOCK_MAX) > 0)
      throw new IllegalArgumentException(
          "a lock can last at most %d days".formatted(LOCK_MAX.toDays()));
    if (address.isDirectory() && !lock.isZero())
      throw new IllegalArgumentException("a directory cannot lock its files; omit --lock");
  }

  public boolean isUsedByArchive(String archive) {
    return !removed && (archives.isEmpty() || archives.contains(archive));
  }

  /** A builder for a changed copy. */
  public BucketSettingsBuilder toBuilder() {
    return BucketSettingsBuilder.builder(this);
  }

  /** Omits the secrets. */
  @Override
  public String toString() {
    return "bucket %s (%s)".formatted(name, address);
  }
}
