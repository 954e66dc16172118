package io.backstay.cli.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.authority.Signer;
import io.backstay.catalog.CatalogKey;
import io.backstay.catalog.CatalogService;
import io.backstay.device.FileDirectory;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Hosts;
import io.backstay.host.group.Layout;
import io.backstay.host.group.OperatorFiles;
import io.backstay.host.group.Operators;
import io.backstay.host.group.RemovedSince;
import io.backstay.host.group.ServerDirectory;
import io.backstay.host.group.Setup;
import io.backstay.host.group.TemporalServer;
import io.backstay.host.join.CopiesElsewhere;
import io.backstay.host.join.Upkeep;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.OperatorList;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.net.Credentials;
import io.backstay.net.NettyNetwork;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.pki.FixedTime;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.server.HelloHandshake;
import io.backstay.server.OperatorKeys;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerProcess;
import io.backstay.server.SignsOfLife;
import io.backstay.twin.ShortenedInterval;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalAccess;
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
class OtherHostsIT {
  private final Time now = new Quick();
  private final Time then = new FixedTime(now.now().minus(Duration.ofDays(200)));

  @TempDir private Path directory;
  private Path there;
  private Layout layout;
  private GroupFile group;
  private ServerProcess catalog;
  private ServerProcess archive;
  private ServerRecord record;
  private GroupConnection operator;

  /** Shortens waits to a fifth. */
  private static final class Quick extends ShortenedInterval {
    Quick() {
      super(Duration.ofSeconds(10), Duration.ofSeconds(2)); // the pause between heartbeats
    }

    @Override
    public long nanos() {
      return 5 * time.nanos();
    }

    @Override
    public void sleep(Duration duration) throws InterruptedException {
      time.sleep(duration.dividedBy(5));
    }
  }

  /** An archive without volumes. */
  private record NoVolumes() implements RoleService {
    @Override
    public void start() {}

    @Override
    public Reply answer(Peer peer, Command command) {
      return new Reply.Volumes(List.of());
    }

    @Override
    public void stop() {}
  }

  @BeforeEach
  void aHostJoinedLongAgo() throws Exception {
    layout = new Layout(directory.resolve("first"));
    there = Files.createDirectories(directory.resolve("there"));
    try (Setup setup = new Setup(layout, then)) {
      group =
          setup.make(
              new GroupOptions(
                  Optional.empty(),
                  Optional.empty(),
                  Optional.empty(),
                  Map.of(),
                  Map.of(),
                  false,
                  Optional.of("localhost"),
                  Hosts.EVERYWHERE));
    }
    KitKey.withoutPassphrase(now.random()).write(layout.directory());
    startCatalog();
    startArchive();
    operator = new GroupConnection(layout, now);
    write(record.withKey(key(shown())));
    for (ServerRecord server : group.servers().reversed())
      write(server.withKey(key(read(layout.certificates().resolve(server.name() + ".crt")))));
  }

  private void startCatalog() throws Exception {
    ServerConfig config = ServerConfig.read(layout.config("c0"));
    FileDirectory files = FileDirectory.at(directory.resolve("catalog"));
    catalog = ServerProcess.open(config, "test", files, now);
    Path certificates = layout.certificates();
    Signer signer =
        Signer.load(certificates.resolve("c0-signing.key"), certificates.resolve("c0-signing.crt"));
    catalog.serve(
        new CatalogService(
            group.group(),
            files,
            new CatalogKey(signer, catalog.authority().authority()),
            now,
            catalog.metrics()));
  }

  private void startArchive() throws Exception {
    CertificateAuthority.open(layout.authority(), group.group(), then)
        .issue("a1", Role.ARCHIVE, there);
    archive = open(there);
    record = new ServerRecord("a1", Role.ARCHIVE, "h2", archive.serve(new NoVolumes()), "");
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
            group.catalog().address(),
            files.toString(),
            files.resolve("a1.crt").toString(),
            files.resolve("a1.key").toString(),
            layout.authority().resolve("ca.crt").toString(),
            List.of(),
            List.of(),
            Optional.empty(),
            null,
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    return ServerProcess.open(config, "test", FileDirectory.at(files), now);
  }

