package io.backstay.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.PeerUri;
import io.backstay.client.console.AccessTokenClient;
import io.backstay.client.console.TokenCodec;
import io.backstay.client.server.ServerClient;
import io.backstay.client.status.HostInspection;
import io.backstay.client.status.HostReport;
import io.backstay.fake.Await;
import io.backstay.gateway.GatewayFixture.HttpResult;
import io.backstay.gateway.api.ApiRoutes;
import io.backstay.gateway.http.Route;
import io.backstay.model.AccessToken;
import io.backstay.model.AccessToken.Right;
import io.backstay.model.Bytes;
import io.backstay.model.Grant;
import io.backstay.model.OperatorList;
import io.backstay.model.PathPermission;
import io.backstay.model.RevocationList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SharedRetention;
import io.backstay.model.SignedContent;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionService;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Rules W2 to W4 and W15, against the real HTTP server. */
class GatewayIT {
  private static final String JSON = "Content-Type: application/json";

  private GatewayFixture group;

  @BeforeEach
  void start(@TempDir Path directory) throws Exception {
    group = new GatewayFixture(directory);
  }

  @AfterEach
  void stop() {
    group.close();
  }

  private static AccessTokenClient.TokenRequest tokenRequest(String volumes, Right... rights) {
    return new AccessTokenClient.TokenRequest("bob", Set.of(rights), volumes, Optional.empty());
  }

  private String link() throws Exception {
    return group
        .console()
        .issueLoginLink(tokenRequest("*", Right.values()), List.of())
        .value()
        .url()
        .split("#")[1];
  }

  private String token(String volumes, Right... rights) throws Exception {
    return group.console().issueToken(tokenRequest(volumes, rights)).token();
  }

  private HttpResult exchange(String gateway, String link) throws IOException {
    return group.send(gateway, "POST /api/v1/session", "{\"link\":\"%s\"}".formatted(link), JSON);
  }

  private String signIn(String gateway) throws Exception {
    return exchange(gateway, link()).json().path("token").asText();
  }

  private HttpResult get(String gateway, String path, String token, String... headers)
      throws IOException {
    return group.send(
        gateway,
        "GET " + path,
        "",
        Stream.concat(Stream.of("Authorization: Bearer " + token), Stream.of(headers))
            .toArray(String[]::new));
  }

  private HttpResult session(String gateway, String token) throws IOException {
    return get(gateway, "/api/v1/session", token);
  }

