package io.backstay.catalog;

import io.backstay.catalog.CatalogCommandEvaluator.Decision;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state of a catalog with several nodes, replicated by Apache Ratis.
 *
 * <p><b>Rounds.</b> The leader works in rounds, one at a time. A round decides all waiting commands
 * on the committed state, appends their changes as one entry, and replies once that entry has been
 * applied. No command ever sees a change that is not committed.
 *
 * <p><b>Reads.</b> A round without changes appends nothing. Instead, it asks the other voters for
 * their terms. If a majority has no later term, no other leader can have committed anything, so the
 * state is current (Ongaro, "Consensus: Bridging Theory and Practice", section 6.4). The reads of
 * Ratis 3.3.0 are not used: they skip this check if an earlier read was confirmed at the same
 * index.
 *
 * <p><b>Failure.</b> If a round fails, its callers are told that this node does not lead. The entry
 * may still be committed, so a command must be safe to repeat, as it must be with one node.
 */
final class RaftCatalogStore implements CatalogStore {

  private static final Logger LOG = LoggerFactory.getLogger(RaftCatalogStore.class);

  /** A follower stands for election after a random silence of between one and two times this. */
  private static final Duration ELECTION = Duration.ofMillis(750);

  private static final Duration ROUND_MAX = Duration.ofSeconds(4);
  private static final Duration CHANGE_MEMBERS_MAX = Duration.ofSeconds(60);

  /** A round stops taking commands at this size, which leaves room for the largest one. */
  private static final int ROUND_BYTES_MAX = RaftFiles.ENTRY_BYTES_MAX / 3;

  /** Together with the size of a segment, this limits the log on disk and in memory. */
  private static final int ENTRIES_PER_SNAPSHOT = 1024;

  private final RaftFiles files;
  private final RaftFiles.Identity identity;
  private final CatalogStateMachine stateMachine;
  private final RaftServer server;
  private final RaftServer.Division division;
  private final PeerMonitor peers;
  private final Supplier<Reply> notLeader;
  private final Env env;
  private final ClientId client;
  private final AtomicLong calls = new AtomicLong();
  private final Queue<PendingCommand> waiting = new ConcurrentLinkedQueue<>();
  private final CloseableLock roundLock = new CloseableLock();
  private volatile boolean closed;

  private static final class PendingCommand {
    private final Function<CatalogState, Decision> decide;

    /** Guarded by {@code roundLock}. Empty after the round if that has failed. */
    private Optional<Reply> reply = Optional.empty();

    private boolean isTaken;

    PendingCommand(Function<CatalogState, Decision> decide) {
      this.decide = decide;
    }
  }

  /**
   * Starts Ratis. Only the founder starts as a member. Any other node takes its configuration from
   * its log, or waits for a leader to send one.
   *
   * @param notLeader supplies the reply for when this node cannot answer
   */
  RaftCatalogStore(
      RaftFiles files,
      RaftFiles.Identity identity,
      PeerMonitor peers,
      Supplier<Reply> notLeader,
      Env env)
      throws IOException {
    this.files = files;
    this.identity = identity;
    this.peers = peers;
    this.notLeader = notLeader;
    this.env = env;
    this.client = ClientId.valueOf(new UUID(env.random().nextLong(), env.random().nextLong()));
    Optional<byte[]> seed = files.readSeed();
    this.stateMachine = new CatalogStateMachine(seed);
    RaftGroupId group = RaftGroupId.valueOf(identity.raftGroupId());
    this.server =
        RaftServer.newBuilder()
            .setServerId(RaftPeerId.valueOf(identity.id()))
            .setGroup(
                RaftGroup.valueOf(
                    group,
                    seed.isPresent()
                        ? peers(List.of(identity.id()), RaftPeerRole.FOLLOWER)
                        : List.of()))
            .setProperties(properties(files.root()))
            .setParameters(RaftTransport.parameters(peers))
            .setStateMachine(stateMachine)
            .setOption(RaftStorage.StartupOption.RECOVER)
            .build();
    try {
      server.start();
      this.division = server.getDivision(group);
    } catch (IOException | RuntimeException e) {
      server.close();
      throw new IOException(
          "Raft did not start in %s: %s".formatted(files.root(), e.getMessage()), e);
    }
  }

