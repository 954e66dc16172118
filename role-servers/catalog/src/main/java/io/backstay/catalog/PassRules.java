package io.backstay.catalog;

import io.backstay.catalog.CatalogRules.Decision;
import io.backstay.model.Pass;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Revocations;
import io.backstay.model.Signed;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Records and revokes console passes (rule W2). */
final class PassRules {
  private PassRules() {}

  static Decision record(CatalogState state, Signed signed, Instant now, RecordSigner verifier) {
    try {
      Pass pass = verifier.verifyPass(signed);
      pass.requireValid(state.passes().revocations(), now);
      return state.passes().find(pass.id()).isPresent()
          ? CatalogRules.refused(
              state, Refusal.of(RefusalCode.ALREADY_EXISTS, "the pass has already been recorded"))
          : done(state, new CatalogChange.PassRecorded(pass, now));
    } catch (RefusedException e) {
      return CatalogRules.refused(state, e.refusal());
    }
  }

  static Decision end(CatalogState state, Signed signed, Instant now, RecordSigner verifier) {
    try {
      return revoke(state, verifier.verifyPass(signed), now);
    } catch (RefusedException e) {
      return CatalogRules.refused(state, e.refusal());
    }
  }

  static Decision revoke(CatalogState state, Optional<String> id, Instant now) {
    if (id.isEmpty()) return done(state, new CatalogChange.AllPassesRevoked(now));
    Optional<Pass> known = state.passes().find(id.get());
    if (known.isPresent()) return revoke(state, known.get(), now);
    // An unused link is not recorded, so assume the latest possible times.
    // A name must stay usable for new passes, though.
    Instant issued = Pass.isId(id.get()) ? now.plus(Pass.LINK_VALID_FOR) : now;
    Instant end = issued.plus(Pass.Right.SEE.longest(Pass.Use.SCRIPT));
    return done(
        state, new CatalogChange.PassRevoked(new Revocations.Revoked(id.get(), issued, end), now));
  }

  private static Decision revoke(CatalogState state, Pass pass, Instant now) {
    return state.passes().revocations().covers(pass)
        ? CatalogRules.unchanged(state, new Reply.Done())
        : done(
            state,
            new CatalogChange.PassRevoked(
                new Revocations.Revoked(pass.id(), pass.issued(), pass.end()), now));
  }

  private static Decision done(CatalogState state, CatalogChange change) {
    return CatalogRules.changed(state, List.of(change), new Reply.Done());
  }
}
