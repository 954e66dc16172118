package io.backstay.client.console;

import io.backstay.authority.Signer;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.FanOutResult;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.policy.DurationFormatter;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Issues, lists and revokes the tokens for the web console and the HTTP API. */
public final class AccessTokenClient {
  private final ClientConnection connection;

  public AccessTokenClient(ClientConnection connection) {
    this.connection = connection;
  }

  /**
   * @param volumes names separated by commas; {@code *} matches any characters
   * @param lifetime each right ends after this time or at its own limit, whichever comes first
   */
  public record TokenRequest(
      String name, Set<AccessToken.Right> rights, String volumes, Optional<Duration> lifetime) {}

  /**
   * A link that signs one browser in.
   *
   * @param url contains the token, so keep it secret
   * @param openBefore the link must be opened before this time
   * @param otherUrls the same link for gateways with a different address
   */
  public record SignInLink(
      String url, Instant openBefore, AccessToken claims, List<String> otherUrls) {}

  /**
   * @param token the value for the header {@code Authorization: Bearer}; keep it secret
   */
  public record IssuedToken(String token, AccessToken claims) {}

  /**
   * @param tokens the revoked tokens that the catalog had recorded
   */
  public record RevokeResult(List<AccessToken> tokens) {}

  /**
   * Signs a token for a browser. Works while the catalog is down.
   *
   * @param localGateways preferred for the main URL
   * @throws BackstayException {@code not-found} if the group has no gateway, {@code unreachable} if
   *     none responds
   */
  public PartialResult<SignInLink> issueLoginLink(
      TokenRequest wanted, Collection<String> localGateways)
      throws BackstayException, IOException, InterruptedException {
    Signer signer = connection.signer();
    List<String> gateways =
        new ArrayList<>(FanOutResult.serversWithRoles(connection.serverRpc(), Role.GATEWAY));
    if (gateways.isEmpty())
      throw ErrorCode.NOT_FOUND
          .exception("the group has no gateway to serve the console")
          .next("add one: backstay up --gateways 1");
    gateways.sort(Comparator.comparing(name -> !localGateways.contains(name)));
    AccessToken token = newToken(wanted, AccessToken.DeliveryMethod.LINK);
    SignedContent signed = signer.sign(Cbor.write(token));
    var replies =
        FanOutResult.callAll(
                connection.serverRpc(),
                gateways,
                new Command.PrepareLogin(signed.certificate()),
                Reply.ConsoleUrl.class)
            .requireAnySuccess("open the console");
    String fragment =
        "/#" + new TokenCodec.LinkToken(signed.content(), signed.signature()).encode();
    List<String> urls =
        replies.replies().values().stream()
            .map(reply -> reply.url() + fragment)
            .distinct()
            .toList();
    return replies.toPartialResult(
        new SignInLink(
            urls.getFirst(),
            token.issued().plus(AccessToken.LINK_VALID_FOR),
            token,
            urls.subList(1, urls.size())));
  }

  /** Signs a token for a script, and records it in the catalog so that it can be listed. */
  public IssuedToken issueToken(TokenRequest wanted)
      throws BackstayException, IOException, InterruptedException {
    AccessToken token = newToken(wanted, AccessToken.DeliveryMethod.SCRIPT);
    SignedContent signed = connection.signer().sign(Cbor.write(token));
    connection
        .serverRpc()
        .callExpectingSuccess(ServerRpc.CATALOG, new Command.RegisterToken(signed));
    return new IssuedToken(new TokenCodec.BearerToken(signed, Optional.empty()).encode(), token);
  }

  private AccessToken newToken(TokenRequest wanted, AccessToken.DeliveryMethod deliveryMethod)
      throws BackstayException, IOException, InterruptedException {
    Duration longest =
        wanted.rights().stream()
            .map(right -> right.maxLifetime(deliveryMethod))
            .max(Comparator.naturalOrder())
            .orElse(Duration.ZERO);
    Duration lifetime = wanted.lifetime().orElse(longest);
    if (!lifetime.isPositive() || lifetime.compareTo(longest) > 0)
      throw new IllegalArgumentException(
          "a token with these rights can last from 1 s to " + DurationFormatter.format(longest));
    Instant now = connection.env().now().truncatedTo(ChronoUnit.MILLIS);
    Map<AccessToken.Right, Instant> until = new EnumMap<>(AccessToken.Right.class);
    for (AccessToken.Right right : wanted.rights())
      until.put(
          right,
          now.plus(Collections.min(List.of(lifetime, right.maxLifetime(deliveryMethod))))
              .truncatedTo(ChronoUnit.SECONDS));
    AccessToken token =
        new AccessToken(
            "%016x".formatted(connection.env().random().nextLong()),
            wanted.name(),
            deliveryMethod,
            wanted.volumes(),
            now,
            until);
    CatalogView catalog = connection.serverRpc().fetchCatalog();
    for (String missing : Names.unmatchedLiterals(token.volumes(), catalog.volumes().keySet()))
      throw VolumeLookup.unknownVolumeError(catalog, missing);
    return token;
  }

  /** The tokens in use, oldest first. A link is listed once it has been opened. */
  public List<AccessToken> listTokens()
      throws BackstayException, IOException, InterruptedException {
    return connection
        .serverRpc()
        .query(ServerRpc.CATALOG, new Command.ListTokens(), Reply.Tokens.class)
        .tokens();
  }

  /**
   * Revokes one token by its id, or all tokens and unopened links with a name. Takes effect within
   * a minute.
   *
   * @throws BackstayException {@code not-found} if no token has this name
   */
  public RevokeResult revoke(String idOrName)
      throws BackstayException, IOException, InterruptedException {
    List<AccessToken> tokens =
        listTokens().stream()
            .filter(token -> token.id().equals(idOrName) || token.name().equals(idOrName))
            .toList();
    // The catalog does not know the links that have not been opened.
    Set<String> revoked = new LinkedHashSet<>(List.of(idOrName));
    tokens.forEach(token -> revoked.add(token.id()));
    for (String id : revoked)
      connection
          .serverRpc()
          .callExpectingSuccess(ServerRpc.CATALOG, new Command.RevokeTokens(Optional.of(id)));
    if (tokens.isEmpty() && !AccessToken.isValidId(idOrName))
      throw ErrorCode.NOT_FOUND
          .exception("there is no token '%s'".formatted(idOrName))
          .found("none with this name is in use; any unopened links for it were revoked")
          .next("to see all tokens: backstay group token list");
    return new RevokeResult(tokens);
  }

  /** Revokes every token issued so far, including links that were not opened yet. */
  public RevokeResult revokeAll() throws BackstayException, IOException, InterruptedException {
    List<AccessToken> tokens = listTokens();
    connection
        .serverRpc()
        .callExpectingSuccess(ServerRpc.CATALOG, new Command.RevokeTokens(Optional.empty()));
    return new RevokeResult(tokens);
  }
}