  private static RaftProperties properties(Path root) {
    RaftProperties all = new RaftProperties();
    RaftConfigKeys.Rpc.setType(all, new RaftTransport());
    RaftServerConfigKeys.setStorageDir(all, List.of(root.toFile()));

    RaftServerConfigKeys.Rpc.setTimeoutMin(all, toRatis(ELECTION));
    RaftServerConfigKeys.Rpc.setTimeoutMax(all, toRatis(ELECTION.multipliedBy(2)));
    RaftServerConfigKeys.Rpc.setSleepTime(all, toRatis(Duration.ofMillis(100)));
    RaftServerConfigKeys.setSleepDeviationThreshold(all, toRatis(ELECTION));
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(all, toRatis(ELECTION));
    // By default, Ratis shuts down after its host was frozen for a minute.
    RaftServerConfigKeys.setCloseThreshold(all, toRatis(Duration.ofDays(365)));
    // One node becomes three in a single change.
    RaftServerConfigKeys.LeaderElection.setMemberMajorityAdd(all, true);
    RaftServerConfigKeys.setStagingTimeout(all, toRatis(Duration.ofSeconds(15)));

    SizeInBytes entry = SizeInBytes.valueOf(RaftFiles.ENTRY_BYTES_MAX);
    RaftServerConfigKeys.Log.Appender.setBufferByteLimit(all, entry);
    RaftServerConfigKeys.Log.Appender.setSnapshotChunkSizeMax(all, entry);
    RaftServerConfigKeys.Log.setWriteBufferSize(all, SizeInBytes.ONE_MB);
    RaftServerConfigKeys.Log.setSegmentSizeMax(all, SizeInBytes.valueOf("2MB"));
    RaftServerConfigKeys.Log.setPreallocatedSize(all, SizeInBytes.valueOf("256KB"));
    RaftServerConfigKeys.Log.setSegmentCacheNumMax(all, 2);
    RaftServerConfigKeys.Log.setSegmentCacheSizeMax(all, SizeInBytes.valueOf("8MB"));
    RaftServerConfigKeys.Log.setLogMetadataEnabled(all, false);
    // A node that is unreachable must not make the others keep their logs. It gets a snapshot
    // instead.
    RaftServerConfigKeys.Log.setPurgeUptoSnapshotIndex(all, true);
    RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(all, true);
    RaftServerConfigKeys.Snapshot.setAutoTriggerThreshold(all, ENTRIES_PER_SNAPSHOT);
    RaftServerConfigKeys.Snapshot.setRetentionFileNum(all, 1);
    return all;
  }

  private static TimeDuration toRatis(Duration duration) {
    return TimeDuration.valueOf(duration.toMillis(), TimeUnit.MILLISECONDS);
  }

  private static List<RaftPeer> peers(Collection<String> ids, RaftPeerRole role) {
    return ids.stream()
        .map(id -> RaftPeer.newBuilder().setId(id).setStartupRole(role).build())
        .toList();
  }

  @Override
  public Reply decideAndCommit(Function<CatalogState, Decision> decide)
      throws InterruptedException {
    if (!canServe()) return notLeader.get();
    PendingCommand pendingCommand = new PendingCommand(decide);
    waiting.add(pendingCommand);
    try (var _ = roundLock.acquireInterruptibly()) {
      while (!pendingCommand.isTaken) runRound();
      return pendingCommand.reply.orElseGet(notLeader);
    } finally {
      waiting.remove(pendingCommand);
    }
  }

  /** A leader that the operator has removed only hands over, because its signature is void. */
  private boolean canServe() {
    return isLeader()
        && !peers.isOwnClockWrong()
        && newestState()
            .filter(
                state -> state.nodes().isListed(CatalogNodeInfo.nodeNameOfRaftId(identity.id())))
            .isPresent();
  }

  private void runRound() throws InterruptedException {
    // A ready leader has applied every entry of earlier terms. Read the term first, so that the
    // confirmation fails if this node has lost and regained the lead since.
    long term = term();
    boolean leads = canServe();
    CatalogState committed = newestState().orElseThrow();
    CatalogState state = committed;
    Map<PendingCommand, Reply> replies = new LinkedHashMap<>();
    List<CatalogChange> changes = new ArrayList<>();
    for (int bytes = 0; bytes < ROUND_BYTES_MAX; ) {
      PendingCommand pendingCommand = waiting.poll();
      if (pendingCommand == null) break;
      pendingCommand.isTaken = true;
      if (!leads) continue;
      Decision decision = pendingCommand.decide.apply(state);
      state = decision.next();
      changes.addAll(decision.changes());
      bytes += Cbor.write(decision.changes()).length;
      replies.put(pendingCommand, decision.reply());
    }
    if (replies.isEmpty()) return;
    if (changes.isEmpty()
        ? isConfirmed(term)
        : commit(new RaftEntry(committed.revision(), changes)))
      replies.forEach((pendingCommand, reply) -> pendingCommand.reply = Optional.of(reply));
  }

  /** Appends an entry that changes nothing. */
  void commitNoOp() throws InterruptedException {
    try (var _ = roundLock.acquireInterruptibly()) {
      if (isLeader()) commit(new RaftEntry(newestState().orElseThrow().revision(), List.of()));
    }
  }

