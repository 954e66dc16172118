package io.backstay.server;

import io.backstay.model.Names;
import java.util.Objects;

/**
 * A server's use of a path on this host.
 *
 * @param volume the volume for which the path is used
 * @param path absolute
 * @param identity identity of the file or device when it was first used (see {@link
 *     io.backstay.seam.Devices#deviceIdentity}), so that a renamed file still counts as in use;
 *     empty if there was no file
 */
public record PathUse(Kind kind, String volume, String path, String identity) {
  /** The rows and columns of the table in {@link #mayShare}. */
  public enum Kind {
    /** Read by backups, and written by other programs. */
    SOURCE("the source"),
    DATA("the data device"),
    LOG("the log device"),
    TARGET("the target of a restore"),
    /** Read-only, used by a single transfer. */
    SEED("the seed of a replica");

    private final String words;

    Kind(String words) {
      this.words = words;
    }
  }

  public PathUse {
    Objects.requireNonNull(kind, "kind");
    Names.require("volume", volume);
    Objects.requireNonNull(path, "path");
    identity = Objects.requireNonNullElse(identity, "");
  }

  public PathUse(Kind kind, String volume, String path) {
    this(kind, volume, path, "");
  }

  /** A description such as "the data device of volume vol0". */
  String words() {
    return "%s of volume %s".formatted(kind.words, volume);
  }

  /** Whether kind, volume and path are equal. The file itself may have been replaced. */
  boolean isSameAs(PathUse other) {
    return kind == other.kind && volume.equals(other.volume) && path.equals(other.path);
  }

  /**
   * Whether kind and volume are equal, even if the path has changed. Restores to different paths
   * count as different uses.
   */
  boolean isMovedOrSame(PathUse other) {
    boolean moves = kind != Kind.TARGET && kind == other.kind && volume.equals(other.volume);
    return moves || isSameAs(other);
  }

  /**
   * Whether one group may use the same file for both purposes. This is allowed in one case only:
   * the source of a plain volume may be the target of a restore of the same volume.
   */
  boolean mayShare(PathUse other) {
    boolean inPlace =
        kind == Kind.TARGET && other.kind == Kind.SOURCE
            || kind == Kind.SOURCE && other.kind == Kind.TARGET;
    return inPlace && volume.equals(other.volume);
  }
}
