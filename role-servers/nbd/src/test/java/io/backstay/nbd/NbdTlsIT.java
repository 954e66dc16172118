package io.backstay.nbd;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.Prerequisites;
import io.backstay.model.Role;
import io.backstay.net.TlsCredentials;
import io.backstay.net.TlsGroupFixture;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.FixedClockEnv;
import io.backstay.pki.NbdClientTlsFiles;
import io.backstay.platform.Env;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.time.Period;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** TLS with real clients, on an address that is not loopback (rule K5). */
@Timeout(120)
class NbdTlsIT {
  private static final int SIZE_BYTES = 8 << 20;

  @TempDir Path directory;
  private TlsGroupFixture group;
  private NbdServer server;
  private NbdListener listener;
  private volatile boolean isOperator = true;

  @BeforeEach
  void serve() throws IOException {
    group = new TlsGroupFixture("group", Files.createDirectory(directory.resolve("ca")));
    TlsCredentials own = group.credentials("s0", Role.STORAGE);
    server =
        new NbdServer(
            Env.system(), NbdLimits.DEFAULT, new SimpleMeterRegistry(), own, _ -> isOperator);
    server.add(new MemoryExport(NbdServerFixture.NAME, SIZE_BYTES), WriteCacheMode.DURABLE);
    server.add(new MemoryExport("secret", SIZE_BYTES), WriteCacheMode.DURABLE);
    listener = server.listenTcp("0.0.0.0:0", _ -> true);
  }

  @AfterEach
  void stop() {
    server.close();
    group.close();
  }

  /** A directory of certificates in the form that libnbd expects. */
  private Path certificates(Role role) throws IOException {
    TlsCredentials credentials = group.credentials("x0", role);
    Path files = Files.createDirectories(directory.resolve("pki-" + role));
    Files.copy(credentials.ca(), files.resolve("ca-cert.pem"));
    Files.copy(credentials.certificate(), files.resolve("client-cert.pem"));
    Files.copy(credentials.key(), files.resolve("client-key.pem"));
    return files;
  }

  /** The same for an NBD client, which may use these volumes. */
  private Path client(TlsGroupFixture of, String... volumes) throws IOException {
    return client(of, 1, volumes);
  }

  private Path client(TlsGroupFixture of, long createdVersion, String... volumes)
      throws IOException {
    Path files =
        directory.resolve("pki-%d-%s".formatted(createdVersion, String.join("-", volumes)));
    Map<String, Long> all = new HashMap<>();
    for (String volume : volumes) all.put(volume, createdVersion);
    of.ca().issueNbdClient("host1", all, Period.ofDays(1), new NbdClientTlsFiles(files));
    return files;
  }

  private Path client() throws IOException {
    return client(group, NbdServerFixture.NAME);
  }

  private String uri(String scheme, String export, String query) {
    String port = listener.address().substring(listener.address().lastIndexOf(':'));
    return scheme + "://127.0.0.1" + port + "/" + export + query;
  }

  private String uri(String export, Path certificates) {
    return uri("nbds", export, "?tls-certificates=" + certificates);
  }

  @Test
  void aCertificateThatMayUseTheVolumeIsServed() throws Exception {
    Prerequisites.requirePrograms("nbdinfo", "nbdcopy");
    String uri = uri(NbdServerFixture.NAME, client());
    assertThat(NbdTools.run("nbdinfo", uri))
        .contains("using structured packets")
        .contains("with TLS")
        // Rule L8: false for remote clients. This client uses loopback, which counts as local.
        .contains("can_multi_conn: true");
    byte[] bytes = new byte[SIZE_BYTES];
    for (int i = 0; i < bytes.length; i++) bytes[i] = (byte) (i * 7 + i / 4096);
    Path in = Files.write(directory.resolve("in"), bytes);
    Path out = directory.resolve("out");
    NbdTools.run("nbdcopy", "--flush", "--connections=4", in.toString(), uri);
    NbdTools.run("nbdcopy", "--connections=4", uri, out.toString());
    assertThat(Files.mismatch(in, out)).isEqualTo(-1);
  }

