package io.backstay.catalog;

import io.backstay.model.ActiveHost;
import io.backstay.model.CatalogMark;
import io.backstay.model.NodeList;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.server.CommandRights;
import io.backstay.server.RoleService;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.NodeFacts;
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
 * store it uses, and looks after the node's part in the Raft group (rules C5 to C13).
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
 * entry that others rely on (rule C11).
 */
public final class CatalogNode implements RoleService {

  private static final Logger LOG = LoggerFactory.getLogger(CatalogNode.class);
  private static final Duration LOOK_EVERY = Duration.ofMillis(500);
  private static final Duration WATCH_EVERY = Duration.ofSeconds(2);
  private static final Duration REOPEN_EVERY = Duration.ofSeconds(5);

  /** Callers keep waiting for a leader only this long after this node last had one. */
  private static final Duration ELECTION_MAX = Duration.ofSeconds(6);

  private final String name;
  private final CatalogService service;
  private final Directory directory;
  private final RaftFiles files;
  private final RecordSigner signer;
  private final NodeSite site;
  private final NodeWatch peers;
  private final Time time;

  /** Held while the store is switched. */
  private final Guard switching = new Guard();

  private volatile Mode mode = new Mode.Empty();
  private volatile long ledNanos;
  private final List<PeriodicTask> tasks = new CopyOnWriteArrayList<>();
  private volatile boolean stopped;

  /** Used only under {@link #switching}. */
  private long noted;

  private Optional<String> loggedLeader = Optional.empty();

  /** The commit index at the previous call of {@link #nudge}. */
  private long nudgedAt;

  private sealed interface Mode {
    record Single() implements Mode {}

    record Member(RaftStore store) implements Mode {}

    record Empty() implements Mode {}

    record Damaged(String reason, long sinceNanos) implements Mode {}
  }

  /**
   * @param directory the same as the service's; must be on a file system
   */
  public CatalogNode(
      String name,
      CatalogService service,
      Directory directory,
      RecordSigner signer,
      NodeSite site,
      Time time) {
    this.name = name;
    this.service = service;
    this.directory = directory;
    this.files = new RaftFiles(directory);
    this.signer = signer;
    this.site = site;
    this.peers = new NodeWatch(name, site, time);
    this.time = time;
  }

  @Override
  public void start() throws IOException {
    ledNanos = time.nanos();
    if (RaftFiles.isIn(directory)) {
      FileStore.deleteFiles(directory); // They were left by an interrupted switch.
      open();
    } else {
      service.start();
      mode = new Mode.Single();
    }
    repeat("look after the node", LOOK_EVERY, this::look);
    repeat("choose the voters", LOOK_EVERY, this::chooseMembers);
    repeat("help a follower to catch up", REOPEN_EVERY, this::nudge);
    TemporalWatch temporal = new TemporalWatch(peers, time);
    repeat("watch Temporal", WATCH_EVERY, () -> watch(temporal));
  }

  private void repeat(String name, Duration interval, PeriodicTask.Body body) {
    tasks.add(new PeriodicTask(time, name, interval, body).start());
  }

  // ---- switching the store

  private void look() throws IOException {
    try (var _ = switching.hold()) {
      if (stopped) return;
      if (isReplica()) peers.look(raft().map(RaftStore::commitIndex).orElse(0L));
      else ledNanos = time.nanos();
      switch (mode) {
        case Mode.Single _ -> {
          if (service.membership().filter(Membership::isReplicated).isPresent()) found();
        }
        case Mode.Member(RaftStore store) -> lookAsMember(store);
        case Mode.Empty _ -> {
          Optional<String> cluster = leader().flatMap(NodeFacts::cluster);
          if (cluster.isPresent() && isListed(name)) join(cluster.get());
        }
        case Mode.Damaged(String reason, long sinceNanos) -> {
          if (leader().isPresent()) forget(reason);
          else if (time.nanos() - sinceNanos > REOPEN_EVERY.toNanos()) open();
        }
      }
    }
  }

  private void lookAsMember(RaftStore store) throws IOException {
    Optional<String> leader = store.leader();
    if (leader.isPresent()) ledNanos = time.nanos();
    if (!leader.equals(loggedLeader))
      LOG.info(
          "{} in term {}",
          leader.map(one -> one + " leads the catalog").orElse("the catalog has no leader"),
          store.term());
    loggedLeader = leader;

    Optional<String> failure = store.failure();
    if (failure.isPresent()) {
      close(new Mode.Damaged(failure.get(), time.nanos()));
    } else if (isSuperseded(store)) {
      forget("the catalog continues without this node's log");
    } else if (store.needsRestart()) {
      close(new Mode.Empty());
      open();
    } else if (store.isLeader() && peers.isUnfitToLead()) {
      // Raft would keep such a leader, although it serves nobody.
      store.stepDown();
    } else if (isAlone(store)) {
      becomeSingle(store);
    } else {
      long committed = Math.min(store.commitIndex(), store.lastIndex());
      if (committed <= noted) return;
      files.write(
          new RaftFiles.Identity(store.identity().id(), store.identity().cluster(), committed));
      noted = committed;
    }
  }

