package io.backstay.catalog;

import io.backstay.authority.Authority;
import io.backstay.catalog.CatalogRules.Decision;
import io.backstay.model.Grant;
import io.backstay.model.PathPermission;
import io.backstay.model.Signed;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Manages the permissions that operators have granted. A grant for a run (rule U3) lasts until the
 * run is over. Permitted paths (rule U2) last until the volume is cleared or, for a dqlite cluster,
 * until its recovery is over. The servers verify the signatures.
 */
final class GrantRules {

  static final int MAX = 1000;

  static final int PATHS_MAX = 20;

  private GrantRules() {}

  static Decision deposit(CatalogState state, Command.DepositGrant deposit, Instant now) {
    Grant grant;
    try {
      grant = CatalogState.Granted.of(deposit.grant()).grant();
    } catch (MalformedFrameException e) {
      return CatalogRules.badInput(state, "invalid grant", "permit a run", e.getMessage());
    }
    if (state.ended().containsKey(grant.run()))
      return CatalogRules.refused(
          state, EndedRuns.isOver(state, "permit " + grant.command(), grant.run()));
    long others =
        state.grants().values().stream()
            .map(CatalogState.Granted::grant)
            .filter(one -> one.expiry().isAfter(now) && !one.run().equals(grant.run()))
            .count();
    return others >= MAX
        ? CatalogRules.refused(
            state, CatalogRules.full("grants", "wait until some runs have finished"))
        : CatalogRules.changed(
            state,
            List.of(new CatalogChange.GrantDeposited(deposit.grant(), now)),
            new Reply.Done());
  }

  static Decision permit(CatalogState state, Command.PermitPaths permit) {
    PathPermission wanted;
    try {
      wanted = Authority.unverifiedPaths(permit.permission());
    } catch (MalformedFrameException e) {
      return CatalogRules.badInput(
          state, "invalid path permission", "permit a path", e.getMessage());
    }
    List<Signed> known = state.paths().getOrDefault(wanted.volume(), List.of());
    boolean isKnown =
        known.stream().anyMatch(one -> one.content().equals(permit.permission().content()));
    if (isKnown) return CatalogRules.unchanged(state, new Reply.Done());
    return known.size() >= PATHS_MAX
        ? CatalogRules.refused(
            state,
            CatalogRules.full(
                "paths of " + wanted.volume(),
                "use a path that the volume has used before; 'backstay restore' does not"
                    + " count against this limit"))
        : CatalogRules.recordsChanged(
            state, new CatalogChange.PathsPermitted(permit.permission()), new Reply.Done());
  }

  static Decision withdraw(CatalogState state, String cluster) {
    boolean isOver =
        state.protections().containsKey(cluster) || !state.paths().containsKey(cluster);
    return isOver
        ? CatalogRules.unchanged(state, new Reply.Done())
        : CatalogRules.changed(
            state, List.of(new CatalogChange.ProtectionRemoved(cluster)), new Reply.Done());
  }

  static Decision find(CatalogState state, Command.FindGrant find) {
    return CatalogRules.unchanged(
        state,
        new Reply.Granted(
            Optional.ofNullable(find.originalRunId())
                .map(state.grants()::get)
                .map(CatalogState.Granted::signed)));
  }
}
