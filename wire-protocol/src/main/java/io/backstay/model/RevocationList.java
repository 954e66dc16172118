package io.backstay.model;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * The tokens that were ended early. Every server has them in its copy of the catalog, so a
 * revocation stays in effect while the catalog is unreachable.
 *
 * @param upTo all tokens issued up to this time are revoked
 * @param tokens later tokens that were revoked individually, at most {@link #TOKENS_MAX}
 */
public record RevocationList(Instant upTo, List<RevokedToken> tokens) {
  public static final RevocationList NONE = new RevocationList(Instant.EPOCH, List.of());

  /** Beyond this number, the oldest entry is replaced by revoking all tokens up to its time. */
  public static final int TOKENS_MAX = 256;

  /**
   * @param id the id of a token; or a name, for all tokens that were issued to it until {@code
   *     issued}
   * @param end when the token would have expired
   */
  public record RevokedToken(String id, Instant issued, Instant end) {
    boolean matches(AccessToken token) {
      return id.equals(token.id()) || id.equals(token.name()) && !token.issued().isAfter(issued);
    }
  }

  public RevocationList {
    Objects.requireNonNull(upTo, "upTo");
    tokens = List.copyOf(tokens);
  }

  public boolean isRevoked(AccessToken token) {
    return !token.issued().isAfter(upTo)
        || tokens.stream().anyMatch(revokedToken -> revokedToken.matches(token));
  }

  /** These revocations, plus one token. */
  public RevocationList withRevoked(RevokedToken token, Instant now) {
    List<RevokedToken> all = new ArrayList<>(tokens);
    all.removeIf(revokedToken -> revokedToken.id().equals(token.id()));
    all.add(token);
    if (all.size() > TOKENS_MAX) all.removeIf(revokedToken -> revokedToken.end().isBefore(now));
    RevocationList next = new RevocationList(upTo, all);
    return all.size() > TOKENS_MAX
        ? next.withAllRevokedUpTo(
            Collections.min(all, Comparator.comparing(RevokedToken::issued)).issued())
        : next;
  }

  /** These revocations, plus all tokens issued up to the given time. */
  public RevocationList withAllRevokedUpTo(Instant time) {
    if (!time.isAfter(upTo)) return this;
    return new RevocationList(
        time, tokens.stream().filter(token -> token.issued().isAfter(time)).toList());
  }
}
