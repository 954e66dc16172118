package io.backstay.workflow.core;

import io.backstay.model.Names;
import java.util.Objects;
import java.util.Optional;

/** A path on a host: {@code [HOST:]/absolute/path}. A one-host group can omit HOST. */
public record HostPath(Optional<String> host, String path) {
  /** The Linux limit on path length. */
  private static final int PATH_CHARACTERS_MAX = 4095;

  public HostPath {
    Objects.requireNonNull(host, "host");
    host.ifPresent(name -> Names.requireValid("host", name));
    if (!path.startsWith("/") || path.length() > PATH_CHARACTERS_MAX || path.indexOf('\0') >= 0) {
      throw new IllegalArgumentException(
          "'%s' is not an absolute path: use the form [HOST:]/absolute/path".formatted(path));
    }
  }

  /**
   * @param what description for the message, such as "device" or "target"
   * @throws IllegalArgumentException with a message that explains the valid format
   */
  public static HostPath parse(String what, String text) {
    if (text == null || text.isBlank()) {
      throw new IllegalArgumentException(
          "no %s was specified: use the form [HOST:]/absolute/path".formatted(what));
    }
    int colon = text.indexOf(":/");
    return text.startsWith("/") || colon < 0
        ? new HostPath(Optional.empty(), text)
        : new HostPath(Optional.of(text.substring(0, colon)), text.substring(colon + 1));
  }

  @Override
  public String toString() {
    return host.map(name -> name + ":").orElse("") + path;
  }
}