  @Test
  void aClientSeesNoOtherVolume() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    Path certificates = client();
    assertThat(NbdTools.run("nbdinfo", "--list", uri("", certificates)))
        .contains("export=\"vol0\"")
        .doesNotContain("secret");
    NbdTools.Outcome refused = NbdTools.runUnchecked("nbdinfo", uri("secret", certificates));
    assertThat(refused.exit()).isNotZero();
    assertThat(refused.text()).contains("for export: secret");
    // The client cannot find out whether a volume exists.
    NbdTools.Outcome unknown = NbdTools.runUnchecked("nbdinfo", uri("nothing", certificates));
    assertThat(refused.text().replace("secret", "nothing")).isEqualTo(unknown.text());
  }

  @Test
  void aClientWithOneVolumeNeedNotNameIt() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    assertThat(NbdTools.run("nbdinfo", "--size", uri("", client(group, "secret"))))
        .isEqualToIgnoringNewLines(String.valueOf(SIZE_BYTES));
  }

  @Test
  void aCertificateMayAllowSeveralVolumes() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    Path certificates = client(group, NbdServerFixture.NAME, "secret", "later");
    NbdTools.run("nbdinfo", uri(NbdServerFixture.NAME, certificates));
    NbdTools.run("nbdinfo", uri("secret", certificates));
    assertThat(NbdTools.runUnchecked("nbdinfo", uri("later", certificates)).exit()).isNotZero();
  }

  @Test
  void qemuFindsItsCertificateInTheSameDirectory() throws Exception {
    Prerequisites.requirePrograms("qemu-img");
    String port = listener.address().substring(listener.address().lastIndexOf(':') + 1);
    String image = "driver=nbd,host=localhost,port=" + port + ",tls-creds=tls0,export=";
    String credentials = "tls-creds-x509,id=tls0,endpoint=client,dir=" + client();
    String[] command = {
      "qemu-img", "info", "--object", credentials, "--image-opts", image + "vol0"
    };
    assertThat(NbdTools.run(command)).contains("8 MiB");
    command[5] = image + "secret";
    assertThat(NbdTools.runUnchecked(command).exit()).isNotZero();
  }

  @Test
  void anOperatorMayUseAllVolumesAndAServerNone() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    for (Role role : Role.values()) {
      if (role == Role.CLIENT) continue;
      NbdTools.Outcome outcome =
          NbdTools.runUnchecked("nbdinfo", uri("secret", certificates(role)));
      assertThat(outcome.exit() == 0).as(role.externalName()).isEqualTo(role == Role.OPERATOR);
    }
  }

  /** Rule N4: the certificate is still valid. */
  @Test
  void aRemovedOperatorIsDisconnectedAndRefused() throws Exception {
    Prerequisites.requirePrograms("nbdinfo", "nbdcopy");
    String uri = uri("secret", certificates(Role.OPERATOR));
    Process writer = new ProcessBuilder("nbdcopy", "-", uri).start(); // waits for its input
    try {
      while (server.clientDescriptions("secret").isEmpty())
        Env.system().sleep(Duration.ofMillis(20));
      isOperator = false;
      while (!server.clientDescriptions("secret").isEmpty())
        Env.system().sleep(Duration.ofMillis(20));
    } finally {
      writer.destroyForcibly();
    }
    assertThat(NbdTools.runUnchecked("nbdinfo", uri).exit()).isNotZero();
  }

  @Test
  void anExpiredCertificateIsRefused() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    Env past = new FixedClockEnv(Instant.now().minus(Duration.ofDays(2)));
    Path files = directory.resolve("pki-past");
    CertificateAuthority.open(group.ca().certificateFile().getParent(), "group", past)
        .issueNbdClient(
            "host1",
            Map.of(NbdServerFixture.NAME, 1L),
            Period.ofDays(1),
            new NbdClientTlsFiles(files));
    assertThat(NbdTools.runUnchecked("nbdinfo", uri(NbdServerFixture.NAME, files)).exit())
        .isNotZero();
  }

  @Test
  void aCertificateOfAnotherGroupIsRefused() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    try (TlsGroupFixture other =
        new TlsGroupFixture("other", Files.createDirectory(directory.resolve("ca2")))) {
      Path certificates = client(other, NbdServerFixture.NAME);
      Files.copy(
          group.ca().certificateFile(),
          certificates.resolve("ca-cert.pem"),
          StandardCopyOption.REPLACE_EXISTING);
      assertThat(NbdTools.runUnchecked("nbdinfo", uri(NbdServerFixture.NAME, certificates)).exit())
          .isNotZero();
    }
  }

  @Test
  void nobodyIsServedWithoutACertificate() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    Path onlyCa = Files.createDirectory(directory.resolve("only-ca"));
    Files.copy(group.ca().certificateFile(), onlyCa.resolve("ca-cert.pem"));
    assertThat(NbdTools.runUnchecked("nbdinfo", uri(NbdServerFixture.NAME, onlyCa)).exit())
        .isNotZero();
  }

  /** Every user of the host can reach loopback (rule U7). */
  @Test
  void aCertificateIsRequiredEvenOnLoopback() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    listener = server.listenTcp("127.0.0.1:0", _ -> true);
    assertThat(NbdTools.run("nbdinfo", uri(NbdServerFixture.NAME, client()))).contains("with TLS");
    String port = listener.address().substring(listener.address().lastIndexOf(':') + 1);
    try (RawClient plain =
        RawClient.connectAndGreet(new InetSocketAddress("127.0.0.1", Integer.parseInt(port)))) {
      RawClient.OptionReply refused =
          plain
              .sendOption(NbdProtocol.OPT_GO, RawClient.infoPayload(NbdServerFixture.NAME))
              .getLast();
      assertThat(refused.type()).isEqualTo(NbdProtocol.REP_ERR_TLS_REQD);
      assertThat(refused.text()).contains("use the Unix socket");
    }
  }

  /** Rule U8: the name may later belong to another volume, or to an export. */
  @Test
  void aCertificateIsBoundToTheVolumeNotToItsName() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    assertThat(
            NbdTools.runUnchecked(
                    "nbdinfo", uri(NbdServerFixture.NAME, client(group, 2, NbdServerFixture.NAME)))
                .exit())
        .as("of an earlier volume")
        .isNotZero();
    MemoryExport point =
        new MemoryExport("point", SIZE_BYTES) {
          @Override
          public Optional<Long> createdVersion() {
            return Optional.empty();
          }
        };
    server.add(point, WriteCacheMode.DURABLE);
    assertThat(NbdTools.runUnchecked("nbdinfo", uri("point", client(group, "point"))).exit())
        .isNotZero();
    NbdTools.run("nbdinfo", uri("point", certificates(Role.OPERATOR)));
  }

  @Test
  void noClientIsServedWithoutTls() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    NbdTools.Outcome refused =
        NbdTools.runUnchecked("nbdinfo", uri("nbd", NbdServerFixture.NAME, ""));
    assertThat(refused.exit()).isNotZero();
    assertThat(refused.text()).contains("TLS");
  }

  @Test
  void plaintextSentAfterStartTlsIsNeverTreatedAsEncrypted() throws Exception {
    String port = listener.address().substring(listener.address().lastIndexOf(':') + 1);
    try (RawClient client =
        RawClient.connectAndGreet(new InetSocketAddress("127.0.0.1", Integer.parseInt(port)))) {
      ByteBuffer both = ByteBuffer.allocate(32);
      both.put(NbdSocket.encodeOption(NbdProtocol.OPT_STARTTLS, new byte[0]).flip());
      both.put(NbdSocket.encodeOption(NbdProtocol.OPT_LIST, new byte[0]).flip());
      client.send(both);
      assertThat(client.isClosed()).isTrue();
    }
  }
}
