package io.backstay.catalog;

import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.GroupHistory;
import io.backstay.model.SignedContent;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.server.CommandAuthoriser;
import io.backstay.server.RoleService;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.ToDoubleFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The catalog of a group: servers, protection records, reservations. All of these change only by
 * compare-and-set. Each reply is sent only when the state that it reflects is durable.
 *
 * <p>The steps of a command: {@link #handle} checks the permission of the peer, {@code
 * CatalogCommandEvaluator} evaluates the command against the latest state, and a {@code
 * CatalogStore} makes the changes durable and replies. By itself, this class uses the files of one
 * node; {@link CatalogNode} gives it a Raft log instead.
 */
public final class CatalogService implements RoleService {
  /** The log is replaced with a snapshot at this size. */
  private static final long LOG_BYTES_MAX = 1024 * 1024;

  private static final Logger LOG = LoggerFactory.getLogger(CatalogService.class);

  private final String group;
  private final Directory directory;
  private final RecordSigner signer;
  private final Env env;
  private final long logBytesMax;
  private final CatalogRollbackDetector rollbacks = new CatalogRollbackDetector();
  private volatile Optional<CatalogStore> store = Optional.empty();
  private volatile Optional<CachedSignature> newestProof = Optional.empty();

  /**
   * @param directory used only by the catalog
   */
  public CatalogService(
      String group, Directory directory, RecordSigner signer, Env env, MeterRegistry metrics) {
    this(group, directory, signer, env, metrics, LOG_BYTES_MAX);
  }

  CatalogService(
      String group,
      Directory directory,
      RecordSigner signer,
      Env env,
      MeterRegistry metrics,
      long logBytesMax) {
    this.group = Objects.requireNonNull(group, "group");
    this.directory = Objects.requireNonNull(directory, "directory");
    this.signer = Objects.requireNonNull(signer, "signer");
    this.env = Objects.requireNonNull(env, "env");
    this.logBytesMax = logBytesMax;
    registerGauge(
        metrics,
        "revision",
        "number of changes since the group was created",
        open -> open.newestState().map(CatalogState::revision).orElse(0L));
    registerGauge(
        metrics,
        "log.bytes",
        "size of the catalog's log since its last snapshot",
        CatalogStore::logBytes);
    registerGauge(
        metrics,
        "reservations",
        "volumes that are reserved for a run",
        open -> open.newestState().map(state -> state.reservations().size()).orElse(0));
    registerGauge(
        metrics,
        "open.runs",
        "runs that would be started again if Temporal lost its database",
        open -> open.newestState().map(state -> state.runs().open().size()).orElse(0));
  }

  private void registerGauge(
      MeterRegistry metrics,
      String name,
      String description,
      ToDoubleFunction<CatalogStore> value) {
    Gauge.builder(
            "backstay.catalog." + name, () -> store.map(value::applyAsDouble).orElse(Double.NaN))
        .description(description)
        .register(metrics);
  }

  @Override
  public void start() throws IOException {
    switchStore(
        openFileStore(() ->
            CatalogCopyImporter.initialState(directory, signer, env)
                .orElseGet(() -> CatalogState.empty(group, GroupHistory.initial(env.random())))));
    // The new snapshot contains everything in the copy. Delete the copy, so that stale data is not
    // used if the snapshot is ever lost.
    if (directory.exists(CatalogCopy.FILE)) {
      directory.delete(CatalogCopy.FILE);
      directory.delete(CatalogCopyImporter.NODES);
      directory.sync();
    }
  }

  FileCatalogStore openFileStore(FileCatalogStore.InitialStateFactory initialState)
      throws IOException {
    return FileCatalogStore.open(directory, group, logBytesMax, initialState);
  }

  /** Switches to another store. The caller closes the previous one. */
  void switchStore(CatalogStore next) {
    store = Optional.of(next);
  }

  Optional<CatalogStore> currentStore() {
    return store;
  }

  Optional<CatalogState> newestState() {
    return store.flatMap(CatalogStore::newestState);
  }

  /** Whether a server knows a later state than this one. */
  boolean isRolledBack(CatalogState state) {
    return rollbacks.rollbackError(state).isPresent();
  }

  /** Prepares an empty directory, so that the catalog begins a new history from this copy. */
  public static void seedFromCopy(
      Directory directory, CatalogCopy copy, Optional<SignedContent> nodes) throws IOException {
    if (nodes.isPresent())
      directory.writeAtomically(CatalogCopyImporter.NODES, Cbor.write(nodes.get()));
    copy.store(directory);
  }

  /**
   * Whether the directory has a catalog, or a copy to start a catalog from. Changes nothing.
   *
   * @throws IOException naming the missing or damaged file
   */
  public static boolean existsIn(Directory directory, String group) throws IOException {
    return FileCatalogStore.read(directory, group).isPresent()
        || CatalogCopy.load(directory).isPresent();
  }