  /** Another node that claims to lead. */
  private Optional<NodeFacts> leader() {
    return peers.answering().values().stream()
        .filter(facts -> facts.state() == NodeFacts.State.LEADER)
        .max(Comparator.comparingLong(NodeFacts::term));
  }

  /**
   * Whether an operator has since signed a list for a catalog that does not use this log: after a
   * recovery, or after a return to one node that this node missed (rule C15).
   */
  private boolean isSuperseded(RaftStore store) {
    long own =
        store.newest().flatMap(state -> state.nodes().list()).map(NodeList::version).orElse(0L);
    return peers.answering().values().stream()
        .filter(facts ->
            facts.state() == NodeFacts.State.LEADER
                && !facts.cluster().equals(Optional.of(store.identity().cluster())))
        .anyMatch(facts ->
            facts
                .nodes()
                .flatMap(this::verified)
                .filter(list -> list.version() > own && list.node(facts.name()).isPresent())
                .isPresent());
  }

  private Optional<NodeList> verified(Signed signed) {
    try {
      return Optional.of(signer.verifyNodes(signed));
    } catch (RefusedException e) {
      return Optional.empty();
    }
  }

  private boolean isListed(String node) {
    return site.membership().list().flatMap(list -> list.node(node)).isPresent();
  }

  /** A leader that has just removed itself also sees one voter, but that is another node. */
  private boolean isAlone(RaftStore store) {
    return store.isLeader()
        && store.isStable()
        && store.members().voters().equals(Set.of(store.identity().id()))
        && store.members().standbys().isEmpty()
        && !store.newest().orElseThrow().membership().isReplicated();
  }

  /** The files are deleted only after the same state is durable as the seed. */
  private void found() throws IOException {
    CatalogState state = ((FileStore) service.current().orElseThrow()).handOver();
    close(new Mode.Empty());
    String cluster = "%s-%d".formatted(state.history().id(), state.revision());
    try {
      files.found(new RaftFiles.Identity(NodeFacts.id(name, time.random()), cluster, 0), state);
      FileStore.deleteFiles(directory);
    } finally {
      reopen();
    }
    LOG.info("the catalog now uses Raft, starting at {}", state.mark());
  }

  /** The Raft log is deleted only after the same state is durable in the files. */
  private void becomeSingle(RaftStore store) throws IOException {
    close(new Mode.Empty());
    try {
      FileStore.deleteFiles(directory);
      service.openFiles(() -> store.newest().orElseThrow()).close();
      files.delete();
    } finally {
      reopen();
    }
    LOG.info("the catalog has one node again");
  }

  /** Uses whichever store the directory holds, whether or not a switch has succeeded. */
  private void reopen() throws IOException {
    if (RaftFiles.isIn(directory)) {
      open();
      return;
    }
    mode = new Mode.Damaged("its files cannot be opened", time.nanos());
    service.start();
    mode = new Mode.Single();
  }

  private void open() throws IOException {
    if (!RaftFiles.isIn(directory)) {
      reopen();
      return;
    }
    Optional<String> damage = files.read().inspection().damage();
    try {
      if (damage.isPresent()) throw new DamagedLogException(damage.get());
      Optional<RaftFiles.Identity> identity = files.identity();
      if (identity.isPresent())
        use(new RaftStore(files, identity.get(), peers, this::notLeader, time));
      else mode = new Mode.Empty();
    } catch (IOException | RuntimeException e) {
      if (!(mode instanceof Mode.Damaged))
        LOG.error(
            "{} cannot use its Raft log, and waits for a leader to fill it again: {}",
            name,
            e.getMessage());
      mode = new Mode.Damaged(String.valueOf(e.getMessage()), time.nanos());
    }
  }

  /** The id is announced only once it is durable, together with the files that Ratis creates. */
  private void join(String cluster) throws IOException {
    files.setAside();
    var identity = new RaftFiles.Identity(NodeFacts.id(name, time.random()), cluster, 0);
    RaftStore store = new RaftStore(files, identity, peers, this::notLeader, time);
    try {
      files.write(identity);
    } catch (IOException e) {
      store.close();
      throw e;
    }
    use(store);
    LOG.info("{} is waiting to be added as {}", name, identity.id());
  }

