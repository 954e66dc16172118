package io.backstay.cli.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.authority.Signer;
import io.backstay.catalog.CatalogService;
import io.backstay.catalog.CatalogSigner;
import io.backstay.device.FileDirectory;
import io.backstay.fake.ShortIntervalEnv;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.host.group.LostDirectoryCheck;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.host.group.OperatorStore;
import io.backstay.host.group.RemovalsSinceKit;
import io.backstay.host.group.TemporalServerSetup;
import io.backstay.host.join.CatalogCopyFetcher;
import io.backstay.host.join.CredentialDistributor;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BackstayException;
import io.backstay.model.OperatorList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.net.NettyNetwork;
import io.backstay.net.TlsCredentials;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.pki.FixedClockEnv;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.server.CloneHeartbeatSender;
import io.backstay.server.HelloHandshake;
import io.backstay.server.OperatorKeyStore;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerProcess;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalClientConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A real catalog, and a server on another host that joined 200 days ago. */
@Timeout(60)
class JoinedHostIT {
  private final Env now = new ShortWaitEnv();
  private final Env then = new FixedClockEnv(now.now().minus(Duration.ofDays(200)));

  @TempDir private Path directory;
  private Path there;
  private GroupLayout layout;
  private GroupConfigFile group;
  private ServerProcess catalog;
  private ServerProcess archive;
  private ServerRecord record;
  private GroupConnection operator;

  /** Shortens waits to a fifth. */
  private static final class ShortWaitEnv extends ShortIntervalEnv {
    ShortWaitEnv() {
      super(Duration.ofSeconds(10), Duration.ofSeconds(2)); // the pause between heartbeats
    }

    @Override
    public long nanoTime() {
      return 5 * delegate.nanoTime();
    }

    @Override
    public void sleep(Duration duration) throws InterruptedException {
      delegate.sleep(duration.dividedBy(5));
    }
  }

  /** An archive without volumes. */
  private record EmptyArchive() implements RoleService {
    @Override
    public void start() {}

    @Override
    public Reply handle(Peer peer, Command command) {
      return new Reply.Volumes(List.of());
    }

    @Override
    public void stop() {}
  }

  @BeforeEach
  void aHostJoinedLongAgo() throws Exception {
    layout = new GroupLayout(directory.resolve("first"));
    there = Files.createDirectories(directory.resolve("there"));
    try (GroupSetup setup = new GroupSetup(layout, then)) {
      group =
          setup.createOrUpdateFiles(
              new GroupStartOptions(
                  Optional.empty(),
                  Optional.empty(),
                  Optional.empty(),
                  Map.of(),
                  Map.of(),
                  false,
                  Optional.of("localhost"),
                  HostNetworkConfig.WILDCARD_ADDRESS));
    }
    KitKey.generateRandom(now.random()).write(layout.directory());
    startCatalog();
    startArchive();
    operator = new GroupConnection(layout, now);
    write(record.withKey(key(shown())));
    for (ServerRecord server : group.servers().reversed())
      write(
          server.withKey(
              key(read(layout.certificatesDirectory().resolve(server.name() + ".crt")))));
  }

  private void startCatalog() throws Exception {
    ServerConfig config = ServerConfig.read(layout.serverConfigFile("c0"));
    FileDirectory files = FileDirectory.openOrCreate(directory.resolve("catalog"));
    catalog = ServerProcess.open(config, "test", files, now);
    Path certificates = layout.certificatesDirectory();
    Signer signer =
        Signer.load(certificates.resolve("c0-signing.key"), certificates.resolve("c0-signing.crt"));
    catalog.serve(
        new CatalogService(
            group.group(),
            files,
            new CatalogSigner(signer, catalog.verifier().signatureVerifier()),
            now,
            catalog.metrics()));
  }

  private void startArchive() throws Exception {
    CertificateAuthority.open(layout.caDirectory(), group.group(), then)
        .issue("a1", Role.ARCHIVE, there);
    archive = open(there);
    record = new ServerRecord("a1", Role.ARCHIVE, "h2", archive.serve(new EmptyArchive()), "");
  }

