package io.backstay.server;

import io.backstay.authority.SignatureVerifier;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.PathPermission;
import io.backstay.model.SignedContent;
import io.backstay.wire.MalformedFrameException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;

/**
 * Decides which paths on this host a volume may use: its existing paths, paths that the
 * configuration allows, and paths that an operator has approved by signature. The catalog's
 * signature is not enough, because workers can write records.
 */
public final class PathAuthoriser {
  private final ServerContext context;

  public PathAuthoriser(ServerContext context) {
    this.context = context;
  }

  /**
   * Call before writing to the path or backing it up.
   *
   * @throws BackstayException {@code path-not-approved}: the run waits until an operator approves
   *     the path
   */
  public void requirePermitted(PathClaim claim)
      throws BackstayException, IOException, InterruptedException {
    if (context.pathClaims().isClaimed(claim)
        || isBelow(context.config().volumeRoots(), claim.path())) return;
    requireOperatorApproval(claim);
  }

  /**
   * Like {@link #requirePermitted}, but accepts only an operator's approval.
   *
   * @throws BackstayException {@code path-not-approved}
   */
  public void requireOperatorApproval(PathClaim claim)
      throws BackstayException, IOException, InterruptedException {
    for (SignedContent permission : context.servers().fetchCatalog().paths())
      if (covers(permission, claim.volume(), claim.path())) return;
    if (context.devices().isPathApproved(claim.volume(), claim.path())) return;
    throw ErrorCode.PATH_NOT_APPROVED
        .exception("no operator has approved %s as %s".formatted(claim.path(), claim.description()))
        .next(
            "to approve the run: backstay run approve ID; 'backstay run list --open'"
                + " shows the ID");
  }

  /** Whether an operator has approved a matching path on this host, for any volume or cluster. */
  public boolean isAnyMatchingPathApproved(Predicate<String> fits)
      throws IOException, InterruptedException {
    for (SignedContent permission : context.servers().fetchCatalog().paths()) {
      PathPermission named = SignatureVerifier.decodePathsUnverified(permission);
      for (String place : named.paths()) {
        String path = place.substring(place.indexOf(':') + 1);
        if (fits.test(path) && covers(permission, named.volume(), path)) return true;
      }
    }
    return false;
  }

  private boolean covers(SignedContent permission, String volume, String path)
      throws MalformedFrameException {
    PathPermission paths = SignatureVerifier.decodePathsUnverified(permission);
    if (!paths.covers(volume, context.config().host(), path)) return false;
    try {
      context.grantVerifier().verifyPathApproval(permission, volume, path);
      return true;
    } catch (BackstayException e) {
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