  private void forget(String reason) throws IOException {
    close(new Mode.Damaged(reason, time.nanos()));
    files.setAside();
    mode = new Mode.Empty();
    LOG.warn("{} has put its Raft log aside: {}", name, reason);
  }

  private void use(RaftStore store) {
    noted = store.identity().committed();
    service.use(store);
    mode = new Mode.Member(store);
  }

  private void close(Mode next) {
    mode = next;
    service.stop();
  }

  private Optional<RaftStore> raft() {
    return mode instanceof Mode.Member(RaftStore store) ? Optional.of(store) : Optional.empty();
  }

  // ---- the leader's duties

  private void chooseMembers() throws IOException, InterruptedException {
    Optional<RaftStore> leading = raft().filter(RaftStore::isLeader).filter(RaftStore::isStable);
    if (leading.isEmpty()) return;
    RaftStore store = leading.get();
    Map<String, String> available = new TreeMap<>(Map.of(name, store.identity().id()));
    peers
        .answering()
        .forEach((node, facts) -> {
          if (facts.cluster().equals(Optional.of(store.identity().cluster())))
            facts.id().ifPresent(id -> available.put(node, id));
        });
    RaftMembers present = store.members();
    RaftMembers next =
        present.next(
            store.newest().orElseThrow().nodes().list().orElseThrow(), available, peers::silence);
    if (next.equals(present)) return;
    store.change(next);
    LOG.info("the voters are now {}, and the standbys {}", next.voters(), next.standbys());
  }

  /**
   * Ratis resends entries that a follower has already acknowledged only together with a new one. In
   * an idle group, a node that was rolled back to a snapshot would therefore stay behind.
   */
  private void nudge() throws InterruptedException {
    Optional<RaftStore> leading = raft().filter(RaftStore::isLeader);
    long before = nudgedAt;
    nudgedAt = leading.map(RaftStore::commitIndex).orElse(0L);
    if (leading.isEmpty() || before != nudgedAt) return;
    if (peers.answering().values().stream()
        .anyMatch(facts ->
            facts.id().isPresent()
                && leading.get().knows(facts.name())
                && facts.lastIndex() < before)) leading.get().commitNothing();
  }

  private void watch(TemporalWatch temporal)
      throws IOException, RefusedException, InterruptedException {
    Optional<RaftStore> leading = raft().filter(RaftStore::isLeader);
    if (leading.isEmpty()) return;
    Set<String> candidates = new TreeSet<>(peers.answering().keySet());
    candidates.add(name);
    Optional<ActiveHost> next =
        temporal.look(
            leading.get().newest().orElseThrow().membership(), leading.get().term(), candidates);
    if (next.isPresent() && service.decide(new Command.Activate(next.get())) instanceof Reply.Done)
      LOG.warn(
          "the host of {} is now the active one, in generation {}",
          next.get().node(),
          next.get().generation());
  }

  // ---- commands

