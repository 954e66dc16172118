package io.backstay.host.file;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonValue;
import java.time.Instant;
import java.util.Locale;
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
    String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public String name() {
    return path.substring(path.lastIndexOf('/') + 1);
  }
}
