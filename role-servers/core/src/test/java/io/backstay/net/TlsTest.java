package io.backstay.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.Role;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.pki.FixedClockEnv;
import io.backstay.pki.NbdClientTlsFiles;
import io.backstay.wire.Channel;
import io.backstay.wire.Message;
import io.backstay.wire.Network;
import io.backstay.wire.NotListeningException;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.Period;
import java.util.Map;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Rule K5: a peer without a valid certificate of this group's CA is refused. */
@Timeout(60)
class TlsTest {
  @TempDir private Path directory;
  private TlsGroupFixture group;
  private Network.Listener listener;
  private NettyNetwork archive;
  private LoggedWarnings log;

  @BeforeEach
  void makeTheGroup() throws Exception {
    group = new TlsGroupFixture("home", directory.resolve("home"));
    archive = group.network("a0", Role.ARCHIVE);
    listener = archive.listen(TlsGroupFixture.ANY_PORT);
    log = new LoggedWarnings("io.backstay.net");
  }

  @AfterEach
  void theListenerStillServesItsGroup() throws Exception {
    try {
      Channel client = group.network("s9", Role.STORAGE).connect(listener.address());
      client.send(NettyNetworkTest.numbered(1));
      Channel server = listener.accept();
      while (!server.peer().name().equals("s9")) server = listener.accept();
      assertThat(server.receive().message()).isEqualTo(new Message.ImageDurable(1));
    } finally {
      log.close();
      group.close();
    }
  }

  @Test
  void aCertificateOfAnotherCaIsRefusedByBothSides() throws Exception {
    try (TlsGroupFixture sameNameGroup = new TlsGroupFixture("home", directory.resolve("twin"))) {
      NettyNetwork untrusted = sameNameGroup.network("s0", Role.STORAGE);
      assertThatThrownBy(() -> untrusted.connect(listener.address()))
          .hasMessageContaining(listener.address())
          .hasMessageContaining("certificate was rejected");
    }
    assertThat(log.await(line -> line.startsWith("connection from 127.0.0.1:")))
        .contains("it refused the connection");
  }

  @Test
  void aClientOfAnotherGroupThatTrustsUsIsRefused() throws Exception {
    try (TlsGroupFixture other = new TlsGroupFixture("work", directory.resolve("work"))) {
      TlsCredentials own = other.credentials("s0", Role.STORAGE);
      NettyNetwork gullible =
          other.network(
              new TlsCredentials(
                  "home", own.certificate(), own.key(), group.ca().certificateFile()),
              NetworkLimits.DEFAULT);
      // In TLS 1.3, the client notices the refusal only at its first read.
      assertThatThrownBy(() -> gullible.connect(listener.address()).receive())
          .isInstanceOf(IOException.class);
      assertThat(log.await(line -> line.startsWith("connection from")))
          .contains("it presented no certificate from this group's CA");
    }
  }

  @Test
  void aCertificateOfOurCaForAnotherGroupIsRefused() throws Exception {
    TlsCredentials own = group.credentials("s0", Role.STORAGE);
    NettyNetwork mistaken =
        group.network(
            new TlsCredentials("work", own.certificate(), own.key(), own.ca()),
            NetworkLimits.DEFAULT);
    assertThatThrownBy(() -> mistaken.connect(listener.address()))
        .hasMessageContaining(
            "it was issued to backstay://home/archive/a0, but this is group work");
  }

  @Test
  void anExpiredCertificateIsRefused() throws Exception {
    Instant longAgo = Instant.now().minus(Duration.ofDays(400));
    CertificateAuthority then =
        CertificateAuthority.open(directory.resolve("home"), "home", new FixedClockEnv(longAgo));
    CertificateFiles expired = then.issue("s0", Role.STORAGE, directory);
    NettyNetwork late =
        group.network(
            new TlsCredentials(
                "home", expired.certificate(), expired.key(), group.ca().certificateFile()),
            NetworkLimits.DEFAULT);

    assertThatThrownBy(() -> late.connect(listener.address()).receive())
        .isInstanceOf(IOException.class);
    assertThat(log.await(line -> line.startsWith("connection from")))
        .contains("its certificate was rejected")
        .contains("NotAfter");
  }

  @Test
  void aSigningCertificateIsNotValidForTls() throws Exception {
    CertificateFiles signing = group.ca().issueSigningKeyAndCert("ops", Role.OPERATOR, directory);
    NettyNetwork wrongKey =
        group.network(
            new TlsCredentials(
                "home", signing.certificate(), signing.key(), group.ca().certificateFile()),
            NetworkLimits.DEFAULT);
    assertThatThrownBy(() -> wrongKey.connect(listener.address()).receive())
        .isInstanceOf(IOException.class);
  }