  @Override
  public Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    if (command instanceof Command.ForNode) CommandRights.requireRole(peer, command);
    if (peer.role() == Role.CATALOG && !peer.name().equals(name)) peers.noteAsked(peer.name());
    return switch (command) {
      case Command.DescribeNode(boolean details) -> facts(details);
      case Command.RaftCall call -> deliver(peer.name(), call);
      case Command.ForCatalog _ -> {
        Mode before = mode;
        if (before instanceof Mode.Empty || before instanceof Mode.Damaged) yield notLeader();
        try {
          yield service.answer(peer, command);
        } catch (IOException | RefusedException e) {
          if (mode.equals(before)) throw e;
          yield notLeader(); // The store was switched meanwhile, so the caller should try again.
        }
      }
      default -> service.answer(peer, command);
    };
  }

  private Reply deliver(String sender, Command.RaftCall call) throws RefusedException {
    RaftStore store =
        raft()
            .orElseThrow(
                () -> new RefusedException(RefusalCode.STARTING, name + " has no Raft log"));
    if (isListed(sender) || store.knows(sender)) return store.deliver(sender, call);
    throw new RefusedException(
        RefusalCode.NOT_AUTHORISED, sender + " is not a node of the catalog");
  }

  private Reply notLeader() {
    Membership group = site.membership();
    Optional<String> leader =
        raft().flatMap(RaftStore::leader).or(() -> leader().map(NodeFacts::name));
    boolean isElecting = time.nanos() - ledNanos < ELECTION_MAX.toNanos();
    return new Reply.NotLeader(
        leader.flatMap(group::server).map(ServerRecord::address),
        group.nodes().stream().map(ServerRecord::address).toList(),
        isElecting);
  }

  private NodeFacts facts(boolean details) {
    Mode now = mode;
    Optional<RaftStore> store =
        now instanceof Mode.Member(RaftStore own) ? Optional.of(own) : Optional.empty();
    Optional<CatalogState> state = service.newest();
    long revision = now instanceof Mode.Single ? state.map(CatalogState::revision).orElse(0L) : 0;
    RaftMembers members = store.map(RaftStore::members).orElse(RaftMembers.NONE);
    return new NodeFacts(
        name,
        state(now),
        store.map(one -> one.identity().id()),
        store.map(one -> one.identity().cluster()),
        store.map(RaftStore::term).orElse(0L),
        store.map(RaftStore::lastIndex).orElse(revision),
        store.map(RaftStore::commitIndex).orElse(revision),
        now instanceof Mode.Single ? Optional.of(name) : store.flatMap(RaftStore::leader),
        List.copyOf(members.voters()),
        List.copyOf(members.standbys()),
        store.filter(one -> !one.isStable()).isPresent(),
        peers.seen(),
        state.flatMap(one -> one.nodes().signed()),
        time.now(),
        now instanceof Mode.Damaged damaged ? Optional.of(damaged.reason()) : Optional.empty(),
        details ? Optional.of(details(state)) : Optional.empty());
  }

  private static NodeFacts.State state(Mode mode) {
    return switch (mode) {
      case Mode.Single _ -> NodeFacts.State.LEADER;
      case Mode.Empty _ -> NodeFacts.State.EMPTY;
      case Mode.Damaged _ -> NodeFacts.State.DAMAGED;
      case Mode.Member(RaftStore store) when store.isLeader() -> NodeFacts.State.LEADER;
      case Mode.Member(RaftStore store) when store.newest().isEmpty() -> NodeFacts.State.EMPTY;
      case Mode.Member(RaftStore store) ->
          store.isCandidate() ? NodeFacts.State.CANDIDATE : NodeFacts.State.FOLLOWER;
    };
  }

  private NodeFacts.Details details(Optional<CatalogState> state) {
    return new NodeFacts.Details(
        raft().map(RaftStore::lastTerm).orElse(0L),
        state.map(CatalogState::mark),
        state.map(one -> Cbor.sortedHash(one.snapshot())).orElse(""),
        state.filter(service::isOld).isPresent(),
        site.notifies(),
        site.operators(),
        site.temporalCertificate());
  }

  /**
   * Without a leader, the node cannot tell whether its last entries are committed, so they count.
   */
  @Override
  public Optional<CatalogCopy> ownCopy() {
    boolean isLed = !isReplica() || raft().flatMap(RaftStore::leader).isPresent();
    return (isLed ? service.newest() : files.read().state()).map(service::signedCopy);
  }

  @Override
  public boolean isReplica() {
    return !(mode instanceof Mode.Single);
  }

  @Override
  public Optional<CatalogMark> catalogMark() {
    return service.catalogMark();
  }

  @Override
  public Optional<Membership> membership() {
    return service.membership();
  }

  /** A node without a log has nothing to quarantine. */
  @Override
  public void leaveFor(CatalogView view) throws RefusedException {
    if (mode instanceof Mode.Empty) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.UNSUPPORTED,
                "a catalog node cannot leave its history while it has a log")
            .attempted("follow " + view.mark())
            .next("backstay catalog status"));
  }

  @Override
  public void measure(MeterRegistry registry) {
    gauge(
        registry,
        "leader",
        "1 if this node leads the catalog",
        () -> state(mode) == NodeFacts.State.LEADER ? 1 : 0);
    gauge(
        registry,
        "has.leader",
        "1 if this node knows a leader",
        () -> facts(false).leader().isPresent() ? 1 : 0);
    gauge(registry, "term", "the Raft term; 0 for a single node", () -> facts(false).term());
    gauge(
        registry,
        "commit.index",
        "the newest entry that this node knows to be committed",
        () -> facts(false).commitIndex());
    gauge(registry, "nodes", "nodes of the catalog", () -> site.membership().nodes().size());
    gauge(
        registry,
        "nodes.reachable",
        "nodes that answer this one, including itself",
        () -> peers.answering().size() + 1);
    gauge(
        registry,
        "generation",
        "increases each time Temporal moves",
        () -> site.membership().generation());
  }

  private static void gauge(
      MeterRegistry registry, String metric, String meaning, Supplier<Number> value) {
    Gauge.builder("backstay.catalog." + metric, value).description(meaning).register(registry);
  }

  @Override
  public void stop() {
    stopped = true;
    tasks.forEach(PeriodicTask::stop);
    try (var _ = switching.hold()) {
      service.stop();
    }
  }
}
