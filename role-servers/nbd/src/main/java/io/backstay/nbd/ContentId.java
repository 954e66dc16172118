package io.backstay.nbd;

import java.util.Objects;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Identifies the content of a volume as its clients know it. The id changes whenever the data is
 * replaced by anything other than a client's write. It is part of the export name, so a client that
 * reconnects with cached data can never resume on different content.
 *
 * @param value 12 random hexadecimal digits
 * @param lastChange what replaced the content, such as "an in-place restore at 2026-12-30T08:00Z";
 *     empty if nothing has. Until then, clients may omit the id
 */
public record ContentId(String value, Optional<String> lastChange) {
  /** Volume names cannot contain this character, and URIs need not escape it. */
  private static final char SEPARATOR = '.';

  public ContentId {
    Objects.requireNonNull(lastChange, "lastChange");
    if (!value.matches("[0-9a-f]{12}"))
      throw new IllegalArgumentException("invalid content id: " + value);
  }

  public static ContentId random(RandomGenerator random, Optional<String> lastChange) {
    return new ContentId("%012x".formatted(random.nextLong() >>> 16), lastChange);
  }

  /** The name under which clients open the volume, such as "db.3f2a9c01d4e5". */
  public String exportName(String volume) {
    return volume + SEPARATOR + value;
  }

  /** Removes the content id from an export name, if it has one. */
  static String volumeNameOf(String exportName) {
    int end = exportName.indexOf(SEPARATOR);
    return end < 0 ? exportName : exportName.substring(0, end);
  }

  /** The error message for an export name with a stale or missing content id; empty if valid. */
  Optional<String> findExportNameError(String volume, String requested) {
    boolean omitsId = requested.indexOf(SEPARATOR) < 0;
    if (requested.equals(exportName(volume)) || omitsId && lastChange.isEmpty())
      return Optional.empty();
    return Optional.of(
        "%s. Discard all cached data of the volume (unmount it, or restart the guest), then use the address that 'backstay volume show %s' prints"
            .formatted(
                lastChange
                    .map(change -> "the content of %s was replaced by %s".formatted(volume, change))
                    .orElse("this export name is for other content than %s has".formatted(volume)),
                volume));
  }
}