  @Test
  void anNbdClientCertificateGrantsNoAccessToServers() throws Exception {
    NbdClientTlsFiles files = new NbdClientTlsFiles(directory.resolve("db1"));
    group.ca().issueNbdClient("db1", Map.of("vol0", 1L), Period.ofDays(1), files);
    TlsCredentials own = new TlsCredentials("home", files.certificate(), files.key(), files.ca());
    NettyNetwork client = group.network(own, NetworkLimits.DEFAULT);
    assertThatThrownBy(() -> client.connect(listener.address()).receive())
        .isInstanceOf(IOException.class);
    assertThat(log.await(line -> line.startsWith("connection from")))
        .contains("backstay://home/client/db1, which may only use volumes over NBD");
  }

  @Test
  void anNbdClientCertificateCannotBeUsedByAServer() throws Exception {
    NbdClientTlsFiles files = new NbdClientTlsFiles(directory.resolve("db1"));
    group.ca().issueNbdClient("db1", Map.of("vol0", 1L), Period.ofDays(1), files);
    TlsCredentials own = new TlsCredentials("home", files.certificate(), files.key(), files.ca());
    Network.Listener impostor =
        group.network(own, NetworkLimits.DEFAULT).listen(TlsGroupFixture.ANY_PORT);
    NettyNetwork storage = group.network("s0", Role.STORAGE);
    assertThatThrownBy(() -> storage.connect(impostor.address()))
        .as("a process listens")
        .isInstanceOf(IOException.class)
        .isNotInstanceOf(NotListeningException.class);
  }

  @Test
  void aPeerWithoutACertificateIsRefused() throws Exception {
    try (SSLSocket anonymous = withoutCertificate()) {
      anonymous.startHandshake();
      assertThatThrownBy(() -> anonymous.getInputStream().readAllBytes())
          .isInstanceOf(IOException.class);
    }
    log.await(line -> line.startsWith("connection from 127.0.0.1:"));
  }

  @Test
  void versionsOlderThanTls13AreRefused() throws Exception {
    try (SSLSocket old = withoutCertificate()) {
      old.setEnabledProtocols(new String[] {"TLSv1.2"});
      assertThatThrownBy(old::startHandshake).isInstanceOf(IOException.class);
    }
    log.await(line -> line.startsWith("connection from 127.0.0.1:"));
  }

  @Test
  void plainTextIsRefused() throws Exception {
    HostPort to = HostPort.parse(listener.address());
    try (Socket plain = new Socket(to.host(), to.port())) {
      OutputStream out = plain.getOutputStream();
      out.write("GET / HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
      out.flush();
      plain.getInputStream().readAllBytes();
    }
    assertThat(log.await(line -> line.startsWith("connection from 127.0.0.1:")))
        .endsWith("closed: it does not speak TLS");
  }

  @Test
  void aPeerThatLeavesBeforeTheHandshakeIsLogged() throws Exception {
    HostPort to = HostPort.parse(listener.address());
    new Socket(to.host(), to.port()).close();
    log.await(line -> line.startsWith("connection from 127.0.0.1:"));
  }

  @Test
  void aRenewedCertificateIsUsedWithoutARestart() throws Exception {
    Instant lately = Instant.now().minus(Duration.ofDays(200));
    CertificateAuthority then =
        CertificateAuthority.open(directory.resolve("home"), "home", new FixedClockEnv(lately));
    CertificateFiles files = then.issue("s0", Role.STORAGE, directory);
    NettyNetwork storage =
        group.network(
            new TlsCredentials(
                "home", files.certificate(), files.key(), group.ca().certificateFile()),
            NetworkLimits.DEFAULT);
    X509Certificate old = storage.certificate();

    assertThat(group.ca().renewFileIfDue(files.certificate())).isTrue();

    assertThat(storage.certificate()).isNotEqualTo(old);
    TlsGroupFixture.ChannelPair pair = TlsGroupFixture.ChannelPair.connect(storage, listener);
    assertThat(pair.server().peer().name()).isEqualTo("s0");
  }

  @Test
  void brokenCertificateFilesLeaveTheOldOnesInUse() throws Exception {
    TlsCredentials own = group.credentials("s0", Role.STORAGE);
    NettyNetwork storage = group.network(own, NetworkLimits.DEFAULT);
    Path torn = Files.writeString(directory.resolve("torn"), "-----BEGIN CERT");
    Files.move(torn, own.certificate(), StandardCopyOption.REPLACE_EXISTING);

    TlsGroupFixture.ChannelPair pair = TlsGroupFixture.ChannelPair.connect(storage, listener);
    assertThat(pair.server().peer().name()).isEqualTo("s0");
    assertThat(log.await(line -> line.contains("keeping the old ones")))
        .contains(own.certificate().toString());
  }

  private SSLSocket withoutCertificate() throws Exception {
    KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
    trusted.load(null, null);
    trusted.setCertificateEntry("ca", group.ca().certificate());
    TrustManagerFactory trust =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(trusted);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    HostPort to = HostPort.parse(listener.address());
    return (SSLSocket) context.getSocketFactory().createSocket(to.host(), to.port());
  }
}
