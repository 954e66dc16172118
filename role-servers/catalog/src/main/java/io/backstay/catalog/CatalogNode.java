package io.backstay.catalog;

import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.server.CatalogCopy;
import io.backstay.server.CommandAuthoriser;
import io.backstay.server.RoleService;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One node of the catalog. {@link CatalogService} answers the commands; this class decides which
 * store it uses, and looks after the node's part in the Raft group.
 *
 * <pre>
 *   single ---- the list has three voters ----&gt; founder of a Raft group
 *   single &lt;--- the list has one voter, and Raft has no other member
 *
 *   empty ----- a leader answers -------------&gt; a new Raft id, which the leader adds
 *   empty &lt;---- damaged, removed, or superseded by a recovery, while a leader answers
 * </pre>
 *
 * <p>A node gives up its log only while a leader answers, because that leader has every committed
 * entry. It never takes part under its former id again, since it may have forgotten a vote or an
 * entry that others rely on.
 */
public final class CatalogNode implements RoleService {

  private static final Logger LOG = LoggerFactory.getLogger(CatalogNode.class);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
  private static final Duration WATCH_INTERVAL = Duration.ofSeconds(2);
  private static final Duration REOPEN_INTERVAL = Duration.ofSeconds(5);

  /** Callers keep waiting for a leader only this long after this node last had one. */
  private static final Duration ELECTION_MAX = Duration.ofSeconds(6);

  private final String name;
  private final CatalogService service;
  private final Directory directory;
  private final RaftFiles files;
  private final RecordSigner signer;
  private final NodeContext context;
  private final PeerMonitor peers;
  private final Env env;

  /** Held while the store is switched. */
  private final CloseableLock modeLock = new CloseableLock();

  private volatile MembershipState membershipState = new MembershipState.Empty();
  private volatile long ledNanos;
  private final List<PeriodicTask> tasks = new CopyOnWriteArrayList<>();
  private volatile boolean stopped;

  /** Used only under {@link #modeLock}. */
  private long noted;

  private Optional<String> loggedLeader = Optional.empty();
  private long loggedTerm;

  /** The commit index at the previous call of {@link #nudgeFollowers}. */
  private long nudgedAt;

  private sealed interface MembershipState {
    record Single() implements MembershipState {}

    record Member(RaftCatalogStore store) implements MembershipState {}

    record Empty() implements MembershipState {}

    record Damaged(String reason, long sinceNanos) implements MembershipState {}
  }

  /**
   * @param directory the same as the service's; must be on a file system
   */
  public CatalogNode(
      String name,
      CatalogService service,
      Directory directory,
      RecordSigner signer,
      NodeContext context,
      Env env) {
    this.name = name;
    this.service = service;
    this.directory = directory;
    this.files = new RaftFiles(directory);
    this.signer = signer;
    this.context = context;
    this.peers = new PeerMonitor(name, context, env);
    this.env = env;
  }

  @Override
  public void start() throws IOException {
    ledNanos = env.nanoTime();
    if (RaftFiles.existsIn(directory)) {
      FileCatalogStore.deleteFiles(directory); // They were left by an interrupted switch.
      open();
    } else {
      service.start();
      membershipState = new MembershipState.Single();
    }
    schedule("look after the node", POLL_INTERVAL, this::poll);
    schedule("choose the voters", POLL_INTERVAL, this::chooseMembers);
    schedule("help a follower to catch up", REOPEN_INTERVAL, this::nudgeFollowers);
    TemporalFailover temporal = new TemporalFailover(peers, env);
    schedule("watch Temporal", WATCH_INTERVAL, () -> checkTemporal(temporal));
  }

  private void schedule(String name, Duration interval, PeriodicTask.Body body) {
    tasks.add(new PeriodicTask(env, name, interval, body).start());
  }

  // ---- switching the store

