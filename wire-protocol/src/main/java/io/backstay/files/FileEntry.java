package io.backstay.files;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonValue;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;

/**
 * A file or directory in a point.
 *
 * @param path relative to the root of its file system, without a leading slash
 * @param link target of a symbolic link
 */
public record FileEntry(
    String path,
    Kind kind,
    long sizeBytes,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<Instant> modified,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> link) {
  public enum Kind {
    FILE,
    DIRECTORY,
    LINK;

    @JsonValue
    public String externalName() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public FileEntry {
    Objects.requireNonNull(path, "path");
    Objects.requireNonNull(kind, "kind");
    if (sizeBytes < 0) throw new IllegalArgumentException("a file has a negative size");
  }

  public static FileEntry forDirectory(String path) {
    return new FileEntry(path, Kind.DIRECTORY, 0, Optional.empty(), Optional.empty());
  }

  /** The same entry with another path. */
  public FileEntry withPath(String otherPath) {
    return new FileEntry(otherPath, kind, sizeBytes, modified, link);
  }

  public String name() {
    return path.substring(path.lastIndexOf('/') + 1);
  }
}
