package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.Signer;
import io.backstay.fake.ManualEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.MemoryNetwork;
import io.backstay.fake.MemoryNetworkFabric;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.Frame;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.Message;
import io.backstay.wire.Network;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Rules K1 and K4: the addresses of servers, also while the catalog is unreachable, and errors of
 * unreachable servers.
 */
@Timeout(30)
class RemoteServerClientTest {
  private static final Instant NOON = Instant.parse("2026-11-21T12:00:00Z");
  private static final Peer WORKER = new Peer("g", "w0", Role.WORKER);
  private static final VolumeRecord RECORD =
      VolumeRecord.builder()
          .version(3)
          .volume("vol0")
          .kind(VolumeKind.PLAIN)
          .sizeBytes(4096)
          .device("/dev/vol0")
          .storage("s0")
          .archives(List.of("a0"))
          .primary("a0")
          .build();

  private static final Reply.ServerInfo INFO =
      new Reply.ServerInfo(
          "any",
          Role.ARCHIVE,
          "n0",
          "g",
          1,
          Instant.EPOCH,
          "test",
          Instant.EPOCH.plusSeconds(1),
          Optional.empty(),
          Optional.empty(),
          List.of(),
          CrashStatus.UNKNOWN,
          Optional.empty(),
          Optional.empty());

  private static final GroupHistory HISTORY = GroupHistory.initial(new Random(1));

  @TempDir private Path keys;
  private final ManualEnv time = new ManualEnv(NOON, 1);
  private final MemoryNetworkFabric wire = new MemoryNetworkFabric(Env.system());
  private final Directory copies = new MemoryDisk().directory("/copies");
  private final ArrayDeque<AutoCloseable> open = new ArrayDeque<>();
  private CertificateAuthority ca;
  private Signer signer;
  private StubServer catalog;
  private StubServer archive;
  private volatile Reply.CatalogRecords records;

  /** A server whose answers the test controls. */
  private final class StubServer implements RoleService {
    final AtomicInteger asked = new AtomicInteger();
    final AtomicInteger shortened = new AtomicInteger();
    final MemoryNetwork network;
    final CountDownLatch never = new CountDownLatch(1);

    StubServer(String name, Role role, String address) throws IOException {
      network = new MemoryNetwork(wire, new Peer("g", name, role));
      HelloHandshake hello = new HelloHandshake("g", name, "test", Env.system());
      Network.Listener listener = network.listen(address);
      ConnectionAcceptor connectionAcceptor =
          new ConnectionAcceptor(
              listener, hello, this, () -> INFO, new SimpleMeterRegistry(), Env.system());
      connectionAcceptor.start();
      open.push(connectionAcceptor);
    }

    @Override
    public void start() {}

    @Override
    public Reply handle(Peer peer, Command command) throws InterruptedException {
      asked.incrementAndGet();
      return switch (command) {
        case Command.ReadCatalog read
            when read.volumes().equals(Optional.of(records.hashOfVolumes())) -> {
          shortened.incrementAndGet();
          yield new Reply.CatalogWithoutVolumes(proven().withVolumes(List.of(), List.of()));
        }
        case Command.ReadCatalog read -> proven();

        case Command.ListVolumes hangs -> {
          never.await();
          yield new Reply.Done();
        }
        default -> new Reply.Done();
      };
    }

    @Override
    public void stop() {}

    void die() {
      network.killProcess(new Random(1));
    }
  }

  @BeforeEach
  void startTheGroup() throws Exception {
    ca = CertificateAuthority.create(keys, "g", Env.system());
    CertificateFiles files = ca.issueSigningKeyAndCert("c0", Role.CATALOG, keys);
    signer = Signer.load(files.key(), files.certificate());
    records = records(7, "a0:1", List.of(signer.sign(RECORD)));
    catalog = new StubServer("c0", Role.CATALOG, "c0:1");
    archive = new StubServer("a0", Role.ARCHIVE, "a0:1");
  }

  @AfterEach
  void close() throws Exception {
    while (!open.isEmpty()) open.pop().close();
  }

  @Test
  void aServerIsReachedByNameAndItsConnectionIsReused() throws Exception {
    RemoteServerClient servers = servers();
    AtomicInteger connects = new AtomicInteger();
    wire.beforeEachOperation((who, operation) -> {
      if (operation.equals("connect a0:1")) connects.incrementAndGet();
    });
    for (int i = 0; i < 5; i++) {
      assertThat(servers.call("a0", new Command.ListPoints("vol0"))).isEqualTo(new Reply.Done());
    }
    assertThat(connects).hasValue(1);
    assertThat(archive.asked).hasValue(5);
    assertThat(catalog.asked).hasValue(1);
  }