  @AfterEach
  void stop() {
    operator.close();
    archive.close();
    catalog.close();
  }

  private void write(ServerRecord server) throws Exception {
    operator.servers(group).tell("c0", new Command.WriteServer(server, 0));
  }

  private Reply call(Command command) throws Exception {
    return operator.servers(group).call("c0", command);
  }

  private static X509Certificate read(Path file) throws Exception {
    return Pem.certificate(Files.readAllBytes(file), file.toString());
  }

  private static String key(X509Certificate certificate) {
    return PeerUri.key(certificate);
  }

  /** The certificate that the archive presents to a new connection. */
  private X509Certificate shown() throws Exception {
    return operator.certificate(group, record);
  }

  /** Rule N5. */
  @Test
  void aCertificateIsRenewedAtHalfItsLifetimeAndTheNewestKitIsDelivered() throws Exception {
    assertThat(CertificateAuthority.daysLeft(shown(), now.now())).isBetween(160L, 170L);
    new Upkeep(layout, operator, now).run();
    assertThat(CertificateAuthority.daysLeft(shown(), now.now())).isBetween(363L, 366L);
    assertThat(
            RecoveryKit.decrypted(
                    Files.readAllBytes(there.resolve("recovery.kit")),
                    KitKey.read(layout.directory()).orElseThrow())
                .group())
        .isEqualTo(group.group());
  }

  /** Rule N4. */
  @Test
  void aRemovedHostIsRejectedAlthoughItsCertificateIsValid() throws Exception {
    archive.dialer().dial("c0", group.catalog().address()).close();
    operator.client(group).servers().removeHost("h2");
    assertThatThrownBy(() -> archive.dialer().dial("c0", group.catalog().address()))
        .isInstanceOf(UnreachableException.class)
        .hasMessageContaining("a1 does not belong to the group");
  }

  /** Rule U11: the first host is lost with its disks, and only an old kit is left. */
  @Test
  void anOldKitDoesNotRestoreWhatAnotherHostKnowsWasRemoved() throws Exception {
    operator.servers(group).catalog();
    RecoveryKit old = RecoveryKit.of(layout.directory(), now.now());
    operator.servers(group).tell("c0", new Command.RemoveServer("a0"));
    archive.servers().catalog();
    catalog.close();

    Layout anew = new Layout(directory.resolve("anew"));
    new CopiesElsewhere(now).fetch(old, Optional.of(directory.resolve("old.kit")), anew);
    assertThat(anew.directory().toFile().list()).containsExactly("operator");
    assertThat(RemovedSince.find(anew, old).servers()).containsExactly("a0");
  }

  /** Rule Q15: only a disk of a pool is left, and its kit is older than its copy of the catalog. */
  @Test
  void theCopyOfTheCatalogNextToAKitIsUsed() throws Exception {
    operator.servers(group).catalog();
    RecoveryKit old = RecoveryKit.of(layout.directory(), now.now());
    operator.servers(group).tell("c0", new Command.RemoveServer("a0"));
    operator.servers(group).catalog();
    Path disk = directory.resolve("disk");
    CatalogCopy.load(FileDirectory.at(layout.operator()))
        .orElseThrow()
        .store(FileDirectory.at(disk));
    catalog.close();
    archive.close();
    Layout anew = new Layout(directory.resolve("anew"));

    new CopiesElsewhere(now).fetch(old, Optional.of(disk.resolve("recovery.kit")), anew);

    assertThat(RemovedSince.find(anew, old).servers()).containsExactly("a0");
  }