  private void poll() throws IOException {
    try (var _ = modeLock.acquire()) {
      if (stopped) return;
      if (isCatalogReplica())
        peers.startPollRound(raft().map(RaftCatalogStore::commitIndex).orElse(0L));
      else ledNanos = env.nanoTime();
      switch (membershipState) {
        case MembershipState.Single _ -> {
          if (service.membership().filter(Membership::isCatalogReplicated).isPresent())
            bootstrapRaft();
        }
        case MembershipState.Member(RaftCatalogStore store) -> pollAsMember(store);
        case MembershipState.Empty _ -> {
          Optional<String> cluster = leader().flatMap(CatalogNodeInfo::cluster);
          if (cluster.isPresent() && isListed(name)) join(cluster.get());
        }
        case MembershipState.Damaged(String reason, long sinceNanos) -> {
          if (leader().isPresent()) quarantineLog(reason);
          else if (env.nanoTime() - sinceNanos > REOPEN_INTERVAL.toNanos()) open();
        }
      }
    }
  }

  private void pollAsMember(RaftCatalogStore store) throws IOException {
    Optional<String> leader = store.leader();
    if (leader.isPresent()) ledNanos = env.nanoTime();
    // A term without a leader, for example after a split vote, explains a slow failover.
    long term = store.term();
    if (!leader.equals(loggedLeader) || term != loggedTerm)
      LOG.info(
          "{} in term {}",
          leader.map(node -> node + " leads the catalog").orElse("the catalog has no leader"),
          term);
    loggedLeader = leader;
    loggedTerm = term;

    Optional<String> failure = store.failure();
    if (failure.isPresent()) {
      close(new MembershipState.Damaged(failure.get(), env.nanoTime()));
    } else if (isSuperseded(store)) {
      quarantineLog("the catalog continues without this node's log");
    } else if (store.needsRestart()) {
      close(new MembershipState.Empty());
      open();
    } else if (store.isLeader() && peers.isUnfitToLead()) {
      // Raft keeps any leader that has a majority, even one that cannot serve clients.
      store.stepDown();
    } else if (isAlone(store)) {
      becomeSingle(store);
    } else {
      long committed = Math.min(store.commitIndex(), store.lastIndex());
      if (committed <= noted) return;
      files.writeIdentity(
          new RaftFiles.Identity(store.identity().id(), store.identity().cluster(), committed));
      noted = committed;
    }
  }

  /** Another node that claims to lead. */
  private Optional<CatalogNodeInfo> leader() {
    return peers.reachablePeers().values().stream()
        .filter(info -> info.state() == CatalogNodeInfo.State.LEADER)
        .max(Comparator.comparingLong(CatalogNodeInfo::term));
  }

  /**
   * Whether an operator has since signed a list for a catalog that does not use this log: after a
   * recovery, or after a return to one node that this node missed.
   */
  private boolean isSuperseded(RaftCatalogStore store) {
    long own =
        store
            .newestState()
            .flatMap(state -> state.nodes().list())
            .map(CatalogNodeList::version)
            .orElse(0L);
    return peers.reachablePeers().values().stream()
        .filter(info ->
            info.state() == CatalogNodeInfo.State.LEADER
                && !info.cluster().equals(Optional.of(store.identity().cluster())))
        .anyMatch(info ->
            info.nodes()
                .flatMap(this::verifiedNodes)
                .filter(list -> list.version() > own && list.node(info.name()).isPresent())
                .isPresent());
  }

  private Optional<CatalogNodeList> verifiedNodes(SignedContent signed) {
    try {
      return Optional.of(signer.verifyNodeListSignature(signed));
    } catch (BackstayException e) {
      return Optional.empty();
    }
  }

  private boolean isListed(String node) {
    return context.membership().list().flatMap(list -> list.node(node)).isPresent();
  }

  /** A leader that has just removed itself also sees one voter, but that is another node. */
  private boolean isAlone(RaftCatalogStore store) {
    return store.isLeader()
        && store.isMembershipStable()
        && store.members().voters().equals(Set.of(store.identity().id()))
        && store.members().standbys().isEmpty()
        && !store.newestState().orElseThrow().membership().isCatalogReplicated();
  }

  /** The files are deleted only after the same state is durable as the seed. */
  private void bootstrapRaft() throws IOException {
    CatalogState state = ((FileCatalogStore) service.currentStore().orElseThrow()).closeAndExport();
    close(new MembershipState.Empty());
    String cluster = "%s-%d".formatted(state.history().id(), state.revision());
    try {
      files.bootstrap(
          new RaftFiles.Identity(CatalogNodeInfo.newRaftId(name, env.random()), cluster, 0), state);
      FileCatalogStore.deleteFiles(directory);
    } finally {
      reopen();
    }
    LOG.info("the catalog now uses Raft, starting at {}", state.catalogVersion());
  }