  @Test
  void theCatalogIsReachedByNameWhateverItReportsAboutItself() throws Exception {
    assertThat(servers().call("c0", new Command.DescribeServer())).isEqualTo(INFO);
  }

  @Test
  void theCatalogsRecordsAreVerifiedAndReturnedUnchanged() throws Exception {
    CatalogView view = servers().fetchCatalog();
    assertThat(view.version().revision()).isEqualTo(7);
    assertThat(view.confirmed()).isEqualTo(NOON);
    assertThat(view.volumes()).containsEntry("vol0", RECORD);
    assertThat(view.signed()).containsEntry("vol0", records.volumeRecords().getFirst());
  }

  /** Rule G9. Signatures are not checked here, because that would take seconds. */
  @Test
  void theCatalogOfAFullGroupArrivesAndIsCopied() throws Exception {
    SignedContent one = records.volumeRecords().getFirst();
    List<SignedContent> all =
        IntStream.range(0, CatalogView.VOLUMES_MAX)
            .mapToObj(i -> Bytes.of(Cbor.write(RECORD.withQuarantineName("vol" + i))))
            .map(content -> new SignedContent(content, one.signature(), one.certificate()))
            .toList();
    records = records(8, "a0:1", all).withVolumes(all, all);
    assertThat(Cbor.write(records).length).isGreaterThan(4 * FrameCodec.HEAD_BYTES_MAX);

    assertThat(servers(RemoteServerClientTest::unchecked).fetchCatalog().volumes())
        .hasSize(all.size());
    catalog.die();
    assertThat(servers(RemoteServerClientTest::unchecked).fetchCatalog().volumes())
        .hasSize(all.size());
  }

