package io.backstay.catalog;

import io.backstay.authority.SignatureVerifier;
import io.backstay.catalog.CatalogCommandEvaluator.Decision;
import io.backstay.model.Grant;
import io.backstay.model.PathPermission;
import io.backstay.model.SignedContent;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Manages the permissions that operators have granted. A grant for a run lasts until the run is
 * over. Permitted paths last until the volume is deleted or, for a dqlite cluster, until its
 * recovery is over. The servers verify the signatures.
 */
final class GrantCommandEvaluator {

  static final int MAX = 1000;

  static final int PATHS_MAX = 20;

  private GrantCommandEvaluator() {}

  static Decision deposit(CatalogState state, Command.StoreGrant deposit, Instant now) {
    Grant grant;
    try {
      grant = CatalogState.GrantEntry.of(deposit.grant()).grant();
    } catch (MalformedFrameException e) {
      return CatalogCommandEvaluator.badInput(
          state, "invalid grant", "permit a run", e.getMessage());
    }
    if (state.ended().containsKey(grant.run()))
      return CatalogCommandEvaluator.refused(
          state,
          DestructiveRunPolicy.runEndedError(state, "permit " + grant.command(), grant.run()));
    long others =
        state.grants().values().stream()
            .map(CatalogState.GrantEntry::grant)
            .filter(
                existing -> existing.expiry().isAfter(now) && !existing.run().equals(grant.run()))
            .count();
    return others >= MAX
        ? CatalogCommandEvaluator.refused(
            state,
            CatalogCommandEvaluator.fullError("grants", "wait until some runs have finished"))
        : CatalogCommandEvaluator.changed(
            state,
            List.of(new CatalogChange.GrantDeposited(deposit.grant(), now)),
            new Reply.Done());
  }

  static Decision permitPaths(CatalogState state, Command.PermitPaths permit) {
    PathPermission wanted;
    try {
      wanted = SignatureVerifier.decodePathsUnverified(permit.permission());
    } catch (MalformedFrameException e) {
      return CatalogCommandEvaluator.badInput(
          state, "invalid path permission", "permit a path", e.getMessage());
    }
    List<SignedContent> known = state.paths().getOrDefault(wanted.volume(), List.of());
    boolean isKnown =
        known.stream().anyMatch(content -> content.content().equals(permit.permission().content()));
    if (isKnown) return CatalogCommandEvaluator.unchanged(state, new Reply.Done());
    return known.size() >= PATHS_MAX
        ? CatalogCommandEvaluator.refused(
            state,
            CatalogCommandEvaluator.fullError(
                "paths of " + wanted.volume(),
                "use a path that the volume has used before; 'backstay restore' does not"
                    + " count against this limit"))
        : CatalogCommandEvaluator.recordsChanged(
            state, new CatalogChange.PathsPermitted(permit.permission()), new Reply.Done());
  }

  static Decision withdraw(CatalogState state, String cluster) {
    boolean isOver = state.volumes().containsKey(cluster) || !state.paths().containsKey(cluster);
    return isOver
        ? CatalogCommandEvaluator.unchanged(state, new Reply.Done())
        : CatalogCommandEvaluator.changed(
            state, List.of(new CatalogChange.VolumeRemoved(cluster)), new Reply.Done());
  }

  static Decision find(CatalogState state, Command.FindGrant find) {
    return CatalogCommandEvaluator.unchanged(
        state,
        new Reply.GrantLookup(
            Optional.ofNullable(find.originalRunId())
                .map(state.grants()::get)
                .map(CatalogState.GrantEntry::signed)));
  }
}