  /** The Raft log is deleted only after the same state is durable in the files. */
  private void becomeSingle(RaftCatalogStore store) throws IOException {
    close(new MembershipState.Empty());
    try {
      FileCatalogStore.deleteFiles(directory);
      service.openFileStore(() -> store.newestState().orElseThrow()).close();
      files.delete();
    } finally {
      reopen();
    }
    LOG.info("the catalog has one node again");
  }

  /** Uses whichever store the directory holds, whether or not a switch has succeeded. */
  private void reopen() throws IOException {
    if (RaftFiles.existsIn(directory)) {
      open();
      return;
    }
    membershipState = new MembershipState.Damaged("its files cannot be opened", env.nanoTime());
    service.start();
    membershipState = new MembershipState.Single();
  }

  private void open() throws IOException {
    if (!RaftFiles.existsIn(directory)) {
      reopen();
      return;
    }
    Optional<String> damage = files.read().inspection().damage();
    try {
      if (damage.isPresent()) throw new DamagedLogException(damage.get());
      Optional<RaftFiles.Identity> identity = files.identity();
      if (identity.isPresent())
        switchMode(new RaftCatalogStore(files, identity.get(), peers, this::notLeaderReply, env));
      else membershipState = new MembershipState.Empty();
    } catch (IOException | RuntimeException e) {
      if (!(membershipState instanceof MembershipState.Damaged))
        LOG.error(
            "{} cannot use its Raft log, and waits for a leader to fill it again: {}",
            name,
            e.getMessage());
      membershipState = new MembershipState.Damaged(String.valueOf(e.getMessage()), env.nanoTime());
    }
  }

  /** The id is announced only once it is durable, together with the files that Ratis creates. */
  private void join(String cluster) throws IOException {
    files.quarantine();
    var identity =
        new RaftFiles.Identity(CatalogNodeInfo.newRaftId(name, env.random()), cluster, 0);
    RaftCatalogStore store =
        new RaftCatalogStore(files, identity, peers, this::notLeaderReply, env);
    try {
      files.writeIdentity(identity);
    } catch (IOException e) {
      store.close();
      throw e;
    }
    switchMode(store);
    LOG.info("{} is waiting to be added as {}", name, identity.id());
  }

  private void quarantineLog(String reason) throws IOException {
    close(new MembershipState.Damaged(reason, env.nanoTime()));
    files.quarantine();
    membershipState = new MembershipState.Empty();
    LOG.warn("{} has put its Raft log aside: {}", name, reason);
  }

  private void switchMode(RaftCatalogStore store) {
    noted = store.identity().committed();
    service.switchStore(store);
    membershipState = new MembershipState.Member(store);
  }

  private void close(MembershipState next) {
    membershipState = next;
    service.stop();
  }

  private Optional<RaftCatalogStore> raft() {
    return membershipState instanceof MembershipState.Member(RaftCatalogStore store)
        ? Optional.of(store)
        : Optional.empty();
  }

  // ---- the leader's duties

  private void chooseMembers() throws IOException, InterruptedException {
    Optional<RaftCatalogStore> leading =
        raft().filter(RaftCatalogStore::isLeader).filter(RaftCatalogStore::isMembershipStable);
    if (leading.isEmpty()) return;
    RaftCatalogStore store = leading.get();
    Map<String, String> available = new TreeMap<>(Map.of(name, store.identity().id()));
    peers
        .reachablePeers()
        .forEach((node, info) -> {
          if (info.cluster().equals(Optional.of(store.identity().cluster())))
            info.id().ifPresent(id -> available.put(node, id));
        });
    RaftMembers present = store.members();
    RaftMembers next =
        present.nextConfiguration(
            store.newestState().orElseThrow().nodes().list().orElseThrow(),
            available,
            peers::timeSinceReply);
    if (next.equals(present)) return;
    store.changeMembers(next);
    LOG.info("the voters are now {}, and the standbys {}", next.voters(), next.standbys());
  }

