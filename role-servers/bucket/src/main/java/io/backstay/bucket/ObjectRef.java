package io.backstay.bucket;

import java.util.Objects;

/**
 * One version of an object.
 *
 * @param name relative to the bucket's prefix
 * @param version empty if the store keeps no versions
 * @param bytes the stored size
 */
public record ObjectRef(String name, String version, long bytes) {
  public ObjectRef {
    Objects.requireNonNull(name, "name");
    Objects.requireNonNull(version, "version");
  }
}
