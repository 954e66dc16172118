package io.backstay.client.console;

import io.backstay.authority.Signer;
import io.backstay.client.connection.Connection;
import io.backstay.client.connection.Partial;
import io.backstay.client.connection.ServerAnswers;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.model.Names;
import io.backstay.model.Pass;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Signed;
import io.backstay.policy.DurationText;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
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

/** Issues, lists and revokes the passes for the web console and the HTTP API (rule W2). */
public record ConsoleClient(Connection connection) {
  /**
   * @param volumes names separated by commas; {@code *} matches any characters
   * @param lifetime each right ends after this time or at its own limit, whichever comes first
   */
  public record NewPass(
      String name, Set<Pass.Right> rights, String volumes, Optional<Duration> lifetime) {}

  /**
   * A link that signs one browser in.
   *
   * @param url contains the pass, so keep it secret
   * @param openBefore the link must be opened before this time
   * @param otherUrls the same link for gateways with a different address
   */
  public record Link(String url, Instant openBefore, Pass pass, List<String> otherUrls) {}

  /**
   * @param token the value for the header {@code Authorization: Bearer}; keep it secret
   */
  public record Token(String token, Pass pass) {}

  /**
   * @param passes the revoked passes that the catalog had recorded
   */
  public record Revoked(List<Pass> passes) {}

  /**
   * Signs a pass for a browser. Works while the catalog is down.
   *
   * @param localGateways preferred for the main URL
   * @throws RefusedException {@code not-found} if the group has no gateway, {@code unreachable} if
   *     none responds
   */
  public Partial<Link> link(NewPass wanted, Collection<String> localGateways)
      throws RefusedException, IOException, InterruptedException {
    Signer signer = connection.signer();
    List<String> gateways =
        new ArrayList<>(ServerAnswers.names(connection.servers(), Role.GATEWAY));
    if (gateways.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "the group has no gateway to serve the console")
              .next("add one: backstay up --gateways 1"));
    gateways.sort(Comparator.comparing(name -> !localGateways.contains(name)));
    Pass pass = pass(wanted, Pass.Use.LINK);
    Signed signed = signer.sign(Cbor.write(pass));
    var answers =
        ServerAnswers.ask(
                connection.servers(),
                gateways,
                new Command.PrepareLogin(signed.certificate()),
                Reply.ConsoleUrl.class)
            .orRefused("open the console");
    String fragment = "/#" + new PassText.Link(signed.content(), signed.signature()).text();
    List<String> urls =
        answers.answers().values().stream()
            .map(answer -> answer.url() + fragment)
            .distinct()
            .toList();
    return answers.partial(
        new Link(
            urls.getFirst(),
            pass.issued().plus(Pass.LINK_VALID_FOR),
            pass,
            urls.subList(1, urls.size())));
  }

  /** Signs a pass for a script, and records it in the catalog so that it can be listed. */
  public Token token(NewPass wanted) throws RefusedException, IOException, InterruptedException {
    Pass pass = pass(wanted, Pass.Use.SCRIPT);
    Signed signed = connection.signer().sign(Cbor.write(pass));
    connection.servers().tell(Servers.CATALOG, new Command.RecordPass(signed));
    return new Token(new PassText.Token(signed, Optional.empty()).text(), pass);
  }

  private Pass pass(NewPass wanted, Pass.Use use)
      throws RefusedException, IOException, InterruptedException {
    Duration longest =
        wanted.rights().stream()
            .map(right -> right.longest(use))
            .max(Comparator.naturalOrder())
            .orElse(Duration.ZERO);
    Duration lifetime = wanted.lifetime().orElse(longest);
    if (!lifetime.isPositive() || lifetime.compareTo(longest) > 0)
      throw new IllegalArgumentException(
          "a pass with these rights can last from 1 s to " + DurationText.text(longest));
    Instant now = connection.time().now().truncatedTo(ChronoUnit.MILLIS);
    Map<Pass.Right, Instant> until = new EnumMap<>(Pass.Right.class);
    for (Pass.Right right : wanted.rights())
      until.put(
          right,
          now.plus(Collections.min(List.of(lifetime, right.longest(use))))
              .truncatedTo(ChronoUnit.SECONDS));
    Pass pass =
        new Pass(
            "%016x".formatted(connection.time().random().nextLong()),
            wanted.name(),
            use,
            wanted.volumes(),
            now,
            until);
    CatalogView catalog = connection.servers().catalog();
    for (String missing : Names.missing(pass.volumes(), catalog.volumes().keySet()))
      throw VolumeRecords.unknown(catalog, missing);
    return pass;
  }

  /** The passes in use, oldest first. A link is listed once it has been opened. */
  public List<Pass> list() throws RefusedException, IOException, InterruptedException {
    return connection
        .servers()
        .ask(Servers.CATALOG, new Command.ListPasses(), Reply.Passes.class)
        .passes();
  }

  /**
   * Revokes one pass by its id, or all passes and unopened links with a name. Takes effect within a
   * minute.
   *
   * @throws RefusedException {@code not-found} if no pass has this name
   */
  public Revoked revoke(String idOrName)
      throws RefusedException, IOException, InterruptedException {
    List<Pass> passes =
        list().stream()
            .filter(pass -> pass.id().equals(idOrName) || pass.name().equals(idOrName))
            .toList();
    // The catalog does not know the links that have not been opened.
    Set<String> revoked = new LinkedHashSet<>(List.of(idOrName));
    passes.forEach(pass -> revoked.add(pass.id()));
    for (String id : revoked)
      connection.servers().tell(Servers.CATALOG, new Command.RevokePasses(Optional.of(id)));
    if (passes.isEmpty() && !Pass.isId(idOrName))
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "there is no pass '%s'".formatted(idOrName))
              .found("none with this name is in use; any unopened links for it were revoked")
              .next("to see all passes: backstay group token list"));
    return new Revoked(passes);
  }

  /** Revokes every pass issued so far, including links that were not opened yet. */
  public Revoked revokeAll() throws RefusedException, IOException, InterruptedException {
    List<Pass> passes = list();
    connection.servers().tell(Servers.CATALOG, new Command.RevokePasses(Optional.empty()));
    return new Revoked(passes);
  }
}
