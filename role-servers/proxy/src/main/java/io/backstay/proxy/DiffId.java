package io.backstay.proxy;

import io.backstay.chain.Diff;
import io.backstay.wdiff.DiffSidecar;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Identifies a diff in a spool. The diff spans {@code gid - 1} to {@code gid}, because the gids of
 * cuts are consecutive.
 */
record DiffId(int session, long gid) implements Comparable<DiffId> {
  private static final Pattern SIDECAR = Pattern.compile("(\\d{1,9})-\\d+-(\\d{1,18})\\.side");

  /** Empty if this is not the name of a proxy's sidecar. */
  static Optional<DiffId> ofSidecar(String name) {
    Matcher parts = SIDECAR.matcher(name);
    if (!parts.matches()) return Optional.empty();
    return Optional.of(new DiffId(Integer.parseInt(parts.group(1)), Long.parseLong(parts.group(2))))
        .filter(id -> id.sidecarName().equals(name));
  }

  String sidecarName() {
    return session + "-" + (gid - 1) + "-" + gid + DiffSidecar.SUFFIX;
  }

  /** Whether the wdiff's gids match this id. A wdiff's name does not include the session. */
  boolean hasGidsOf(Diff diff) {
    return diff.isClean() && diff.from().begin() == gid - 1 && diff.to().begin() == gid;
  }

  @Override
  public int compareTo(DiffId other) {
    if (session != other.session) return Integer.compare(session, other.session);
    return Long.compare(gid, other.gid);
  }
}