  /** Rule N4. */
  @Test
  void onlyAnOperatorCanAddAnotherOperator() throws Exception {
    Operators operators = new Operators(layout);
    OperatorList before = operators.list(group.group());
    new OperatorKeys(FileDirectory.at(there)).write(OperatorKeys.linesOf(before));
    CertificateAuthority authority =
        CertificateAuthority.open(layout.authority(), group.group(), now);
    CertificateFiles files = authority.issueSigning("alice", Role.OPERATOR, directory);
    Signer alice = Signer.load(files.key(), files.certificate());
    OperatorList after = before.with("alice", List.of(key(alice.certificate())));
    assertThatThrownBy(() -> change(alice.sign(Cbor.write(after))))
        .as("whoever has the authority's key can make such a certificate")
        .hasMessageContaining("does not recognise the operator");

    Signed added = operators.write(after);
    change(added);
    Signed hers = alice.sign(new byte[] {1});
    assertThat(archive.authority().authority().verify(hers, Role.OPERATOR)).hasSize(1);
    change(operators.write(after.without("alice")));
    change(added); // an older list
    assertThatThrownBy(() -> archive.authority().authority().verify(hers, Role.OPERATOR))
        .isInstanceOf(RefusedException.class);
  }

  private void change(Signed list) throws Exception {
    operator.servers(group).tell("a1", new Command.ChangeOperators(list));
  }

  /**
   * Rule N11: an attacker who compromises a proxy can read the key of the Temporal server on the
   * same host.
   */
  @Test
  void serversDoNotAcceptTheWebUiCertificateAsAnOperator() throws Exception {
    TemporalAccess.Member member = TemporalServer.identity(layout);
    Credentials credentials =
        new Credentials(group.group(), member.certificate(), member.key(), member.authority());
    try (NettyNetwork network = new NettyNetwork(credentials, now)) {
      HelloHandshake hello = new HelloHandshake(group.group(), "temporal", "test", now);
      assertThatThrownBy(() -> hello.greet(network.connect(record.address())))
          .isInstanceOf(IOException.class);
    }
  }

  /** Rule N6: as after a virtual machine was cloned. */
  @Test
  void anOlderCopyOfAServerStopsAndTheOriginalKeepsRunning() throws Exception {
    archive.servers().catalog(); // now it knows the other host
    Path clone = Files.createDirectories(directory.resolve("clone"));
    try (Stream<Path> files = Files.list(there)) {
      for (Path file : files.filter(Files::isRegularFile).toList())
        Files.copy(file, clone.resolve(file.getFileName()));
    }
    long later = Long.parseLong(Files.readString(there.resolve(SignsOfLife.FILE))) + 10;
    Files.writeString(there.resolve(SignsOfLife.FILE), Long.toString(later));
    archive
        .servers()
        .call(
            "c0", SignsOfLife.sealed(later, "original", Files.readString(there.resolve("a1.key"))));
    try (ServerProcess copy = open(clone)) {
      assertThatThrownBy(() -> copy.serve(new NoVolumes()))
          .isInstanceOf(RefusedException.class)
          .hasMessage("another host is also running a1, with newer data");
    }
    shown();
    assertThat(((Reply.ServerFacts) call(new Command.Describe())).copies())
        .extracting(Reply.OlderCopy::server)
        .containsExactly("a1");
    assertThat(new ServerDirectory("a1", clone, directory.resolve("a1.json")).look())
        .hasValueSatisfying(why -> assertThat(why.next()).contains("rm " + clone));
  }

  /** Rule N4: a certificate from the authority is not enough to be an operator on another host. */
  @Test
  void anArchiveKnowsTheOperatorsThatExistedWhenItJoined() throws Exception {
    OperatorFiles files = OperatorFiles.of(layout);
    Signed signed = files.signing().load().sign(new byte[] {1});
    OperatorKeys known = new OperatorKeys(FileDirectory.at(there));
    known.write(List.of(key(read(files.certificate())), key(read(files.signing().certificate()))));
    shown();
    assertThat(archive.authority().authority().verify(signed, Role.OPERATOR)).hasSize(1);

    known.write(List.of("0".repeat(64)));
    assertThatThrownBy(this::shown).hasMessageContaining("operator does not belong to the group");
    assertThatThrownBy(() -> archive.authority().authority().verify(signed, Role.OPERATOR))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("does not recognise the operator");
  }
}