  /**
   * Ratis resends entries that a follower has already acknowledged only together with a new one. In
   * an idle group, a node that was rolled back to a snapshot would therefore stay behind.
   */
  private void nudgeFollowers() throws InterruptedException {
    Optional<RaftCatalogStore> leading = raft().filter(RaftCatalogStore::isLeader);
    long before = nudgedAt;
    nudgedAt = leading.map(RaftCatalogStore::commitIndex).orElse(0L);
    if (leading.isEmpty() || before != nudgedAt) return;
    if (peers.reachablePeers().values().stream()
        .anyMatch(info ->
            info.id().isPresent()
                && leading.get().hasMember(info.name())
                && info.lastIndex() < before)) leading.get().commitNoOp();
  }

  private void checkTemporal(TemporalFailover temporal)
      throws IOException, BackstayException, InterruptedException {
    Optional<RaftCatalogStore> leading = raft().filter(RaftCatalogStore::isLeader);
    if (leading.isEmpty()) return;
    Set<String> candidates = new TreeSet<>(peers.reachablePeers().keySet());
    candidates.add(name);
    Optional<ActiveTemporalHost> next =
        temporal.pollForNewHost(
            leading.get().newestState().orElseThrow().membership(),
            leading.get().term(),
            candidates);
    if (next.isPresent()
        && service.decide(new Command.SetActiveTemporalHost(next.get())) instanceof Reply.Done)
      LOG.warn(
          "the host of {} is now the active one, in generation {}",
          next.get().node(),
          next.get().generation());
  }

  // ---- commands