  /** Returns whether the entry was committed and applied. A skipped one is decided again. */
  private boolean commit(RaftEntry entry) throws InterruptedException {
    RaftClientRequest request =
        RaftClientRequest.newBuilder()
            .setClientId(client)
            .setServerId(server.getId())
            .setGroupId(group())
            .setCallId(calls.incrementAndGet())
            .setMessage(Message.valueOf(ByteString.copyFrom(Cbor.write(entry))))
            .setType(RaftClientRequest.writeRequestType())
            .build();
    try {
      // From now on, the seed would be an outdated state.
      if (files.hasSeed()) files.deleteSeed();
      Optional<RaftClientReply> reply = await(server.submitClientRequestAsync(request), ROUND_MAX);
      // Heartbeats keep a leader in office even if its own disk hangs.
      if (reply.isEmpty()) stepDown();
      return reply
          .filter(done ->
              done.isSuccess()
                  && done.getMessage()
                      .getContent()
                      .equals(CatalogStateMachine.APPLIED.getContent()))
          .isPresent();
    } catch (IOException e) {
      LOG.warn("could not commit a change: {}", e.getMessage());
      return false;
    }
  }

  /** Empty on timeout. */
  private <T> Optional<T> await(CompletableFuture<T> future, Duration limit)
      throws IOException, InterruptedException {
    WakeSignal done = env.newSignal();
    var _ = future.whenComplete((_, _) -> done.signal());
    if (!done.await(limit)) return Optional.empty();
    if (future.isCompletedExceptionally()) throw new IOException(future.exceptionNow());
    return Optional.of(future.resultNow());
  }

  /** Whether a majority is still in this term. During a change of members, both sets must be. */
  private boolean isConfirmed(long term) throws InterruptedException {
    RaftConfiguration configuration = division.getRaftConf();
    List<SortedSet<String>> sets =
        Stream.of(configuration.getCurrentPeers(), configuration.getPreviousPeers())
            .map(RaftCatalogStore::ids)
            .filter(set -> !set.isEmpty())
            .toList();
    Set<String> confirmed = ConcurrentHashMap.newKeySet();
    confirmed.add(identity.id());
    WakeSignal answered = env.newSignal();
    for (String id :
        sets.stream()
            .flatMap(Set::stream)
            .distinct()
            .filter(id -> !confirmed.contains(id))
            .toList())
      peers.queryInfoAsync(
          CatalogNodeInfo.nodeNameOfRaftId(id),
          info -> {
            if (info.id().equals(Optional.of(id)) && info.term() == term) confirmed.add(id);
            answered.signal();
          });
    long deadline = env.nanoTime() + ROUND_MAX.toNanos();
    while (isLeader() && term() == term && env.nanoTime() - deadline < 0) {
      if (sets.stream()
          .allMatch(set -> 2 * set.stream().filter(confirmed::contains).count() > set.size()))
        return true;
      answered.await(Duration.ofMillis(100));
    }
    return false;
  }

  /** Changes the configuration. New members catch up first. Returns when it is committed. */
  void changeMembers(RaftMembers next) throws IOException, InterruptedException {
    files.deleteSeed();
    var request =
        new SetConfigurationRequest(
            client,
            server.getId(),
            group(),
            calls.incrementAndGet(),
            peers(next.voters(), RaftPeerRole.FOLLOWER),
            peers(next.standbys(), RaftPeerRole.LISTENER));
    RaftClientReply reply =
        await(server.setConfigurationAsync(request), CHANGE_MEMBERS_MAX)
            .orElseThrow(() -> new IOException("timed out"));
    if (!reply.isSuccess()) throw reply.getException();
  }

  void stepDown() throws IOException {
    var _ =
        server.transferLeadershipAsync(
            new TransferLeadershipRequest(
                client,
                server.getId(),
                group(),
                calls.incrementAndGet(),
                null,
                ROUND_MAX.toMillis()));
  }

  Reply deliverRaftCall(String sender, Command.RaftCall call) throws BackstayException {
    try {
      if (call.kind() == Command.RaftCall.Kind.REQUEST_VOTE) enableVotingForFounder(sender);
      return RaftTransport.deliver(server, sender, call);
    } catch (IOException | CompletionException | IllegalStateException e) {
      // Ratis refuses calls in this way while it starts or stops. The caller tries again.
      throw ErrorCode.STARTING.exception(String.valueOf(e.getMessage()));
    }
  }

