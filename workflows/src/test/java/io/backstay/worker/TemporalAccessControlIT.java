package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.Pem;
import io.backstay.fake.Prerequisites;
import io.backstay.model.Role;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.platform.Env;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs have the servers' privileges, so only members may send requests to Temporal (rule U1). */
@Timeout(120)
class TemporalAccessControlIT {
  @TempDir private static Path directory;
  private static TemporalProcess temporal;

  @BeforeAll
  static void start() throws Exception {
    Path binary = Prerequisites.requireTemporal();
    temporal = TemporalProcess.start(binary, directory);
  }

  @AfterAll
  static void stop() throws Exception {
    if (temporal != null) temporal.close();
  }

  private static void ask(TemporalClientConfig access) throws UnreachableException {
    try (TemporalRunClient runs = TemporalRunClient.create(access, "default", "", Env.system())) {
      runs.requireTemporalUp();
    }
  }

  /** Rule N4: the certificate of a removed worker is still valid. */
  @Test
  void operatorsAndWorkersAreAdmittedUntilTheyAreRemoved() throws Exception {
    temporal.admit("w0", Role.WORKER);
    assertThatCode(() -> ask(temporal.access("operator"))).doesNotThrowAnyException();
    try (TemporalRunClient runs =
        TemporalRunClient.create(temporal.access("w0"), "default", "", Env.system())) {
      runs.requireTemporalUp();
      temporal.setMembers("0".repeat(64));
      while (answers(runs)) Env.system().sleep(Duration.ofMillis(100));
    }
    assertThatThrownBy(() -> ask(temporal.access("w0"))).isInstanceOf(UnreachableException.class);
    assertThatCode(() -> ask(temporal.access("operator"))).doesNotThrowAnyException();
  }

  private static boolean answers(TemporalRunClient runs) {
    try {
      runs.requireTemporalUp();
      return true;
    } catch (UnreachableException e) {
      return false;
    }
  }

  @Test
  void otherMembersAreRefused() throws IOException {
    for (Role role : List.of(Role.STORAGE, Role.PROXY, Role.ARCHIVE, Role.CATALOG)) {
      temporal.admit(role.externalName(), role);
      assertThatThrownBy(() -> ask(temporal.access(role.externalName())))
          .hasMessageContaining("PERMISSION_DENIED");
    }
  }

  @Test
  void aClientWithoutAGroupCertificateIsRefused(@TempDir Path other) throws Exception {
    CertificateAuthority.create(other, "g0", Env.system()).issue("operator", Role.OPERATOR, other);
    TemporalClientConfig.TlsIdentity forged =
        new TemporalClientConfig.TlsIdentity(
            other.resolve("operator.crt"),
            other.resolve("operator.key"),
            temporal.access().member().orElseThrow().authority());
    String address = temporal.access().address();
    assertThatThrownBy(() -> ask(TemporalClientConfig.unauthenticated(address)))
        .isInstanceOf(UnreachableException.class);
    assertThatThrownBy(() -> ask(new TemporalClientConfig(address, Optional.of(forged))))
        .isInstanceOf(UnreachableException.class);
  }

  /** On a shared cluster, this would give access to another group's namespace. */
  @Test
  void anAuthorityIsTrustedOnlyForItsOwnGroup(@TempDir Path other) throws Exception {
    CertificateFiles files =
        CertificateAuthority.create(other, "g1", Env.system())
            .issue("operator", Role.OPERATOR, other);
    X509Certificate forged =
        CertificateAuthority.open(directory, "g0", Env.system())
            .reissueIfDue(
                Pem.parseCertificate(Files.readAllBytes(files.certificate()), "g1"), "another-name")
            .orElseThrow();
    Files.write(files.certificate(), Pem.encode(forged));
    TemporalClientConfig.TlsIdentity tlsIdentity =
        new TemporalClientConfig.TlsIdentity(
            files.certificate(), files.key(), temporal.access().member().orElseThrow().authority());
    assertThatThrownBy(() ->
            ask(new TemporalClientConfig(temporal.access().address(), Optional.of(tlsIdentity))))
        .hasMessageContaining("PERMISSION_DENIED");
  }

  /** Temporal's own services listen on these ports and execute any request. */
  @Test
  void theInternalPortsAdmitNoOne() throws Exception {
    List<Integer> ports = temporal.ports();
    assertThat(ports).as("frontend, UI and three inside").hasSize(5);
    for (int port : ports) {
      String address = "127.0.0.1:" + port;
      if (address.equals(temporal.access().address())) continue;
      assertThatThrownBy(() -> ask(TemporalClientConfig.unauthenticated(address)))
          .as(address)
          .isInstanceOf(UnreachableException.class);
      assertThatThrownBy(() -> ask(new TemporalClientConfig(address, temporal.access().member())))
          .as(address)
          .isInstanceOf(UnreachableException.class);
    }
  }

  private static int status(String url, String... headers) throws Exception {
    HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(url));
    if (headers.length > 0) request.headers(headers);
    try (HttpClient client = HttpClient.newHttpClient()) {
      return client.send(request.build(), HttpResponse.BodyHandlers.discarding()).statusCode();
    }
  }

  @Test
  void theWebUiServesOnlyItsSecretPathAndItsOwnPages() throws Exception {
    String ui = temporal.uiUrl();
    String runs = "/api/v1/namespaces/default/workflows";
    assertThat(status(ui)).isEqualTo(302);
    assertThat(status(ui + "/")).isEqualTo(200);
    assertThat(status(ui + runs)).isEqualTo(200);
    String own = "http://" + URI.create(ui).getAuthority();
    assertThat(status(own + "/")).isEqualTo(404);
    assertThat(status(own + runs)).isEqualTo(404);
    assertThat(status(ui + runs, "Origin", own)).isEqualTo(200);
    assertThat(status(ui + runs, "Origin", "http://evil.example")).isEqualTo(404);
  }

  /** The UI loads the details of a run from this path, without its own prefix. */
  @Test
  void theDetailsOfARunAreRenderedExceptForOtherSites() throws Exception {
    String render = URI.create(temporal.uiUrl()).resolve("/render?content=details").toString();

    assertThat(status(render)).isEqualTo(200);
    assertThat(status(render, "Sec-Fetch-Site", "cross-site")).isEqualTo(404);
  }

  /** Rule W10. */
  @Test
  void thePageForLinksIsOpenToAllButContainsNoSecret() throws Exception {
    URI ui = URI.create(temporal.uiUrl());
    try (HttpClient client = HttpClient.newHttpClient()) {
      HttpResponse<String> page =
          client.send(
              HttpRequest.newBuilder(ui.resolve("/open")).build(),
              HttpResponse.BodyHandlers.ofString());

      assertThat(page.body()).contains("backstay status");
      assertThat(page.body() + page.headers().map()).doesNotContain(ui.getPath().substring(1));
    }
  }

  /** The data of Temporal's development server, which earlier groups used. */
  @Test
  void aStateFileOfTheDevelopmentServerOpens(@TempDir Path own) throws Exception {
    Path binary = Prerequisites.requireTemporal();
    TemporalProcess.makeStateOfDevelopmentServer(binary, own);
    try (TemporalProcess mine = TemporalProcess.start(binary, own)) {
      TemporalProcess.CommandResult result =
          mine.command("old", "operator", "namespace", "describe");
      assertThat(result.text()).contains("old");
    }
  }
}
