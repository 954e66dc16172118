package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.RevocationList;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogCopyStatus;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Provides the catalog's records to this process: from the catalog server if it is reachable,
 * otherwise from the last durable copy. Each record's signature is checked in both cases.
 * Thread-safe: one thread queries at a time, and the others share its result.
 *
 * <p>The copy is replaced only by a state that descends from it. Any other state suggests that the
 * catalog was rolled back or started empty, or that this server was part of a rehearsal. In that
 * case, the copy stays in use until an operator decides.
 */
final class CatalogCache {
  private static final Logger LOG = LoggerFactory.getLogger(CatalogCache.class);
  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(10);

  /** An unchanged copy is rewritten only if it is older than this. */
  private static final Duration COPY_AGE_MAX = Duration.ofMinutes(1);

  private final String group;
  private final CatalogLeaderClient leader;
  private final ConnectionPool connections;
  private final RecordVerifier records;
  private final Directory directory;
  private final Env env;

  private final CloseableLock lock = new CloseableLock();
  private volatile Optional<CatalogView> cachedView = Optional.empty();

  private Instant copied = Instant.MIN;

  /**
   * The records behind {@link #cachedView}, and their lazily computed hash. Written under the lock;
   * {@link #localCopy} reads the records without it.
   */
  private volatile Optional<Reply.CatalogRecords> held = Optional.empty();

  private Optional<String> hashOfVolumes = Optional.empty();

  /** Caches signature checks, which dominate the read time. Few records change between reads. */
  private volatile Map<SignedContent, VolumeRecord> checked = Map.of();

  private volatile boolean unreachable;
  private volatile Supplier<Optional<CatalogCopy>> fallback = Optional::empty;

  /** The catalog's state, if that state does not descend from our copy. */
  private volatile Optional<CatalogVersion> divergedMark = Optional.empty();

  CatalogCache(
      String group,
      String address,
      GroupDialer dialer,
      ConnectionPool connections,
      RecordVerifier records,
      Directory directory,
      Env env)
      throws IOException {
    this.group = group;
    this.leader = new CatalogLeaderClient(address, dialer, connections, this::membership, env);
    this.connections = connections;
    this.records = records;
    this.directory = directory;
    this.env = env;
    loadCopy();
  }

  private void loadCopy() throws IOException {
    Optional<CatalogCopy> copy = CatalogCopy.load(directory);
    if (copy.isEmpty()) return;
    try {
      cachedView = Optional.of(verify(copy.get()));
      held = Optional.of(copy.get().records());
      copied = copy.get().confirmed();
    } catch (IOException e) {
      LOG.warn("ignoring the local copy of the catalog: {}", e.getMessage());
    }
  }

  String address() {
    return leader.address();
  }

  /** Records that the catalog connected from this host, so it may also be listening there. */
  void recordCatalogHost(String host) {
    leader.recordCatalogHost(host);
  }

  /** Name of a single node. Empty until the first successful contact. */
  Optional<String> singleNodeName() {
    return leader.singleNodeName();
  }

  Membership membership() {
    return cachedView.map(CatalogView::membership).orElse(Membership.UNKNOWN);
  }

  Optional<CatalogCopy> localCopy() {
    return held.flatMap(
        records -> cachedView.map(view -> new CatalogCopy(view.confirmed(), records)));
  }

  /** Whether the last {@link #read} had to fall back on the local copy. */
  boolean isUnreachable() {
    return unreachable;
  }

  /** The state of our copy, plus the catalog's state if it has diverged. No remote call. */
  Optional<CatalogCopyStatus> catalogInfo() {
    return cachedView.map(view -> new CatalogCopyStatus(view.version(), divergedMark));
  }