  /**
   * In Ratis 3.3, a new node votes only after a leader has sent it a heartbeat as a member. But
   * during the change from one voter to three, a restarted founder needs such a vote to lead again.
   * Its vote request therefore also counts as that heartbeat. The heartbeat changes neither the
   * term nor the log, and Ratis still decides the vote.
   */
  private void enableVotingForFounder(String candidate) throws IOException {
    if (!isStarting()) return;
    RaftConfiguration configuration = division.getRaftConf();
    SortedSet<String> oldVoters =
        ids(
            isJoint(configuration)
                ? configuration.getPreviousPeers()
                : configuration.getCurrentPeers());
    if (oldVoters.size() == 1
        && CatalogNodeInfo.nodeNameOfRaftId(oldVoters.first()).equals(candidate))
      RaftTransport.deliverHeartbeat(division, RaftPeerId.valueOf(oldVoters.first()));
  }

  private boolean isStarting() {
    return division.getInfo().getLifeCycleState() == LifeCycle.State.STARTING;
  }

  RaftFiles.Identity identity() {
    return identity;
  }

  private RaftGroupId group() {
    return division.getMemberId().getGroupId();
  }

  boolean isLeader() {
    return !closed && division.getInfo().isLeaderReady();
  }

  boolean isCandidate() {
    return division.getInfo().isCandidate();
  }

  /** Why Ratis has stopped: it cannot write, or the leader has told it that it is not a member. */
  Optional<String> failure() {
    if (stateMachine.failure().isPresent())
      return stateMachine
          .failure()
          .map(cause -> "its log cannot be written: " + cause.getMessage());
    return division.getInfo().isAlive() ? Optional.empty() : Optional.of("Raft has stopped");
  }

  /**
   * In Ratis 3.3, a node that joined as a standby never finishes starting. After a promotion, it
   * would neither vote nor stand for election. A restart fixes that, except during the joint phase
   * of a configuration change. The configuration need not be committed: if the leader is lost,
   * committing it may require this node's vote.
   */
  boolean needsRestart() {
    return isStarting()
        && newestState().isPresent()
        && !isJoint(division.getRaftConf())
        && (members().standbys().contains(identity.id())
            || members().voters().contains(identity.id()));
  }

  Optional<String> leader() {
    return Optional.ofNullable(division.getInfo().getLeaderId())
        .map(id -> CatalogNodeInfo.nodeNameOfRaftId(id.toString()));
  }

  long term() {
    return division.getInfo().getCurrentTerm();
  }

  /** The newest index that is durable here. */
  long lastIndex() {
    return Math.max(
        0,
        Math.max(division.getRaftLog().getFlushIndex(), division.getRaftLog().getSnapshotIndex()));
  }

  long lastTerm() {
    try {
      TermIndex last = division.getRaftLog().getLastEntryTermIndex();
      if (last != null) return last.getTerm();
    } catch (IllegalStateException e) {
      // Ratis can close its log at any time, for example when this node is removed from the group.
    }
    return stateMachine.getLastAppliedTermIndex().getTerm();
  }

  long commitIndex() {
    return Math.max(0, division.getRaftLog().getLastCommittedIndex());
  }

  RaftMembers members() {
    RaftConfiguration configuration = division.getRaftConf();
    return new RaftMembers(
        ids(configuration.getCurrentPeers()),
        ids(configuration.getCurrentPeers(RaftPeerRole.LISTENER)));
  }

  /** Whether the configuration is committed, and no change of it is in progress. */
  boolean isMembershipStable() {
    RaftConfiguration configuration = division.getRaftConf();
    return !isJoint(configuration) && configuration.getLogEntryIndex() <= commitIndex();
  }

  /** Whether Raft is in joint consensus, which needs majorities of the old and new voters. */
  private static boolean isJoint(RaftConfiguration configuration) {
    return !configuration.getPreviousPeers().isEmpty();
  }

  /** Whether this node is, or is about to stop being, in the configuration. */
  boolean hasMember(String node) {
    return division.getRaftConf().getAllPeers().stream()
        .anyMatch(peer -> CatalogNodeInfo.nodeNameOfRaftId(peer.getId().toString()).equals(node));
  }

  private static SortedSet<String> ids(Collection<RaftPeer> some) {
    return some.stream()
        .map(peer -> peer.getId().toString())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  @Override
  public Optional<CatalogState> newestState() {
    return stateMachine.state();
  }

  @Override
  public long logBytes() {
    File[] segments = division.getRaftStorage().getStorageDir().getCurrentDir().listFiles();
    return segments == null ? 0 : Stream.of(segments).mapToLong(File::length).sum();
  }

  /** Once this returns, no round is in progress, and {@link #newestState} no longer changes. */
  @Override
  public void close() {
    closed = true;
    try (var _ = roundLock.acquire()) {
      server.close();
    } catch (IOException e) {
      LOG.warn("Raft did not stop cleanly: {}", e.getMessage());
    }
  }
}
