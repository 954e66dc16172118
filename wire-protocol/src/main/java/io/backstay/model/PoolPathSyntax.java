package io.backstay.model;

import java.util.List;
import java.util.stream.Stream;

/** The names of the disks and of the files in an archive's pool, as commands take them. */
public final class PoolPathSyntax {
  private static final String VOLUMES = "volumes/";

  /** Keeps the workflow ids that contain such a name within Temporal's limit. */
  private static final int CHARACTERS_MAX = 240;

  private PoolPathSyntax() {}

  /**
   * Checks a mount point, and returns it without repeated or trailing slashes.
   *
   * @throws IllegalArgumentException if the path is not absolute
   */
  public static String normalizeMountPoint(String path) {
    if (!isPlain(path) || !path.startsWith("/"))
      throw new IllegalArgumentException(
          "'%s' is not a valid disk: give the absolute path of its mount point on the archive's host"
              .formatted(path));
    return "/" + String.join("/", pathSegments(path));
  }

  /**
   * Checks the name of an object, and returns it without repeated or trailing slashes. An object is
   * a file such as {@code vol0/image-000000/000003}. A volume's name alone means all its files.
   *
   * @throws IllegalArgumentException if the name is not of this form
   */
  public static String normalizeObject(String name) {
    if (!isPlain(name) || name.startsWith("/"))
      throw new IllegalArgumentException(
          "'%s' is not a valid object: give a volume, or one of its files such as vol0/image-000000/000003"
              .formatted(name));
    Names.requireValid("volume", volumeOf(name));
    return String.join("/", pathSegments(name));
  }

  public static String volumeOf(String object) {
    return pathSegments(object).getFirst();
  }

  /** The path of an object below the pool's root. */
  public static String pathOf(String object) {
    return VOLUMES + object;
  }

  /** The inverse of {@link #pathOf}. */
  public static String objectNameOf(String path) {
    return path.startsWith(VOLUMES) ? path.substring(VOLUMES.length()) : path;
  }

  private static boolean isPlain(String path) {
    return path != null
        && !path.isEmpty()
        && path.length() <= CHARACTERS_MAX
        && path.chars().noneMatch(Character::isISOControl)
        && pathSegments(path).stream().noneMatch(part -> part.equals(".") || part.equals(".."));
  }

  private static List<String> pathSegments(String path) {
    return Stream.of(path.split("/", -1)).filter(part -> !part.isEmpty()).toList();
  }
}
