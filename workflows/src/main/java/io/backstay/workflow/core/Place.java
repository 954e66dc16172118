package io.backstay.workflow.core;

import io.backstay.model.Names;
import java.util.Objects;
import java.util.Optional;

/** A path on a host: {@code [NODE:]/absolute/path} (rule K6). A one-host group can omit NODE. */
public record Place(Optional<String> node, String path) {
  /** The Linux limit on path length. */
  private static final int PATH_CHARACTERS_MAX = 4095;

  public Place {
    Objects.requireNonNull(node, "node");
    node.ifPresent(name -> Names.require("node", name));
    if (!path.startsWith("/") || path.length() > PATH_CHARACTERS_MAX || path.indexOf('\0') >= 0) {
      throw new IllegalArgumentException(
          "'%s' is not an absolute path: use the form [NODE:]/absolute/path".formatted(path));
    }
  }

  /**
   * @param what description for the message, such as "device" or "target"
   * @throws IllegalArgumentException with a message that explains the valid format
   */
  public static Place parse(String what, String text) {
    if (text == null || text.isBlank()) {
      throw new IllegalArgumentException(
          "no %s was specified: use the form [NODE:]/absolute/path".formatted(what));
    }
    int colon = text.indexOf(":/");
    return text.startsWith("/") || colon < 0
        ? new Place(Optional.empty(), text)
        : new Place(Optional.of(text.substring(0, colon)), text.substring(colon + 1));
  }

  @Override
  public String toString() {
    return node.map(name -> name + ":").orElse("") + path;
  }
}
