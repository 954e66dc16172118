package io.backstay.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.device.FileDirectory;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.CatalogVersion;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Membership;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;

/**
 * Catalog nodes with real Ratis and real files. They call each other in memory, over links that a
 * test can cut.
 */
final class CatalogCluster implements AutoCloseable {

  private static final Duration AWAIT_MAX = Duration.ofSeconds(90);
  private static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  private static final RecordSigner SIGNER =
      new RecordSigner() {
        @Override
        public SignedContent sign(byte[] content) {
          return CatalogFixtures.UNSIGNED.sign(content);
        }

        @Override
        public CatalogNodeList verifyNodeListSignature(SignedContent signed) {
          try {
            return Cbor.decodeNodeList(signed);
          } catch (MalformedFrameException e) {
            throw new AssertionError(e);
          }
        }
      };

  private final Path root;
  private final Env env = Env.system();
  private final Map<String, CatalogNode> running = new ConcurrentSkipListMap<>();
  private final Map<String, Duration> clocks = new ConcurrentHashMap<>();

  /** Pairs of caller and receiver. */
  private final Set<List<String>> cuts = ConcurrentHashMap.newKeySet();

  /** By node name: the highest commit index that AppendEntries requests may report to it. */
  private final Map<String, Long> commitLimits = new ConcurrentHashMap<>();

  private volatile Predicate<AppendEntriesRequestProto> droppedAppends = _ -> false;

  /** Stands in for each node's copy of the catalog. */
  private volatile Membership copy = Membership.UNKNOWN;

  /** Starts the single node c0. */
  CatalogCluster(Path root) throws Exception {
    this.root = root;
    start("c0");
    assertSucceeds(new Command.WriteServer(record("c0"), 0));
  }

  /** Starts c0, c1 and c2, and waits until they all vote. */
  static CatalogCluster startThreeNodes(Path root) throws Exception {
    CatalogCluster catalogCluster = new CatalogCluster(root);
    catalogCluster.setMembers(3, "c0", "c1", "c2");
    return catalogCluster;
  }

  private static ServerRecord record(String name) {
    return new ServerRecord(name, Role.CATALOG, "h" + name, name + ":1", "");
  }

  Path directory(String name) {
    return root.resolve(name);
  }

  void start(String name) throws IOException {
    Directory directory = FileDirectory.openOrCreate(Files.createDirectories(directory(name)));
    Env own =
        new ForwardingEnv(env) {
          @Override
          public Instant now() {
            return delegate.now().plus(clocks.getOrDefault(name, Duration.ZERO));
          }
        };
    CatalogService service =
        new CatalogService("g", directory, SIGNER, own, new SimpleMeterRegistry());
    CatalogNode node =
        new CatalogNode(name, service, directory, SIGNER, new ClusterNodeContext(name), own);
    node.start();
    running.put(name, node);
  }

  void stop(String name) {
    running.remove(name).stop();
  }

  /** Starts a node with an empty directory, as its supervisor does. */
  void startEmpty(String name) throws IOException {
    FileDirectory.openOrCreate(root).delete(name);
    RaftFiles.createEmpty(FileDirectory.openOrCreate(Files.createDirectories(directory(name))));
    start(name);
  }

  /** Calls {@link #changeMembers}, then waits until all members have applied the same state. */
  void setMembers(int voters, String... names) throws Exception {
    changeMembers(voters, names);
    awaitSameState(names);
  }

  /** Starts any new nodes, and commits the new list. The leader then changes the configuration. */
  void requestMembers(int voters, String... names) throws Exception {
    Membership before = records().membership();
    for (String name : names)
      if (before.findServer(name).isEmpty()) {
        assertSucceeds(new Command.WriteServer(record(name), 0));
        startEmpty(name);
      }
    CatalogNodeList present =
        before.list().orElseGet(() -> CatalogNodeList.singleNode("g", node("c0")));
    CatalogNodeList next =
        present.nextVersionWithNodes(
            voters, "c0", Stream.of(names).map(CatalogCluster::node).toList());
    copy = new Membership(records().servers(), Optional.of(next), Optional.empty());
    assertSucceeds(new Command.ChangeCatalogNodes(SIGNER.sign(Cbor.write(next))));
  }

  void changeMembers(int voters, String... names) throws Exception {
    requestMembers(voters, names);
    awaitMembers(voters, names);
  }

  /** Waits until the named nodes form the Raft configuration. */
  void awaitMembers(int voters, String... names) throws InterruptedException {
    await(
        "the members " + List.of(names),
        () ->
            leading()
                .filter(leader ->
                    voters == 1
                        ? leader.id().isEmpty()
                        : !leader.isChanging()
                            && leader.voters().size() == voters
                            && Stream.concat(leader.voters().stream(), leader.standbys().stream())
                                .map(CatalogNodeInfo::nodeNameOfRaftId)
                                .sorted()
                                .toList()
                                .equals(List.of(names)))
                .isPresent());
  }

  static CatalogNodeList.Node node(String name) {
    return new CatalogNodeList.Node(name, false, "key of " + name, "");
  }

  void setClock(String name, Duration ahead) {
    clocks.put(name, ahead);
  }

  /** Drops the calls of one node to another, but not those in the other direction. */
  void cutLink(String from, String to) {
    cuts.add(List.of(from, to));
  }

  /** Keeps replicating the Raft log to the node, but hides all further commits from it. */
  void withholdCommits(String name) throws InterruptedException {
    commitLimits.put(name, info(leader()).commitIndex());
  }