  private static VolumeRecord unchecked(SignedContent signed) {
    try {
      return Cbor.decodeVolumeRecord(signed);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  /** Rule U9. */
  @Test
  void aLongAnswerToAShortQuestionIsRejected() throws Exception {
    Network.Listener hostile =
        new MemoryNetwork(wire, new Peer("g", "a0", Role.ARCHIVE)).listen("a0:2");
    open.push(hostile);
    try (Channel asking = new MemoryNetwork(wire, WORKER).connect("a0:2");
        Channel answering = hostile.accept();
        RpcConnection line = new RpcConnection(asking, Env.system())) {
      FutureTask<Reply> asked =
          new FutureTask<>(() -> line.call(new Command.DescribeServer(), Duration.ofMinutes(1)));
      Thread.ofVirtual().start(asked);
      answering.receive().payload().close();
      answering.send(Frame.of(new Message.Fragment(Bytes.of(new byte[1]), false)));

      assertThatThrownBy(asked::get).hasMessageContaining("unexpected Fragment");
    }
  }

  @Test
  void unchangedVolumesAreNotSentAgainAndStayInTheCopy() throws Exception {
    RemoteServerClient servers = servers();
    servers.fetchCatalog();
    records = records(8, "a0:2", records.volumeRecords());

    assertThat(servers.fetchCatalog().findServer("a0").orElseThrow().address()).isEqualTo("a0:2");
    assertThat(catalog.shortened).hasValue(1);
    assertThat(CatalogDigest.of(CatalogCopy.load(copies).orElseThrow().records()))
        .isEqualTo(CatalogDigest.of(records));

    records = records(9, "a0:2", List.of());
    assertThat(servers.fetchCatalog().volumes()).isEmpty();
    records = records(10, "a0:2", List.of(signer.sign(RECORD)));
    assertThat(servers.fetchCatalog().volumes()).containsEntry("vol0", RECORD);
  }

  /** With hundreds of volumes, verifying the signatures would use most of a processor. */
  @Test
  void anUnchangedRecordIsVerifiedOnlyOnce() throws Exception {
    RemoteServerClient servers = servers();
    VolumeRecord first = servers.fetchCatalog().volumes().get("vol0");
    records = records(8, "a0:1", records.volumeRecords());
    assertThat(servers.fetchCatalog().volumes().get("vol0")).isSameAs(first);
  }

  @Test
  void theLastDurableCopyIsUsedWithoutTheCatalogAndItsAgeIsShownRuleK1() throws Exception {
    servers().fetchCatalog();
    catalog.die();
    time.advance(Duration.ofHours(2));

    RemoteServerClient later = servers();
    assertThat(later.call("a0", new Command.ListPoints("vol0"))).isEqualTo(new Reply.Done());
    CatalogView view = later.fetchCatalog();
    assertThat(view.confirmed()).isEqualTo(NOON);
    assertThat(view.volumes()).containsEntry("vol0", RECORD);
    assertThatThrownBy(() -> later.call("a5", new Command.DescribeServer()))
        .isInstanceOf(UnreachableException.class)
        .hasMessageContainingAll("c0:1", "cannot be reached", "does not contain a5");

    new StubServer("c0", Role.CATALOG, "c0:1");
    assertThat(later.fetchCatalog().confirmed()).isEqualTo(NOON.plus(Duration.ofHours(2)));
  }

  @Test
  void theCatalogIsReportedAsUnreachableIfThereIsNoCopy() throws Exception {
    catalog.die();
    RemoteServerClient servers = servers();
    assertThatThrownBy(servers::fetchCatalog)
        .isInstanceOf(UnreachableException.class)
        .hasMessageContainingAll("c0:1", "never reached", "refused");
    assertThatThrownBy(() -> servers.call("a0", new Command.DescribeServer()))
        .isInstanceOf(UnreachableException.class);
  }

  @Test
  void aDamagedCopyCountsAsMissing() throws Exception {
    servers().fetchCatalog();
    byte[] file = copies.read(CatalogCopy.FILE);
    for (int at : new int[] {0, 5, 9, 13, 20, file.length - 1}) {
      byte[] damaged = file.clone();
      damaged[at] ^= 4;
      copies.writeAtomically(CatalogCopy.FILE, damaged);
      catalog.die();
      assertThatThrownBy(() -> servers().fetchCatalog())
          .as("byte %d", at)
          .hasMessageContaining("never");
    }
    copies.writeAtomically(CatalogCopy.FILE, java.util.Arrays.copyOf(file, file.length - 1));
    assertThatThrownBy(() -> servers().fetchCatalog()).hasMessageContaining("never");
    copies.writeAtomically(CatalogCopy.FILE, file);
    assertThat(servers().fetchCatalog().version().revision()).isEqualTo(7);
  }

  @Test
  void recordsNotSignedByTheGroupAreRefused(@TempDir Path elsewhere) throws Exception {
    CertificateAuthority otherCa = CertificateAuthority.create(elsewhere, "g", Env.system());
    CertificateFiles files = otherCa.issueSigningKeyAndCert("c0", Role.CATALOG, elsewhere);
    SignedContent forged = Signer.load(files.key(), files.certificate()).sign(RECORD);
    RemoteServerClient servers = servers();
    servers.fetchCatalog();
    records = records(8, "a0:1", List.of(forged));

    assertThat(servers.fetchCatalog().version().revision()).isEqualTo(7);
  }

  @Test
  void aDeadServerIsReportedImmediatelyAndReachedAgainWhenItReturns() throws Exception {
    RemoteServerClient servers = servers();
    servers.call("a0", new Command.ListPoints("vol0"));
    archive.die();
    assertThatThrownBy(() -> servers.call("a0", new Command.ListPoints("vol0")))
        .isInstanceOf(UnreachableException.class)
        .hasMessageContainingAll("a0", "a0:1");

    new StubServer("a0", Role.ARCHIVE, "a0:1");
    assertThat(servers.call("a0", new Command.ListPoints("vol0"))).isEqualTo(new Reply.Done());
  }

  @Test
  void aServerThatDiesBeforeItsReplyIsNamedWithTheCommand() throws Exception {
    RemoteServerClient servers = servers();
    servers.call("a0", new Command.ListPoints("vol0"));
    Env.system()
        .startVirtualThread(
            "killer",
            () -> {
              while (archive.asked.get() < 2) Thread.yield();
              archive.die();
            });
    assertThatThrownBy(() -> servers.call("a0", new Command.ListVolumes()))
        .isInstanceOf(UnreachableException.class)
        .hasMessageContaining("a0 at a0:1 disconnected before replying to ListVolumes");
  }

  /**
   * Rule J3: the catalog may have been replaced by an older copy, started empty, or belong to a
   * rehearsal.
   */
  @Test
  void aCatalogThatDoesNotContinueTheCopyReplacesNothing() throws Exception {
    servers().fetchCatalog();
    byte[] copy = copies.read(CatalogCopy.FILE);
    GroupHistory rehearsal = HISTORY.fork(3, new Random(2));
    for (CatalogVersion other :
        List.of(
            new CatalogVersion(HISTORY, 6),
            new CatalogVersion(GroupHistory.initial(new Random(3)), 0),
            new CatalogVersion(rehearsal, 1L << 40))) {
      records = RecordFixtures.catalogRecords(other, "g", List.of(), List.of(), List.of());
      time.advance(Duration.ofHours(1));
      RemoteServerClient servers = servers();
      assertThat(servers.fetchCatalog().volumes()).containsEntry("vol0", RECORD);
      assertThat(servers.catalogCopyStatus().orElseThrow().other()).contains(other);
      assertThat(copies.read(CatalogCopy.FILE)).isEqualTo(copy);
    }
  }

  /** Rule J3: the catalog started from a copy that includes all state known here. */
  @Test
  void aNewHistoryThatContinuesTheCopyIsFollowed() throws Exception {
    RemoteServerClient servers = servers();
    servers.fetchCatalog();
    CatalogVersion next = new CatalogVersion(HISTORY.fork(7, new Random(2)), 8);
    records = RecordFixtures.catalogRecords(next, "g", List.of(), List.of(), List.of());
    assertThat(servers.fetchCatalog().version()).isEqualTo(next);
    assertThat(servers.catalogCopyStatus().orElseThrow().other()).isEmpty();
  }

  /** Rule J4. */
  @Test
  void anOperatorCanMakeTheServerFollowAnotherHistory() throws Exception {
    RemoteServerClient servers = servers();
    servers.fetchCatalog();
    CatalogVersion other = new CatalogVersion(GroupHistory.initial(new Random(3)), 5);
    records = RecordFixtures.catalogRecords(other, "g", List.of(), List.of(), List.of());
    servers.fetchCatalog();
    assertThatThrownBy(() -> servers.adoptGroupHistory(HISTORY.id(), view -> {}))
        .isInstanceOf(BackstayException.class);
    assertThatThrownBy(() ->
            servers.adoptGroupHistory(
                other.history().id(),
                view -> {
                  throw new IOException("not put aside");
                }))
        .hasMessageContaining("not put aside");
    assertThat(servers.fetchCatalog().version().history()).isEqualTo(HISTORY);
    servers.adoptGroupHistory(
        other.history().id(), view -> assertThat(view.version()).isEqualTo(other));
    assertThat(servers().fetchCatalog().version()).isEqualTo(other);
  }

  @Test
  void aServerThatMovedIsFoundAtItsNewAddress() throws Exception {
    RemoteServerClient servers = servers();
    servers.call("a0", new Command.ListPoints("vol0"));
    archive.die();
    new StubServer("a0", Role.ARCHIVE, "a0:2");
    records = records(8, "a0:2", records.volumeRecords());

    assertThat(servers.call("a0", new Command.ListPoints("vol0"))).isEqualTo(new Reply.Done());
  }

  @Test
  void aNameThatTheCatalogDoesNotKnowIsRefused() throws Exception {
    Reply reply = servers().call("a9", new Command.DescribeServer());
    assertThat(((Reply.Refused) reply).error().code()).isEqualTo(ErrorCode.UNKNOWN_SERVER);
    assertThat(((Reply.Refused) reply).error().found()).contains("a0");
  }

  @Test
  void anUnchangedCopyIsNotRewrittenForEveryRequest() throws Exception {
    RemoteServerClient servers = servers();
    servers.fetchCatalog();
    byte[] first = copies.read(CatalogCopy.FILE);
    time.advance(Duration.ofSeconds(30));
    servers.fetchCatalog();
    assertThat(copies.read(CatalogCopy.FILE)).isEqualTo(first);
    time.advance(Duration.ofSeconds(31));
    servers.fetchCatalog();
    assertThat(copies.read(CatalogCopy.FILE)).isNotEqualTo(first);
  }

  private Reply.CatalogRecords proven() {
    return records.withProof(signer.sign(Cbor.write(CatalogDigest.of(records))));
  }

  private RemoteServerClient servers() throws IOException {
    return servers(new GroupSignatureVerifier(ca.signatureVerifier(), "s0", "n0", time));
  }

  private RemoteServerClient servers(RecordVerifier check) throws IOException {
    GroupDialer dialer =
        new GroupDialer(
            new MemoryNetwork(wire, WORKER), new HelloHandshake("g", "w0", "test", time));
    RemoteServerClient servers = new RemoteServerClient("g", "c0:1", dialer, check, copies, time);
    open.push(servers);
    return servers;
  }

  private static Reply.CatalogRecords records(
      long revision, String archiveAddress, List<SignedContent> protections) {
    return RecordFixtures.catalogRecords(
        new CatalogVersion(HISTORY, revision),
        "g",
        List.of(new ServerRecord("a0", Role.ARCHIVE, "n0", archiveAddress, "")),
        protections,
        List.of());
  }
}