  /**
   * See {@link RemoteServerClient#adoptGroupHistory}: an operator has declared the catalog's state
   * correct.
   */
  void adoptHistory(String history, RemoteServerClient.HistorySwitchListener listener)
      throws BackstayException, IOException, InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      Reply reply = call(new Command.ReadCatalog(), REPLY_TIMEOUT);
      if (!(reply instanceof Reply.CatalogRecords records)
          || !records.version().history().id().equals(history))
        throw ErrorCode.VERSION_CONFLICT
            .exception("the catalog is not following that history")
            .attempted("follow history " + history)
            .next("run 'backstay doctor' to check the current state, then retry if needed");
      CatalogCopy copy = new CatalogCopy(env.now(), records);
      requireProven(records, () -> CatalogDigest.of(records));
      CatalogView view = verify(copy);
      listener.beforeSwitch(view);
      copy.store(directory);
      cachedView = Optional.of(view);
      held = Optional.of(records);
      hashOfVolumes = Optional.empty();
      copied = copy.confirmed();
      divergedMark = Optional.empty();
      connections.closeIdle();
    }
  }

  /** The newest known records. Does not ask the catalog. */
  Optional<CatalogView> cachedView() {
    return cachedView;
  }

  /**
   * Reads the records from the catalog, or from the last durable copy if the catalog does not
   * answer.
   *
   * @throws UnreachableException if the catalog is unreachable and there is no copy
   */
  CatalogView read() throws UnreachableException, InterruptedException {
    lock.lockInterruptibly();
    try {
      if (hashOfVolumes.isEmpty()) hashOfVolumes = held.map(Reply.CatalogRecords::hashOfVolumes);
      Optional<SignedContent> proof = held.flatMap(Reply.CatalogRecords::proof);
      CatalogView view =
          acceptReply(
              call(new Command.ReadCatalog(knownMark(), proof, hashOfVolumes), REPLY_TIMEOUT));
      if (unreachable) LOG.info("the catalog at {} is available again", address());
      unreachable = false;
      return view;
    } catch (BackstayException e) {
      return lastKnown("%s: %s".formatted(e.error().message(), e.error().found()), e);
    } catch (IOException e) {
      return lastKnown(e.getMessage(), e);
    } finally {
      lock.unlock();
    }
  }

  Reply call(Command command, Duration timeout)
      throws BackstayException, UnreachableException, InterruptedException {
    return leader.call(command, timeout);
  }

  private CatalogView acceptReply(Reply reply) throws BackstayException, IOException {
    return switch (reply) {
      case Reply.CatalogRecords records -> {
        requireProven(records, () -> CatalogDigest.of(records));
        requireNewer(records.version());
        CatalogCopy copy = new CatalogCopy(env.now(), records);
        CatalogView view = verify(copy);
        saveCopy(copy, view);
        hashOfVolumes = Optional.empty();
        yield view;
      }
      case Reply.CatalogWithoutVolumes(Reply.CatalogRecords rest) when held.isPresent() -> {
        // Usually nothing has changed, and the signature has been checked before.
        if (!rest.equals(held.get().withVolumes(List.of(), List.of())))
          requireProven(rest, () -> CatalogDigest.of(rest, hashOfVolumes.orElseThrow()));
        requireNewer(rest.version());
        requireGroup(rest);
        CatalogCopy copy =
            new CatalogCopy(
                env.now(), rest.withVolumes(held.get().volumeRecords(), held.get().paths()));
        CatalogView before = cachedView.orElseThrow();
        CatalogView view = view(copy, before.volumes(), before.signed());
        saveCopy(copy, view);
        yield view;
      }
      case Reply.Refused refused -> throw new BackstayException(refused.error());
      case Reply other ->
          throw new IOException("the catalog replied with a " + other.getClass().getSimpleName());
    };
  }

  private void requireProven(Reply.CatalogRecords given, Supplier<CatalogDigest> expected)
      throws BackstayException {
    records.verifyCatalog(given, expected, cachedView.flatMap(CatalogView::nodes));
  }

  private void requireNewer(CatalogVersion offered) throws BackstayException {
    Optional<CatalogVersion> lacking = knownMark().filter(version -> !offered.includes(version));
    divergedMark = lacking.map(_ -> offered);
    if (lacking.isEmpty()) return;
    throw ErrorCode.HISTORY_DIVERGED
        .exception("the catalog is missing changes that this server has already seen")
        .found("%s instead of %s".formatted(offered, lacking.get()));
  }

  private void requireGroup(Reply.CatalogRecords given) throws IOException {
    if (!given.group().equals(group))
      throw new IOException("the catalog belongs to group " + given.group() + ", ours is " + group);
  }

  private CatalogView verify(CatalogCopy copy) throws IOException {
    Reply.CatalogRecords given = copy.records();
    requireGroup(given);
    Map<String, VolumeRecord> volumes = new HashMap<>();
    Map<String, SignedContent> signed = new HashMap<>();
    Map<SignedContent, VolumeRecord> trusted = new HashMap<>();
    for (SignedContent signedRecord : given.volumeRecords()) {
      try {
        VolumeRecord known = checked.get(signedRecord);
        VolumeRecord record = known != null ? known : records.verify(signedRecord);
        trusted.put(signedRecord, record);
        volumes.put(record.volume(), record);
        signed.put(record.volume(), signedRecord);
      } catch (BackstayException e) {
        throw new IOException(
            "a catalog record cannot be trusted: %s: %s"
                .formatted(e.error().message(), e.error().found()),
            e);
      }
    }
    checked = trusted;
    return view(copy, volumes, signed);
  }

  private static CatalogView view(
      CatalogCopy copy, Map<String, VolumeRecord> volumes, Map<String, SignedContent> signed)
      throws IOException {
    Reply.CatalogRecords given = copy.records();
    return new CatalogView(
        given.version(),
        given.group(),
        copy.confirmed(),
        given.servers(),
        volumes,
        signed,
        given.reservations(),
        given.paths(),
        given.revocations().orElse(RevocationList.NONE),
        false,
        given.membership().list(),
        given.active());
  }

  private Optional<CatalogVersion> knownMark() {
    return cachedView.map(CatalogView::version);
  }

  private void saveCopy(CatalogCopy copy, CatalogView view) {
    boolean same = knownMark().equals(Optional.of(view.version()));
    // Connections remember the history in which they were opened.
    if (knownMark()
        .filter(version -> !version.history().id().equals(view.version().history().id()))
        .isPresent()) connections.closeIdle();
    cachedView = Optional.of(view);
    held = Optional.of(copy.records());
    boolean stale = copied.isBefore(copy.confirmed().minus(COPY_AGE_MAX));
    if (same && !stale) return;
    try {
      copy.store(directory);
      copied = copy.confirmed();
    } catch (IOException e) {
      // The request can be answered without the copy. The write is retried on the next change.
      LOG.warn("could not update the copy of the catalog in {}", directory.description(), e);
    }
  }

  /** Sets a fallback source of catalog copies, used when the catalog does not respond. */
  void setFallback(Supplier<Optional<CatalogCopy>> copies) {
    fallback = copies;
  }

  private void adoptNewerCopy() {
    Optional<CatalogCopy> copy =
        fallback
            .get()
            .filter(value -> knownMark().map(value.records().version()::includes).orElse(true));
    if (copy.isEmpty()
        || cachedView
            .filter(own ->
                own.version().equals(copy.get().records().version())
                    && own.confirmed().isAfter(copy.get().confirmed()))
            .isPresent()) return;
    try {
      saveCopy(copy.get(), verify(copy.get()));
      hashOfVolumes = Optional.empty();
    } catch (IOException e) {
      LOG.warn("ignoring another copy of the catalog: {}", e.getMessage());
    }
  }

  private CatalogView lastKnown(String reason, Exception cause) throws UnreachableException {
    if (!unreachable) adoptNewerCopy();
    CatalogView last =
        cachedView.orElseThrow(() ->
            new UnreachableException(
                "this host has never reached the catalog at %s: %s".formatted(address(), reason),
                cause));
    if (!unreachable) {
      LOG.warn(
          "the catalog at {} cannot be used ({}); using the copy from {}",
          address(),
          reason,
          last.confirmed());
    }
    unreachable = true;
    return last.asCachedCopy();
  }
}