  /** Drops the matching AppendEntries requests until {@link #reconnect} is called. */
  void dropAppends(Predicate<AppendEntriesRequestProto> matches) {
    droppedAppends = matches;
  }

  private Command injectAppendFaults(String receiver, Command command) throws IOException {
    if (!(command instanceof Command.RaftCall call)
        || call.kind() != Command.RaftCall.Kind.APPEND_ENTRIES) return command;
    var request = AppendEntriesRequestProto.parseFrom(call.request().toArray());
    if (droppedAppends.test(request)) throw new IOException("the request was dropped");
    long commit =
        Math.min(request.getLeaderCommit(), commitLimits.getOrDefault(receiver, Long.MAX_VALUE));
    return new Command.RaftCall(
        call.kind(), Bytes.of(request.toBuilder().setLeaderCommit(commit).build().toByteArray()));
  }

  void isolate(String name) {
    for (ServerRecord other : copy.servers()) {
      cutLink(name, other.name());
      cutLink(other.name(), name);
    }
  }

  void reconnect() {
    cuts.clear();
    droppedAppends = _ -> false;
  }

  Reply callNode(String name, Command command) {
    CatalogNode node = running.get(name);
    try {
      return node == null
          ? new Reply.NotLeader(Optional.empty(), List.of(), false)
          : node.handle(OPERATOR, command);
    } catch (BackstayException e) {
      return new Reply.Refused(e.error());
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  /** Asks each node in turn until one answers as the leader. */
  Reply callLeader(Command command) throws InterruptedException {
    AtomicReference<Reply> answer = new AtomicReference<>();
    await(
        "a leader",
        () ->
            running.keySet().stream()
                .anyMatch(name -> {
                  answer.set(callNode(name, command));
                  return !(answer.get() instanceof Reply.NotLeader);
                }));
    return answer.get();
  }

  void assertSucceeds(Command command) throws InterruptedException {
    assertThat(callLeader(command)).isNotInstanceOf(Reply.Refused.class);
  }

  Reply.CatalogRecords records() throws InterruptedException {
    return (Reply.CatalogRecords) callLeader(new Command.ReadCatalog());
  }

  CatalogNodeInfo info(String name) {
    return (CatalogNodeInfo) callNode(name, new Command.DescribeCatalogNode(true));
  }

  private Optional<CatalogNodeInfo> leading() {
    return running.keySet().stream()
        .map(this::info)
        .filter(info -> info.state() == CatalogNodeInfo.State.LEADER)
        .max(Comparator.comparingLong(CatalogNodeInfo::term));
  }

  String leader() throws InterruptedException {
    AtomicReference<String> name = new AtomicReference<>();
    await(
        "a leader",
        () -> {
          leading().ifPresent(info -> name.set(info.name()));
          return name.get() != null;
        });
    return name.get();
  }

  /** The running nodes other than this one. */
  List<String> nodesExcept(String name) {
    return running.keySet().stream().filter(other -> !other.equals(name)).toList();
  }

  /** Waits until these nodes have applied the leader's state, and have the same hash for it. */
  void awaitSameState(String... names) throws InterruptedException {
    CatalogVersion mark = records().version();
    await(
        "revision " + mark.revision(),
        () ->
            Stream.of(names)
                .allMatch(name ->
                    info(name).details().orElseThrow().appliedVersion().equals(Optional.of(mark))));
    assertThat(
            Stream.of(names).map(name -> info(name).details().orElseThrow().stateHash()).distinct())
        .hasSize(1);
  }

  void await(String what, BooleanSupplier condition) throws InterruptedException {
    long deadline = env.nanoTime() + AWAIT_MAX.toNanos();
    while (!condition.getAsBoolean()) {
      if (env.nanoTime() - deadline > 0)
        throw new AssertionError(
            "no sign of %s: %s"
                .formatted(what, running.keySet().stream().map(this::info).toList()));
      env.sleep(Duration.ofMillis(20));
    }
  }

  @Override
  public void close() {
    List.copyOf(running.keySet()).forEach(this::stop);
  }

  private final class ClusterNodeContext extends FakeNodeContext {
    private final String name;

    ClusterNodeContext(String name) {
      this.name = name;
    }

    @Override
    public Membership membership() {
      return copy;
    }

    @Override
    public Reply callServer(ServerRecord server, Command command, Duration limit)
        throws BackstayException, UnreachableException, InterruptedException {
      CatalogNode node = running.get(server.name());
      if (node == null || cuts.contains(List.of(name, server.name())))
        throw new UnreachableException(server.name() + " is cut off", null);
      // As on a real network, interrupting the caller must not interrupt the receiver. Ratis
      // interrupts the remaining vote requests once it has a majority, which would otherwise abort
      // the receiver's write of its new term.
      Peer caller = new Peer("g", name, Role.CATALOG);
      var answer =
          new FutureTask<>(() -> node.handle(caller, injectAppendFaults(server.name(), command)));
      env.startVirtualThread("answer " + name, answer);
      try {
        return answer.get();
      } catch (ExecutionException e) {
        if (e.getCause() instanceof BackstayException refused) throw refused;
        if (e.getCause() instanceof RuntimeException unchecked) throw unchecked;
        if (e.getCause() instanceof IOException) throw new UnreachableException(e.getMessage(), e);
        throw new AssertionError(e.getCause());
      }
    }
  }
}
