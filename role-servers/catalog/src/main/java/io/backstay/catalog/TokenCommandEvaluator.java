package io.backstay.catalog;

import io.backstay.catalog.CatalogCommandEvaluator.Decision;
import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.RevocationList;
import io.backstay.model.SignedContent;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Records and revokes console tokens. */
final class TokenCommandEvaluator {
  private TokenCommandEvaluator() {}

  static Decision record(
      CatalogState state, SignedContent signed, Instant now, RecordSigner verifier) {
    try {
      AccessToken token = verifier.verifyToken(signed);
      token.requireValid(state.tokens().revocations(), now);
      return state.tokens().find(token.id()).isPresent()
          ? CatalogCommandEvaluator.refused(
              state, ErrorInfo.of(ErrorCode.ALREADY_EXISTS, "the token has already been recorded"))
          : done(state, new CatalogChange.TokenRecorded(token, now));
    } catch (BackstayException e) {
      return CatalogCommandEvaluator.refused(state, e.error());
    }
  }

  static Decision revokeSigned(
      CatalogState state, SignedContent signed, Instant now, RecordSigner verifier) {
    try {
      return revoke(state, verifier.verifyToken(signed), now);
    } catch (BackstayException e) {
      return CatalogCommandEvaluator.refused(state, e.error());
    }
  }

  static Decision revoke(CatalogState state, Optional<String> id, Instant now) {
    if (id.isEmpty()) return done(state, new CatalogChange.AllTokensRevoked(now));
    Optional<AccessToken> known = state.tokens().find(id.get());
    if (known.isPresent()) return revoke(state, known.get(), now);
    // An unused link is not recorded, so assume the latest possible times.
    // A name must stay usable for new tokens, though.
    Instant issued = AccessToken.isValidId(id.get()) ? now.plus(AccessToken.LINK_VALID_FOR) : now;
    Instant end = issued.plus(AccessToken.Right.SEE.maxLifetime(AccessToken.DeliveryMethod.SCRIPT));
    return done(
        state,
        new CatalogChange.TokenRevoked(
            new RevocationList.RevokedToken(id.get(), issued, end), now));
  }

  private static Decision revoke(CatalogState state, AccessToken token, Instant now) {
    return state.tokens().revocations().isRevoked(token)
        ? CatalogCommandEvaluator.unchanged(state, new Reply.Done())
        : done(
            state,
            new CatalogChange.TokenRevoked(
                new RevocationList.RevokedToken(token.id(), token.issued(), token.expiry()), now));
  }

  private static Decision done(CatalogState state, CatalogChange change) {
    return CatalogCommandEvaluator.changed(state, List.of(change), new Reply.Done());
  }
}
