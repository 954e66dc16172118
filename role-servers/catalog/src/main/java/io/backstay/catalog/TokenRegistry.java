package io.backstay.catalog;

import io.backstay.model.AccessToken;
import io.backstay.model.RevocationList;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The catalog's knowledge of console tokens.
 *
 * @param recorded tokens in use, in the order of recording; at most {@link #RECORDED_MAX}
 */
record TokenRegistry(List<AccessToken> recorded, RevocationList revocations) {
  static final TokenRegistry EMPTY = new TokenRegistry(List.of(), RevocationList.NONE);

  /** Beyond this number, the oldest link is no longer listed. Signing in never fails for space. */
  static final int RECORDED_MAX = 256;

  TokenRegistry {
    recorded = List.copyOf(recorded);
  }

  Optional<AccessToken> find(String id) {
    return recorded.stream().filter(token -> token.id().equals(id)).findFirst();
  }

  List<AccessToken> validTokens(Instant now) {
    return recorded.stream()
        .filter(token -> token.expiry().isAfter(now) && !revocations.isRevoked(token))
        .toList();
  }

  TokenRegistry apply(CatalogChange.TokenChange change) {
    return switch (change) {
      case CatalogChange.TokenRecorded(AccessToken token, Instant at) -> with(token, at);
      case CatalogChange.TokenRevoked(RevocationList.RevokedToken token, Instant at) ->
          new TokenRegistry(recorded, revocations.withRevoked(token, at));
      case CatalogChange.AllTokensRevoked(Instant at) -> {
        // The clock of an operator's host may be ahead of the catalog's.
        RevocationList all = revocations.withAllRevokedUpTo(at);
        for (AccessToken token : recorded) all = all.withAllRevokedUpTo(token.issued());
        yield new TokenRegistry(List.of(), all);
      }
    };
  }

  private TokenRegistry with(AccessToken token, Instant now) {
    List<AccessToken> retained = new ArrayList<>(validTokens(now));
    if (retained.size() >= RECORDED_MAX)
      retained.remove(
          retained.stream()
              .filter(accessToken -> accessToken.use() == AccessToken.DeliveryMethod.LINK)
              .findFirst()
              .orElse(retained.getFirst()));
    retained.add(token);
    return new TokenRegistry(retained, revocations);
  }
}
