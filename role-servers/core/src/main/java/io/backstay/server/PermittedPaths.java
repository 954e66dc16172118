package io.backstay.server;

import io.backstay.authority.Authority;
import io.backstay.model.PathPermission;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.wire.MalformedFrameException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;

/**
 * Decides which paths on this host a volume may use: its existing paths, paths that the
 * configuration allows, and paths that an operator has approved by signature (rule U2). The
 * catalog's signature is not enough, because workers can write records.
 */
public record PermittedPaths(RoleParts parts) {
  /**
   * Call before writing to the path or backing it up.
   *
   * @throws RefusedException {@code path-not-approved}: the run waits until an operator approves
   *     the path
   */
  public void require(PathUse use) throws RefusedException, IOException, InterruptedException {
    if (parts.uses().has(use) || isBelow(parts.config().volumeRoots(), use.path())) return;
    requireApproved(use);
  }

  /**
   * Like {@link #require}, but accepts only an operator's approval.
   *
   * @throws RefusedException {@code path-not-approved}
   */
  public void requireApproved(PathUse use)
      throws RefusedException, IOException, InterruptedException {
    for (Signed permission : parts.servers().catalog().paths())
      if (covers(permission, use.volume(), use.path())) return;
    if (parts.devices().isApproved(use.volume(), use.path())) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.PATH_NOT_APPROVED,
                "no operator has approved %s as %s".formatted(use.path(), use.words()))
            .next(
                "to approve the run: backstay run approve ID; 'backstay run list --open'"
                    + " shows the ID"));
  }

  /** Whether an operator has approved a matching path on this host, for any volume or cluster. */
  public boolean isApproved(Predicate<String> fits) throws IOException, InterruptedException {
    for (Signed permission : parts.servers().catalog().paths()) {
      PathPermission named = Authority.unverifiedPaths(permission);
      for (String place : named.paths()) {
        String path = place.substring(place.indexOf(':') + 1);
        if (fits.test(path) && covers(permission, named.volume(), path)) return true;
      }
    }
    return false;
  }

  private boolean covers(Signed permission, String volume, String path)
      throws MalformedFrameException {
    PathPermission paths = Authority.unverifiedPaths(permission);
    if (!paths.covers(volume, parts.config().node(), path)) return false;
    try {
      parts.grants().checkPath(permission, volume, path);
      return true;
    } catch (RefusedException e) {
      return false; // not signed by an operator
    }
  }

  /** False for a path that escapes the directory through "..". */
  public static boolean isBelow(List<String> roots, String path) {
    Path normal = Path.of(path).normalize();
    return normal.toString().equals(path)
        && roots.stream().anyMatch(root -> normal.startsWith(Path.of(root)));
  }
}
