package io.backstay.chain;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The name of a file in which an archive keeps many small diffs: {@code
 * SESSION-FROM-TO-SERIAL.bundle}. It tells which points are affected if the file is unreadable.
 *
 * @param serial higher than that of all other bundles of the volume when the file was written
 */
public record BundleName(int session, long fromGid, long toGid, long serial) {
  public static final String SUFFIX = ".bundle";

  private static final Pattern NAME = Pattern.compile("(\\d+)-(\\d+)-(\\d+)-(\\d{1,18})\\.bundle");

  public BundleName {
    if (fromGid >= toGid)
      throw new IllegalArgumentException(
          "a bundle cannot lead from gid %d to %d".formatted(fromGid, toGid));
  }

  /** Empty if this is not the name of a bundle. */
  public static Optional<BundleName> parse(String fileName) {
    if (!fileName.endsWith(SUFFIX)) return Optional.empty();
    Matcher name = NAME.matcher(fileName);
    if (!name.matches()) return Optional.empty();
    try {
      return Optional.of(
          new BundleName(
              Integer.parseInt(name.group(1)),
              Long.parseLong(name.group(2)),
              Long.parseLong(name.group(3)),
              Long.parseLong(name.group(4))));
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }

  public String fileName() {
    return session + "-" + fromGid + "-" + toGid + "-" + serial + SUFFIX;
  }

  /** Whether the bundle may contain a diff between these gids. */
  public boolean covers(long from, long to) {
    return fromGid <= from && to <= toGid;
  }
}
