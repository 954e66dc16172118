package io.backstay.bucket;

import java.io.IOException;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The object that identifies a bucket, wherever it is moved. All information is in its name.
 *
 * @param keyId the {@link BucketEncryptionKey#id id} of the key that encrypts the bucket
 * @param medium a random id. Disks that take turns at one mount point share a key, but each is a
 *     separate medium with its own restore points
 * @param signature proves that a holder of the key chose the medium. Otherwise, an intruder could
 *     empty the bucket unnoticed, by passing it off as a new disk
 */
public record BucketIdentityObject(String keyId, String medium, String signature) {
  private static final Pattern NAME =
      Pattern.compile(EncryptedBucket.MARKER + "(ID)(?:-(ID)-(ID))?".replace("ID", "[0-9a-f]{16}"));
  private static final int MARKERS_MAX = 100;

  static BucketIdentityObject of(BucketEncryptionKey key, String medium) {
    return new BucketIdentityObject(key.id(), medium, key.pseudonymizeName("/medium/" + medium));
  }

  /** The markers in a store. Those of an older format have an empty medium and signature. */
  public static Set<BucketIdentityObject> list(ObjectStore store) throws IOException {
    Set<BucketIdentityObject> markers = new HashSet<>();
    store.list(
        EncryptedBucket.MARKER,
        entry -> {
          Matcher name = NAME.matcher(entry.object().name());
          if (name.matches())
            markers.add(
                new BucketIdentityObject(
                    name.group(1),
                    Objects.requireNonNullElse(name.group(2), ""),
                    Objects.requireNonNullElse(name.group(3), "")));
          if (markers.size() > MARKERS_MAX)
            throw BucketException.invalidListing("it has too many markers");
        });
    return markers;
  }

  boolean isSignedBy(BucketEncryptionKey key) {
    return equals(of(key, medium));
  }

  String name() {
    return "%s%s-%s-%s".formatted(EncryptedBucket.MARKER, keyId, medium, signature);
  }
}