  @Override
  public Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    if (command instanceof Command.ForCatalogNode) CommandAuthoriser.requireRole(peer, command);
    if (peer.role() == Role.CATALOG && !peer.name().equals(name))
      peers.recordContactFrom(peer.name());
    return switch (command) {
      case Command.DescribeCatalogNode(boolean details) -> info(details);
      case Command.RaftCall call -> deliverRaftCall(peer.name(), call);
      case Command.ForCatalogLeader _ -> {
        MembershipState before = membershipState;
        if (before instanceof MembershipState.Empty || before instanceof MembershipState.Damaged)
          yield notLeaderReply();
        try {
          yield service.handle(peer, command);
        } catch (IOException | BackstayException e) {
          if (membershipState.equals(before)) throw e;
          yield notLeaderReply(); // The store was switched meanwhile, so the caller should try
          // again.
        }
      }
      default -> service.handle(peer, command);
    };
  }

  private Reply deliverRaftCall(String sender, Command.RaftCall call) throws BackstayException {
    RaftCatalogStore store =
        raft().orElseThrow(() -> ErrorCode.STARTING.exception(name + " has no Raft log"));
    if (isListed(sender) || store.hasMember(sender)) return store.deliverRaftCall(sender, call);
    throw ErrorCode.NOT_AUTHORISED.exception(sender + " is not a node of the catalog");
  }

  private Reply notLeaderReply() {
    Membership group = context.membership();
    Optional<String> leader =
        raft().flatMap(RaftCatalogStore::leader).or(() -> leader().map(CatalogNodeInfo::name));
    boolean isElecting = env.nanoTime() - ledNanos < ELECTION_MAX.toNanos();
    return new Reply.NotLeader(
        leader.flatMap(group::findServer).map(ServerRecord::address),
        group.catalogNodes().stream().map(ServerRecord::address).toList(),
        isElecting);
  }

  private CatalogNodeInfo info(boolean details) {
    MembershipState now = membershipState;
    Optional<RaftCatalogStore> store =
        now instanceof MembershipState.Member(RaftCatalogStore own)
            ? Optional.of(own)
            : Optional.empty();
    Optional<CatalogState> state = service.newestState();
    long revision =
        now instanceof MembershipState.Single ? state.map(CatalogState::revision).orElse(0L) : 0;
    RaftMembers members = store.map(RaftCatalogStore::members).orElse(RaftMembers.NONE);
    return new CatalogNodeInfo(
        name,
        state(now),
        store.map(catalogStore -> catalogStore.identity().id()),
        store.map(catalogStore -> catalogStore.identity().cluster()),
        store.map(RaftCatalogStore::term).orElse(0L),
        store.map(RaftCatalogStore::lastIndex).orElse(revision),
        store.map(RaftCatalogStore::commitIndex).orElse(revision),
        now instanceof MembershipState.Single
            ? Optional.of(name)
            : store.flatMap(RaftCatalogStore::leader),
        List.copyOf(members.voters()),
        List.copyOf(members.standbys()),
        store.filter(catalogStore -> !catalogStore.isMembershipStable()).isPresent(),
        peers.peerStates(),
        state.flatMap(catalogState -> catalogState.nodes().signed()),
        env.now(),
        now instanceof MembershipState.Damaged damaged
            ? Optional.of(damaged.reason())
            : Optional.empty(),
        details ? Optional.of(details(state)) : Optional.empty());
  }

  private static CatalogNodeInfo.State state(MembershipState membershipState) {
    return switch (membershipState) {
      case MembershipState.Single _ -> CatalogNodeInfo.State.LEADER;
      case MembershipState.Empty _ -> CatalogNodeInfo.State.EMPTY;
      case MembershipState.Damaged _ -> CatalogNodeInfo.State.DAMAGED;
      case MembershipState.Member(RaftCatalogStore store) when store.isLeader() ->
          CatalogNodeInfo.State.LEADER;
      case MembershipState.Member(RaftCatalogStore store) when store.newestState().isEmpty() ->
          CatalogNodeInfo.State.EMPTY;
      case MembershipState.Member(RaftCatalogStore store) ->
          store.isCandidate() ? CatalogNodeInfo.State.CANDIDATE : CatalogNodeInfo.State.FOLLOWER;
    };
  }

  private CatalogNodeInfo.Details details(Optional<CatalogState> state) {
    return new CatalogNodeInfo.Details(
        raft().map(RaftCatalogStore::lastTerm).orElse(0L),
        state.map(CatalogState::catalogVersion),
        state.map(catalogState -> Cbor.hashIgnoringMapOrder(catalogState.snapshot())).orElse(""),
        state.filter(service::isRolledBack).isPresent(),
        context.hasNotifySettings(),
        context.operatorCount(),
        context.temporalCertificate());
  }

  /**
   * Without a leader, the node cannot tell whether its last entries are committed, so they count.
   */
  @Override
  public Optional<CatalogCopy> ownCatalogCopy() {
    boolean isLed = !isCatalogReplica() || raft().flatMap(RaftCatalogStore::leader).isPresent();
    return (isLed ? service.newestState() : files.read().state()).map(service::signedCopy);
  }

  @Override
  public boolean isCatalogReplica() {
    return !(membershipState instanceof MembershipState.Single);
  }

  @Override
  public Optional<CatalogVersion> catalogVersion() {
    return service.catalogVersion();
  }

  @Override
  public Optional<Membership> membership() {
    return service.membership();
  }

  /** A node without a log has nothing to quarantine. */
  @Override
  public void beforeHistorySwitch(CatalogView view) throws BackstayException {
    if (membershipState instanceof MembershipState.Empty) return;
    throw ErrorCode.UNSUPPORTED
        .exception("a catalog node cannot leave its history while it has a log")
        .attempted("follow " + view.version())
        .next("backstay catalog status");
  }

  @Override
  public void registerMetrics(MeterRegistry registry) {
    registerGauge(
        registry,
        "leader",
        "1 if this node leads the catalog",
        () -> state(membershipState) == CatalogNodeInfo.State.LEADER ? 1 : 0);
    registerGauge(
        registry,
        "has.leader",
        "1 if this node knows a leader",
        () -> info(false).leader().isPresent() ? 1 : 0);
    registerGauge(registry, "term", "the Raft term; 0 for a single node", () -> info(false).term());
    registerGauge(
        registry,
        "commit.index",
        "the newest entry that this node knows to be committed",
        () -> info(false).commitIndex());
    registerGauge(
        registry,
        "nodes",
        "nodes of the catalog",
        () -> context.membership().catalogNodes().size());
    registerGauge(
        registry,
        "nodes.reachable",
        "nodes that answer this one, including itself",
        () -> peers.reachablePeers().size() + 1);
    registerGauge(
        registry,
        "generation",
        "increases each time Temporal moves",
        () -> context.membership().activeHostGeneration());
  }

  private static void registerGauge(
      MeterRegistry registry, String metric, String description, Supplier<Number> value) {
    Gauge.builder("backstay.catalog." + metric, value).description(description).register(registry);
  }

  @Override
  public void stop() {
    stopped = true;
    tasks.forEach(PeriodicTask::stop);
    try (var _ = modeLock.acquire()) {
      service.stop();
    }
  }
}