  /** Starts the archive whose files are in this directory. */
  private ServerProcess open(Path files) throws Exception {
    ServerConfig config =
        new ServerConfig(
            group.group(),
            "a1",
            Role.ARCHIVE,
            "h2",
            "127.0.0.1:0",
            Optional.empty(),
            group.firstHostCatalogNode().address(),
            files.toString(),
            files.resolve("a1.crt").toString(),
            files.resolve("a1.key").toString(),
            layout.caDirectory().resolve("ca.crt").toString(),
            List.of(),
            List.of(),
            Optional.empty(),
            null,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    return ServerProcess.open(config, "test", FileDirectory.openOrCreate(files), now);
  }

  @AfterEach
  void stop() {
    operator.close();
    archive.close();
    catalog.close();
  }

  private void write(ServerRecord server) throws Exception {
    operator.serverRpc(group).callExpectingSuccess("c0", new Command.WriteServer(server, 0));
  }

  private Reply call(Command command) throws Exception {
    return operator.serverRpc(group).call("c0", command);
  }

  private static X509Certificate read(Path file) throws Exception {
    return Pem.parseCertificate(Files.readAllBytes(file), file.toString());
  }

  private static String key(X509Certificate certificate) {
    return PeerUri.keyHash(certificate);
  }

  /** The certificate that the archive presents to a new connection. */
  private X509Certificate shown() throws Exception {
    return operator.fetchCertificate(group, record);
  }

  /** Rule N5. */
  @Test
  void aCertificateIsRenewedAtHalfItsLifetimeAndTheNewestKitIsDelivered() throws Exception {
    assertThat(CertificateAuthority.daysUntilExpiry(shown(), now.now())).isBetween(160L, 170L);
    new CredentialDistributor(layout, operator, now).run();
    assertThat(CertificateAuthority.daysUntilExpiry(shown(), now.now())).isBetween(363L, 366L);
    assertThat(
            RecoveryKit.decrypt(
                    Files.readAllBytes(there.resolve("recovery.kit")),
                    KitKey.read(layout.directory()).orElseThrow())
                .groupId())
        .isEqualTo(group.group());
  }

  /** Rule N4. */
  @Test
  void aRemovedHostIsRejectedAlthoughItsCertificateIsValid() throws Exception {
    archive.dialer().dial("c0", group.firstHostCatalogNode().address()).close();
    operator.client(group).servers().removeHost("h2");
    assertThatThrownBy(() -> archive.dialer().dial("c0", group.firstHostCatalogNode().address()))
        .isInstanceOf(UnreachableException.class)
        .hasMessageContaining("a1 does not belong to the group");
  }

  /** Rule U11: the first host is lost with its disks, and only an old kit is left. */
  @Test
  void anOldKitDoesNotRestoreWhatAnotherHostKnowsWasRemoved() throws Exception {
    operator.serverRpc(group).fetchCatalog();
    RecoveryKit old = RecoveryKit.fromGroupDirectory(layout.directory(), now.now());
    operator.serverRpc(group).callExpectingSuccess("c0", new Command.RemoveServer("a0"));
    archive.serverClient().fetchCatalog();
    catalog.close();

    GroupLayout anew = new GroupLayout(directory.resolve("anew"));
    new CatalogCopyFetcher(now).fetch(old, Optional.of(directory.resolve("old.kit")), anew);
    assertThat(anew.directory().toFile().list()).containsExactly("operator");
    assertThat(RemovalsSinceKit.find(anew, old).servers()).containsExactly("a0");
  }

  /** Rule Q15: only a disk of a pool is left, and its kit is older than its copy of the catalog. */
  @Test
  void theCopyOfTheCatalogNextToAKitIsUsed() throws Exception {
    operator.serverRpc(group).fetchCatalog();
    RecoveryKit old = RecoveryKit.fromGroupDirectory(layout.directory(), now.now());
    operator.serverRpc(group).callExpectingSuccess("c0", new Command.RemoveServer("a0"));
    operator.serverRpc(group).fetchCatalog();
    Path disk = directory.resolve("disk");
    CatalogCopy.load(FileDirectory.openOrCreate(layout.operatorDirectory()))
        .orElseThrow()
        .store(FileDirectory.openOrCreate(disk));
    catalog.close();
    archive.close();
    GroupLayout anew = new GroupLayout(directory.resolve("anew"));

    new CatalogCopyFetcher(now).fetch(old, Optional.of(disk.resolve("recovery.kit")), anew);

    assertThat(RemovalsSinceKit.find(anew, old).servers()).containsExactly("a0");
  }

  /** Rule N4. */
  @Test
  void onlyAnOperatorCanAddAnotherOperator() throws Exception {
    OperatorStore operators = new OperatorStore(layout);
    OperatorList before = operators.list(group.group());
    new OperatorKeyStore(FileDirectory.openOrCreate(there))
        .write(OperatorKeyStore.toKeyFileLines(before));
    CertificateAuthority authority =
        CertificateAuthority.open(layout.caDirectory(), group.group(), now);
    CertificateFiles files = authority.issueSigningKeyAndCert("alice", Role.OPERATOR, directory);
    Signer alice = Signer.load(files.key(), files.certificate());
    OperatorList after = before.withOperator("alice", List.of(key(alice.certificate())));
    assertThatThrownBy(() -> change(alice.sign(Cbor.write(after))))
        .as("whoever has the authority's key can make such a certificate")
        .hasMessageContaining("does not recognise the operator");

    SignedContent added = operators.signAndWrite(after);
    change(added);
    SignedContent hers = alice.sign(new byte[] {1});
    assertThat(archive.verifier().signatureVerifier().verify(hers, Role.OPERATOR)).hasSize(1);
    change(operators.signAndWrite(after.withoutOperator("alice")));
    change(added); // an older list
    assertThatThrownBy(() -> archive.verifier().signatureVerifier().verify(hers, Role.OPERATOR))
        .isInstanceOf(BackstayException.class);
  }

  private void change(SignedContent list) throws Exception {
    operator.serverRpc(group).callExpectingSuccess("a1", new Command.ChangeOperators(list));
  }

  /**
   * Rule N11: an attacker who compromises a proxy can read the key of the Temporal server on the
   * same host.
   */
  @Test
  void serversDoNotAcceptTheWebUiCertificateAsAnOperator() throws Exception {
    TemporalClientConfig.TlsIdentity tlsIdentity = TemporalServerSetup.tlsIdentity(layout);
    TlsCredentials credentials =
        new TlsCredentials(
            group.group(), tlsIdentity.certificate(), tlsIdentity.key(), tlsIdentity.authority());
    try (NettyNetwork network = new NettyNetwork(credentials, now)) {
      HelloHandshake hello = new HelloHandshake(group.group(), "temporal", "test", now);
      assertThatThrownBy(() -> hello.initiate(network.connect(record.address())))
          .isInstanceOf(IOException.class);
    }
  }

  /** Rule N6: as after a virtual machine was cloned. */
  @Test
  void anOlderCopyOfAServerStopsAndTheOriginalKeepsRunning() throws Exception {
    archive.serverClient().fetchCatalog(); // now it knows the other host
    Path clone = Files.createDirectories(directory.resolve("clone"));
    try (Stream<Path> files = Files.list(there)) {
      for (Path file : files.filter(Files::isRegularFile).toList())
        Files.copy(file, clone.resolve(file.getFileName()));
    }
    long later = Long.parseLong(Files.readString(there.resolve(CloneHeartbeatSender.FILE))) + 10;
    Files.writeString(there.resolve(CloneHeartbeatSender.FILE), Long.toString(later));
    archive
        .serverClient()
        .call(
            "c0",
            CloneHeartbeatSender.createSealed(
                later, "original", Files.readString(there.resolve("a1.key"))));
    try (ServerProcess copy = open(clone)) {
      assertThatThrownBy(() -> copy.serve(new EmptyArchive()))
          .isInstanceOf(BackstayException.class)
          .hasMessage("another host is also running a1, with newer data");
    }
    shown();
    assertThat(((Reply.ServerInfo) call(new Command.DescribeServer())).staleClones())
        .extracting(Reply.DuplicateServerInfo::server)
        .containsExactly("a1");
    assertThat(new LostDirectoryCheck("a1", clone, directory.resolve("a1.json")).findStartupError())
        .hasValueSatisfying(reason -> assertThat(reason.next()).contains("rm " + clone));
  }

  /** Rule N4: a certificate from the authority is not enough to be an operator on another host. */
  @Test
  void anArchiveKnowsTheOperatorsThatExistedWhenItJoined() throws Exception {
    OperatorCredentials files = OperatorCredentials.ofFirstHostOperator(layout);
    SignedContent signed = files.signing().load().sign(new byte[] {1});
    OperatorKeyStore known = new OperatorKeyStore(FileDirectory.openOrCreate(there));
    known.write(List.of(key(read(files.certificate())), key(read(files.signing().certificate()))));
    shown();
    assertThat(archive.verifier().signatureVerifier().verify(signed, Role.OPERATOR)).hasSize(1);

    known.write(List.of("0".repeat(64)));
    assertThatThrownBy(this::shown).hasMessageContaining("operator does not belong to the group");
    assertThatThrownBy(() -> archive.verifier().signatureVerifier().verify(signed, Role.OPERATOR))
        .isInstanceOf(BackstayException.class)
        .hasMessageContaining("does not recognise the operator");
  }
}
