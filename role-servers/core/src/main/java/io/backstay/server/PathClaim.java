package io.backstay.server;

import io.backstay.model.Names;
import java.util.Objects;

/**
 * A server's use of a path on this host.
 *
 * @param volume the volume for which the path is used
 * @param path absolute
 * @param identity identity of the file or device when it was first used (see {@link
 *     io.backstay.platform.DeviceProvider#deviceIdentity}), so that a renamed file still counts as
 *     in use; empty if there was no file
 */
public record PathClaim(PathUsage kind, String volume, String path, String identity) {
  /** The rows and columns of the table in {@link #canShareWith}. */
  public enum PathUsage {
    /** Read by backups, and written by other programs. */
    SOURCE("the source"),
    DATA("the data device"),
    LOG("the log device"),
    TARGET("the target of a restore"),
    /** Read-only, used by a single transfer. */
    SEED("the seed of a replica");

    private final String description;

    PathUsage(String description) {
      this.description = description;
    }
  }

  public PathClaim {
    Objects.requireNonNull(kind, "kind");
    Names.requireValid("volume", volume);
    Objects.requireNonNull(path, "path");
    identity = Objects.requireNonNullElse(identity, "");
  }

  public PathClaim(PathUsage pathUsage, String volume, String path) {
    this(pathUsage, volume, path, "");
  }

  /** A description such as "the data device of volume vol0". */
  String description() {
    return "%s of volume %s".formatted(kind.description, volume);
  }

  /** Whether kind, volume and path are equal. The file itself may have been replaced. */
  boolean isSameAs(PathClaim other) {
    return kind == other.kind && volume.equals(other.volume) && path.equals(other.path);
  }

  /**
   * Whether kind and volume are equal, even if the path has changed. Restores to different paths
   * count as different uses.
   */
  boolean hasSameKindAndVolume(PathClaim other) {
    boolean moves = kind != PathUsage.TARGET && kind == other.kind && volume.equals(other.volume);
    return moves || isSameAs(other);
  }

  /**
   * Whether one group may use the same file for both purposes. This is allowed in one case only:
   * the source of a plain volume may be the target of a restore of the same volume.
   */
  boolean canShareWith(PathClaim other) {
    boolean inPlace =
        kind == PathUsage.TARGET && other.kind == PathUsage.SOURCE
            || kind == PathUsage.SOURCE && other.kind == PathUsage.TARGET;
    return inPlace && volume.equals(other.volume);
  }
}