  /**
   * A gateway learns of a revocation with its next survey, which each request for data triggers.
   */
  private void awaitRevoked(String gateway, String token) throws IOException {
    Await.until(
        "the revocation",
        () -> {
          try {
            return get(gateway, "/api/v1/overview", token).status() != 200;
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
    assertThat(session(gateway, token).error()).isEqualTo("401 the token was revoked");
  }

  @Test
  void aLinkWorksOnceAndItsTokenWorksAtEveryGateway() throws Exception {
    String link = link();
    String token = exchange("g1", link).json().path("token").asText();

    assertThat(link.length()).as("fits a QR code of 80 columns").isLessThan(400);
    assertThat(session("g1", token).json().at("/claims/name").asText()).isEqualTo("bob");
    assertThat(session("g0", token).status()).isEqualTo(200);
    assertThat(session("g0", token).body()).doesNotContain(token);
    assertThat(exchange("g0", link).error()).isEqualTo("403 the link has already been used");
    assertThat(exchange("g1", link).error()).isEqualTo("403 the link has already been used");
    assertThat(group.console().listTokens()).extracting(AccessToken::name).containsExactly("bob");
  }

  @Test
  void aLinkExpiresAfterFiveMinutesEvenWithoutTheCatalog() throws Exception {
    String early = link();
    String late = link();
    group.isCatalogDown = true;

    assertThat(exchange("g0", early).status()).isEqualTo(200);
    assertThat(exchange("g0", early).error()).isEqualTo("403 the link has already been used");
    group.later = Duration.ofSeconds(301);
    assertThat(exchange("g0", late).error()).isEqualTo("403 the link has expired");
  }

  @Test
  void duringAnOutageEachGatewayAcceptsALinkOnceButOneSignOutEndsBothTokens() throws Exception {
    String link = link();
    group.isCatalogDown = true;
    String first = exchange("g0", link).json().path("token").asText();
    String second = exchange("g1", link).json().path("token").asText();

    assertThat(session("g0", second).status()).isEqualTo(200);
    assertThat(exchange("g1", link).status()).isEqualTo(403);
    group.isCatalogDown = false;
    group.send("g0", "DELETE /api/v1/session", "", "Authorization: Bearer " + first);
    awaitRevoked("g1", second);
  }

  @Test
  void unauthenticatedClientsWaitInAShortQueueThatSignedInUsersBypass() throws Exception {
    String known = signIn("g0");
    String unknown = token("*", Right.SEE);
    CountDownLatch isChecking = new CountDownLatch(1);
    CompletableFuture<Void> released = new CompletableFuture<>();
    group.whileChecking =
        () -> {
          group.whileChecking = () -> {};
          isChecking.countDown();
          released.join();
        };
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      CompletionService<HttpResult> answers = new ExecutorCompletionService<>(threads);
      try {
        answers.submit(() -> session("g0", unknown));
        isChecking.await();
        for (int i = 0; i < 64; i++) answers.submit(() -> session("g0", "bkt1.AA.AA.AA"));

        assertThat(answers.take().get().status()).isEqualTo(429);
        assertThat(session("g0", known).status()).isEqualTo(200);
      } finally {
        released.complete(null);
      }
    }
    assertThat(session("g0", unknown).status()).isEqualTo(200);
  }

  @Test
  void aUsedLinkCannotBeTurnedIntoAToken() throws Exception {
    TokenCodec.BearerToken real = TokenCodec.BearerToken.parse(signIn("g0"));
    TokenCodec.BearerToken other = TokenCodec.BearerToken.parse(signIn("g0"));

    for (var receipt : List.of(Optional.<TokenCodec.LinkExchangeReceipt>empty(), other.receipt()))
      assertThat(
              session("g0", new TokenCodec.BearerToken(real.signedToken(), receipt).encode())
                  .error())
          .isEqualTo("401 the token is not valid");
  }

  @Test
  void onlyACurrentOperatorCanSignAToken() throws Exception {
    String token = token("*", Right.SEE);
    SignedContent real = TokenCodec.BearerToken.parse(token).signedToken();
    AccessToken accessToken = Cbor.read(real.content().toArray(), AccessToken.class);
    byte[] renamed =
        Cbor.write(
            new AccessToken(
                accessToken.id(),
                "eve",
                accessToken.use(),
                "*",
                accessToken.issued(),
                accessToken.until()));
    List<SignedContent> forged =
        List.of(
            new SignedContent(Bytes.of(renamed), real.signature(), real.certificate()),
            group.signer("c1", Role.CATALOG).sign(renamed),
            group
                .signer()
                .sign(Cbor.write(new OperatorList("g", 1, new TreeMap<>(), new TreeSet<>()))));

    for (SignedContent content : forged) {
      assertThat(
              session("g0", new TokenCodec.BearerToken(content, Optional.empty()).encode()).error())
          .isEqualTo("401 the token is not valid");
      assertThat(group.call("c0", new Command.RegisterToken(content)))
          .isInstanceOf(Reply.Refused.class);
    }
    for (String garbage : List.of("x", "bkt1.a.b", "bkt1.!.!.!", token.substring(0, 200), link()))
      assertThat(session("g0", garbage).status()).isEqualTo(401);
    assertThat(group.send("g0", "GET /api/v1/status?token=" + token, "").error())
        .isEqualTo("401 the request has no token");
    assertThat(session("g0", token).status()).isEqualTo(200);
    group.removedOperators.add(PeerUri.keyHash(group.signer().certificate()));
    assertThat(session("g0", token).status()).isEqualTo(401);
  }

  @Test
  void aTokenIsNotAcceptedAsAnyOtherPermission() throws Exception {
    SignedContent accessToken = TokenCodec.BearerToken.parse(token("*", Right.SEE)).signedToken();

    for (Class<?> type :
        List.of(Grant.class, PathPermission.class, SharedRetention.class, OperatorList.class))
      assertThatThrownBy(() -> Cbor.read(accessToken.content().toArray(), type))
          .isInstanceOf(MalformedFrameException.class);
  }

  @Test
  void eachRightEndsAtItsOwnLimit() throws Exception {
    String token = signIn("g0");
    AccessToken accessToken = group.console().listTokens().getFirst();

    assertThat(accessToken.until())
        .allSatisfy((right, end) ->
            assertThat(Duration.between(accessToken.issued(), end).plusSeconds(1).toHours())
                .isEqualTo(Map.of(Right.SEE, 720L, Right.RUN, 12L, Right.FILES, 1L).get(right)));
    assertThatThrownBy(() ->
            new AccessToken(
                accessToken.id(),
                "eve",
                accessToken.use(),
                "*",
                accessToken.issued(),
                Map.of(Right.FILES, accessToken.expiry())))
        .hasMessageContaining("lasts too long");
    group.later = Duration.ofDays(29);
    assertThat(session("g0", token).status()).isEqualTo(200);
    group.later = Duration.ofDays(30);
    assertThat(session("g0", token).error()).isEqualTo("401 the token has expired");
  }

  @Test
  void everyRouteRequiresItsRightAndItsVolume() throws Exception {
    Map<Right, String> lacking = new EnumMap<>(Right.class);
    for (Right right : Right.values())
      lacking.put(right, token("*", EnumSet.complementOf(EnumSet.of(right)).toArray(Right[]::new)));
    String others = token("other*", Right.values());
    String form = "Content-Type: application/x-www-form-urlencoded";

    for (Route route : ApiRoutes.ROUTES) {
      if (route.access() == Route.RequiredAccess.ANONYMOUS) continue;
      String line = route.method() + " " + Route.PREFIX + route.path().replace("{volume}", "vol0");
      assertThat(group.send("g0", line, "", form).status()).as(line).isEqualTo(401);
      if (route.access().right().isPresent())
        assertThat(
                group
                    .send(
                        "g0",
                        line,
                        "",
                        form,
                        "Authorization: Bearer " + lacking.get(route.access().right().get()))
                    .error())
            .as(line)
            .startsWith("403 the token does not include the right");
      if (!route.filtersVolumes())
        assertThat(group.send("g0", line, "", form, "Authorization: Bearer " + others).status())
            .as(line)
            .isEqualTo(403);
    }
    assertThat(ApiRoutes.ROUTES)
        .filteredOn(route -> route.access() == Route.RequiredAccess.ANONYMOUS)
        .extracting(Route::path)
        .containsExactly("/session");
    assertThat(get("g0", "/api/v1/overview", others).json().path("servers")).isEmpty();
  }

  @Test
  void revokingANameAlsoEndsItsUnopenedLinks() throws Exception {
    String session = signIn("g0");
    String unopened = link();

    group.console().revoke("bob");

    awaitRevoked("g1", session);
    assertThat(exchange("g1", unopened).error()).contains("revoked");
  }

  @Test
  void signingOutAndRevokingEndATokenAtAllGateways() throws Exception {
    String signedOut = signIn("g0");
    AccessTokenClient.IssuedToken revoked =
        group.console().issueToken(tokenRequest("*", Right.SEE));
    String kept = signIn("g0");

    assertThat(
            group
                .send("g0", "DELETE /api/v1/session", "", "Authorization: Bearer " + signedOut)
                .status())
        .isEqualTo(204);
    group.console().revoke(revoked.claims().id());

    assertThat(session("g0", signedOut).status()).isEqualTo(401);
    awaitRevoked("g1", signedOut);
    awaitRevoked("g1", revoked.token());
    assertThat(session("g1", kept).status()).isEqualTo(200);
    assertThat(group.console().listTokens()).hasSize(1);
  }

  @Test
  @Tag("system")
  void aSignOutDuringACatalogOutageIsDeliveredLater() throws Exception {
    String token = signIn("g0");
    group.isCatalogDown = true;
    group.send("g0", "DELETE /api/v1/session", "", "Authorization: Bearer " + token);

    assertThat(session("g0", token).status()).isEqualTo(401);
    group.isCatalogDown = false;
    awaitRevoked("g1", token);
  }

  @Test
  void removingAGatewayRevokesAllTokens() throws Exception {
    AccessToken before = group.console().issueToken(tokenRequest("*", Right.SEE)).claims();

    group.callExpectingSuccess("c0", new Command.RemoveServer("g0"));
    group.later = Duration.ofSeconds(1);
    AccessToken after = group.console().issueToken(tokenRequest("*", Right.SEE)).claims();

    assertThat(group.fetchCatalog().revocations().isRevoked(before)).isTrue();
    assertThat(group.console().listTokens()).containsExactly(after);
  }

  @Test
  void tooManyRevocationsNeverBringATokenBack() {
    Instant start = Instant.parse("2027-01-01T00:00:00Z");
    List<AccessToken> tokens =
        IntStream.range(0, 3 * RevocationList.TOKENS_MAX)
            .mapToObj(i ->
                new AccessToken(
                    "%016x".formatted(i),
                    "bob",
                    AccessToken.DeliveryMethod.LINK,
                    "*",
                    start.plusSeconds(i),
                    Map.of(Right.SEE, start.plus(Duration.ofDays(1)))))
            .toList();
    RevocationList all = RevocationList.NONE;
    for (AccessToken token : tokens)
      all =
          all.withRevoked(
              new RevocationList.RevokedToken(token.id(), token.issued(), token.expiry()), start);

    assertThat(all.tokens()).hasSize(RevocationList.TOKENS_MAX);
    assertThat(tokens).allMatch(all::isRevoked);
  }

  @Test
  void aRefusedDownloadLeadsABrowserBackToTheConsole() throws Exception {
    String line = "POST /api/v1/volumes/vol0/download";
    String form = "token=" + token("*", Right.SEE);
    String type = "Content-Type: application/x-www-form-urlencoded";
    String navigate = "Sec-Fetch-Mode: navigate";

    HttpResult own = group.send("g0", line, form, type, navigate, "Sec-Fetch-Site: same-origin");
    HttpResult foreign = group.send("g0", line, form, type, navigate, "Sec-Fetch-Site: cross-site");

    assertThat(own.status()).isEqualTo(303);
    assertThat(own.head()).contains("Location: /#/refused?message=the+token+does+not+include");
    assertThat(foreign.status()).isEqualTo(403);
    assertThat(group.send("g0", line, form, type).status()).isEqualTo(403);
  }

  @Test
  void otherWebPagesGetNothing() throws Exception {
    String token = token("*", Right.SEE);
    String path = "/api/v1/session";

    for (String host :
        List.of("evil.test", "127.0.0.1.evil.test", "backup.example.org.evil.test:443")) {
      assertThat(get("g0", path, token, "Host: " + host).status()).as(host).isEqualTo(421);
      assertThat(get("g0", "/", token, "Host: " + host).status()).as(host).isEqualTo(421);
    }
    for (String from :
        List.of(
            "Origin: https://evil.test",
            "Origin: null",
            "Origin: http://127.0.0.1:81",
            "Sec-Fetch-Site: same-site"))
      assertThat(get("g0", path, token, from).error())
          .as(from)
          .isEqualTo("403 other web pages may not use the API");
    HttpResult own =
        get("g0", path, token, "Host: backup.example.org", "Origin: https://backup.example.org");
    assertThat(own.status()).isEqualTo(200);
    assertThat(own.head())
        .contains("Cache-Control: no-store", "frame-ancestors 'none'", "nosniff")
        .doesNotContain("Access-Control", "Set-Cookie", "Jetty");
    assertThat(group.send("g0", "GET /health", "", "Host: 10.0.0.7").body()).isEqualTo("ok\n");
  }

  @Test
  void badRequestsGetAnErrorThatDoesNotQuoteThem() throws Exception {
    String token = token("*", Right.SEE);
    String secret = "s3cret";
    List<HttpResult> answers =
        List.of(
            group.send("g0", "POST /api/v1/session", "{\"link\": " + secret, JSON),
            group.send("g0", "POST /api/v1/session", secret.repeat(6000), JSON),
            group.send("g0", "GET /", "", "X: " + secret.repeat(3000)),
            group.send("g0", "GET /../" + secret, ""),
            group.send("g0", "GET /%2e%2e/" + secret + ".js", ""),
            group.send("g0", "GET /io/backstay/" + secret + ".class", ""),
            group.send("g0", "PUT /" + secret, ""),
            get("g0", "/api/v1/status?" + secret + "=1", token),
            get("g0", "/api/v1/status?a=%ff" + secret, token));

    assertThat(answers)
        .extracting(HttpResult::status)
        .containsExactly(400, 413, 431, 400, 400, 404, 405, 400, 400);
    assertThat(answers)
        .allSatisfy(httpResult -> {
          assertThat(httpResult.json().at("/error/message").asText()).isNotBlank();
          assertThat(httpResult.body()).doesNotContain(secret);
          assertThat(httpResult.head()).contains("Content-Security-Policy");
        });
  }

  @Test
  void requestsWhoseBodyNeverComesLockNobodyOut() throws Exception {
    String token = token("*", Right.SEE);
    String head =
        "POST /api/v1/session HTTP/1.1\r\nHost: localhost\r\n%s\r\nContent-Length: 1\r\nExpect: 100-continue\r\n\r\n"
            .formatted(JSON);
    List<Socket> waiting = new ArrayList<>();
    try {
      for (int i = 0; i < 250; i++) {
        waiting.add(group.connect("g0"));
        waiting.getLast().getOutputStream().write(head.getBytes(StandardCharsets.UTF_8));
        assertThat(waiting.getLast().getInputStream().readNBytes(25)).asString().contains(" 100 ");
      }
      assertThat(session("g0", token).status()).isEqualTo(200);

      waiting.getFirst().getOutputStream().write('?');
      assertThat(waiting.getFirst().getInputStream().readNBytes(12))
          .as("nobody had to wait until this connection was closed")
          .asString()
          .isEqualTo("HTTP/1.1 400");
    } finally {
      for (Socket socket : waiting) socket.close();
    }
  }

  @Test
  void silentConnectionsAreClosedOldestFirstAndLockNobodyOut() throws Exception {
    String token = token("*", Right.SEE);
    List<Socket> silent = new ArrayList<>();
    try (Socket viewer = group.connect("g0")) {
      viewer
          .getOutputStream()
          .write(
              "GET /api/v1/events HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n\r\n"
                  .formatted(token)
                  .getBytes(StandardCharsets.UTF_8));
      BufferedReader events =
          new BufferedReader(
              new InputStreamReader(viewer.getInputStream(), StandardCharsets.UTF_8));
      assertThat(events.lines().anyMatch("event: overview"::equals)).isTrue();
      for (int i = 0; i < 600; i++) silent.add(group.connect("g0"));

      assertThat(silent.getFirst().getInputStream().read()).isEqualTo(-1);
      assertThat(session("g0", token).status()).isEqualTo(200);
      assertThat(events.lines().anyMatch("event: change"::equals))
          .as("the viewer stays connected")
          .isTrue();
    } finally {
      for (Socket socket : silent) socket.close();
    }
  }

  @Test
  void healthStaysOkWhileServersFailButTheDeepCheckDoesNot() throws Exception {
    HttpResult deep = get("g0", "/health?deep=true", token("*", Right.SEE));

    assertThat(group.send("g0", "GET /health", "").status()).isEqualTo(200);
    assertThat(group.send("g0", "GET /health?deep=true", "").status()).isEqualTo(401);
    assertThat(deep.status()).isEqualTo(503);
    assertThat(deep.json().path("level").asText()).isEqualTo("CRITICAL");
  }

  private Reply report(String sender, Role role, String node, String directory) throws Exception {
    // The gateway must be able to decode a report in which boolean fields are false.
    HostInspection.LocalProcess process =
        new HostInspection.LocalProcess(
            Optional.of(7L),
            false,
            false,
            Optional.empty(),
            Optional.empty(),
            "a0.log",
            Optional.empty(),
            Optional.empty());
    HostInspection info =
        new HostInspection(
            Map.of("a0", process),
            0,
            Map.of(),
            List.of(),
            List.of(),
            List.of(),
            Map.of(),
            List.of("ca/ca.crt"),
            List.of(),
            "/",
            List.of(),
            List.of(),
            Map.of());
    HostReport report = new HostReport(node, directory, false, info, Map.of());
    return group
        .gateway("g0")
        .handle(new Peer("g", sender, role), new Command.ReportHost(Bytes.of(Cbor.write(report))));
  }

  @Test
  void aHostMayReportOnlyAboutItself() throws Exception {
    assertThat(report("a0", Role.ARCHIVE, "h2", "/")).isEqualTo(new Reply.Done());
    assertThat(report("ann", Role.OPERATOR, "h1", "/")).isEqualTo(new Reply.Done());
    assertThatThrownBy(() -> report("a0", Role.ARCHIVE, "h1", "/"))
        .hasMessageContaining("a0 may not report for host h1");
    assertThatThrownBy(() -> report("g1", Role.GATEWAY, "h1", "/"))
        .hasMessageContaining("g1 may not report for host h1");
  }

  /** Waits for the next survey. */
  @Test
  @Timeout(30)
  void aMalformedReportDoesNotStopTheSurveys() throws Exception {
    report("a0", Role.ARCHIVE, "h2", "/not\0a path");
    Instant reported = Instant.now();
    String token = group.console().issueToken(tokenRequest("*", Right.SEE)).token();

    Await.until("a new survey", () -> surveyed(token).isAfter(reported));
  }

  private Instant surveyed(String token) {
    try {
      GatewayFixture.HttpResult httpResult =
          group.send("g0", "GET /api/v1/overview", "", "Authorization: Bearer " + token);
      return Instant.parse(httpResult.json().path("time").asText());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The gateways of this test refuse the operator list. */
  @Test
  void aGatewayCannotKeepARemovalOfAnOperatorFromOtherServers() throws Exception {
    group.callExpectingSuccess(
        "c0", new Command.WriteServer(new ServerRecord("s0", Role.STORAGE, "h2", "h2:2", ""), 0));
    group.isCatalogDown = true;

    assertThat(new ServerClient(group).broadcastOperatorList(group.signer().sign(new byte[1])))
        .containsKeys("g0", "s0");
  }
}