  /**
   * Reads the directory's files into an unsigned copy. Empty if there are no files. Changes
   * nothing.
   *
   * @throws IOException naming the missing or damaged file
   */
  public static Optional<CatalogCopy> readDirectoryAsCopy(
      Directory directory, String group, Instant now) throws IOException {
    Optional<CatalogState> state =
        RaftFiles.existsIn(directory)
            ? new RaftFiles(directory).read().state()
            : FileCatalogStore.read(directory, group);
    return state.map(found -> new CatalogCopy(now, found.records()));
  }

  /**
   * The state of the catalog files in the directory. Empty if there are none. Changes nothing.
   *
   * @throws IOException naming the missing or damaged file
   */
  public static Optional<CatalogVersion> readCatalogVersion(Directory directory, String group)
      throws IOException {
    return FileCatalogStore.read(directory, group).map(CatalogState::catalogVersion);
  }

  @Override
  public Optional<CatalogVersion> catalogVersion() {
    return newestState().map(CatalogState::catalogVersion);
  }

  @Override
  public Optional<Membership> membership() {
    return newestState().map(CatalogState::membership);
  }

  CatalogCopy signedCopy(CatalogState state) {
    Reply.CatalogRecords records = state.records();
    return new CatalogCopy(
        env.now(), records.withProof(signer.sign(Cbor.write(CatalogDigest.of(records)))));
  }

  @Override
  public Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    requireGroup(peer);
    return switch (command) {
      case Command.ForCatalogLeader asked -> {
        CommandAuthoriser.requireRole(peer, asked);
        if (asked instanceof Command.ReadCatalog read) recordPeerMark(peer, read);
        Reply reply = decide(asked);
        yield asked instanceof Command.ReadCatalog read
                && reply instanceof Reply.CatalogRecords records
            ? deltaReply(read, records)
            : reply;
      }
      case Command.ListVolumes _ -> new Reply.Volumes(List.of());
      case Command.ListOperations _ -> {
        CommandAuthoriser.requireRole(peer, command);
        yield new Reply.Operations(List.of());
      }
      default ->
          throw ErrorCode.UNSUPPORTED.exception(
              "a catalog does not support " + command.getClass().getSimpleName());
    };
  }

  /** The store also confirms a refusal, because a deposed leader's state may be out of date. */
  Reply decide(Command.ForCatalogLeader command)
      throws BackstayException, IOException, InterruptedException {
    return store()
        .decideAndCommit(state ->
            rollbacks
                .rollbackError(state)
                .filter(_ -> !(command instanceof Command.ReadCatalog))
                .map(error -> CatalogCommandEvaluator.refused(state, error))
                .orElseGet(
                    () -> CatalogCommandEvaluator.decide(state, command, env.now(), signer)));
  }

  /** Reporting a state newer than ours blocks all changes, so it requires proof. */
  private void recordPeerMark(Peer peer, Command.ReadCatalog read) throws BackstayException {
    if (read.known().isEmpty()) return;
    CatalogVersion known = read.known().get();
    boolean isAuthentic =
        catalogVersion().filter(own -> own.includes(known)).isPresent()
            || read.proof()
                .filter(proof -> signer.hasIssuedCatalogVersion(known, proof))
                .isPresent();
    if (isAuthentic) rollbacks.recordPeerVersion(peer, known);
    else LOG.warn("{} claims to have seen {}, but has no proof", peer.name(), known);
  }

  /** Omits the volumes if the requesting server's copy of them is up to date. */
  private Reply deltaReply(Command.ReadCatalog read, Reply.CatalogRecords records) {
    CachedSignature proof = proof(records);
    Reply.CatalogRecords proven = records.withProof(proof.signed());
    return read.volumes().equals(Optional.of(proof.hashOfVolumes()))
        ? new Reply.CatalogWithoutVolumes(proven.withVolumes(List.of(), List.of()))
        : proven;
  }

  /** Cached, because many servers request the same state. */
  private CachedSignature proof(Reply.CatalogRecords records) {
    CatalogVersion mark = records.version();
    Optional<CachedSignature> known = newestProof;
    if (known.isPresent() && known.get().mark().equals(mark)) return known.get();
    CatalogDigest content = CatalogDigest.of(records);
    CachedSignature proof =
        new CachedSignature(mark, signer.sign(Cbor.write(content)), content.volumes());
    newestProof = Optional.of(proof);
    return proof;
  }

  private record CachedSignature(CatalogVersion mark, SignedContent signed, String hashOfVolumes) {}

  private CatalogStore store() throws BackstayException {
    return store.orElseThrow(() -> ErrorCode.STARTING.exception("the catalog has not started yet"));
  }

  private void requireGroup(Peer peer) throws BackstayException {
    if (peer.group().equals(group)) return;
    throw ErrorCode.WRONG_GROUP
        .exception("this catalog belongs to group " + group)
        .found("a certificate from group " + peer.group());
  }

  /** Nothing to do: a change is durable before its reply is sent. */
  @Override
  public void stop() {
    Optional<CatalogStore> closing = store;
    store = Optional.empty();
    closing.ifPresent(CatalogStore::close);
  }
}
