package io.backstay.catalog;

import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.seam.Directory;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.server.CommandRights;
import io.backstay.server.RoleService;
import io.backstay.wire.CatalogProof;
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
 * The catalog of a group (rule K1): servers, protection records, reservations. All of these change
 * only by compare-and-set. Each reply is sent only when the state that it reflects is durable.
 *
 * <p>The steps of a command: {@link #answer} checks the permission of the peer, {@code
 * CatalogRules} evaluates the command against the latest state, and a {@code CatalogStore} makes
 * the changes durable and replies. By itself, this class uses the files of one node; {@link
 * CatalogNode} gives it a Raft log instead.
 */
public final class CatalogService implements RoleService {
  /** The log is replaced with a snapshot at this size. */
  private static final long LOG_BYTES_MAX = 1024 * 1024;

  private static final Logger LOG = LoggerFactory.getLogger(CatalogService.class);

  private final String group;
  private final Directory directory;
  private final RecordSigner signer;
  private final Time time;
  private final long logBytesMax;
  private final LaterStates later = new LaterStates();
  private volatile Optional<CatalogStore> store = Optional.empty();
  private volatile Optional<Proof> newestProof = Optional.empty();

  /**
   * @param directory used only by the catalog
   */
  public CatalogService(
      String group, Directory directory, RecordSigner signer, Time time, MeterRegistry metrics) {
    this(group, directory, signer, time, metrics, LOG_BYTES_MAX);
  }

  CatalogService(
      String group,
      Directory directory,
      RecordSigner signer,
      Time time,
      MeterRegistry metrics,
      long logBytesMax) {
    this.group = Objects.requireNonNull(group, "group");
    this.directory = Objects.requireNonNull(directory, "directory");
    this.signer = Objects.requireNonNull(signer, "signer");
    this.time = Objects.requireNonNull(time, "time");
    this.logBytesMax = logBytesMax;
    gauge(
        metrics,
        "revision",
        "number of changes since the group was created",
        open -> open.newest().map(CatalogState::revision).orElse(0L));
    gauge(
        metrics,
        "log.bytes",
        "size of the catalog's log since its last snapshot",
        CatalogStore::logBytes);
    gauge(
        metrics,
        "reservations",
        "volumes that are reserved for a run",
        open -> open.newest().map(state -> state.reservations().size()).orElse(0));
    gauge(
        metrics,
        "open.runs",
        "runs that would be started again if Temporal lost its database",
        open -> open.newest().map(state -> state.runs().open().size()).orElse(0));
  }

  private void gauge(
      MeterRegistry metrics, String name, String meaning, ToDoubleFunction<CatalogStore> value) {
    Gauge.builder(
            "backstay.catalog." + name, () -> store.map(value::applyAsDouble).orElse(Double.NaN))
        .description(meaning)
        .register(metrics);
  }

  @Override
  public void start() throws IOException {
    use(
        openFiles(() ->
            FormerCatalog.find(directory, signer, time)
                .orElseGet(() -> CatalogState.empty(group, History.first(time.random())))));
    // The new snapshot contains everything in the copy. Delete the copy, so that stale data is not
    // used if the snapshot is ever lost.
    if (directory.has(CatalogCopy.FILE)) {
      directory.delete(CatalogCopy.FILE);
      directory.delete(FormerCatalog.NODES);
      directory.sync();
    }
  }

  FileStore openFiles(FileStore.Beginning beginning) throws IOException {
    return FileStore.open(directory, group, logBytesMax, beginning);
  }

  /** Switches to another store. The caller closes the previous one. */
  void use(CatalogStore next) {
    store = Optional.of(next);
  }

  Optional<CatalogStore> current() {
    return store;
  }

  Optional<CatalogState> newest() {
    return store.flatMap(CatalogStore::newest);
  }

  /** Whether a server knows a later state than this one (rule J5). */
  boolean isOld(CatalogState state) {
    return later.find(state).isPresent();
  }

  /** Prepares an empty directory, so that the catalog begins a new history from this copy. */
  public static void beginWith(Directory directory, CatalogCopy copy, Optional<Signed> nodes)
      throws IOException {
    if (nodes.isPresent()) directory.publish(FormerCatalog.NODES, Cbor.write(nodes.get()));
    copy.store(directory);
  }

  /**
   * Whether the directory has a catalog, or a copy to start a catalog from. Changes nothing.
   *
   * @throws IOException naming the missing or damaged file
   */
  public static boolean isIn(Directory directory, String group) throws IOException {
    return FileStore.read(directory, group).isPresent() || CatalogCopy.load(directory).isPresent();
  }

  /**
   * Reads the directory's files into an unsigned copy. Empty if there are no files. Changes
   * nothing.
   *
   * @throws IOException naming the missing or damaged file
   */
  public static Optional<CatalogCopy> copyOf(Directory directory, String group, Instant now)
      throws IOException {
    Optional<CatalogState> state =
        RaftFiles.isIn(directory)
            ? new RaftFiles(directory).read().state()
            : FileStore.read(directory, group);
    return state.map(found -> new CatalogCopy(now, found.records()));
  }

  /**
   * The state of the catalog files in the directory. Empty if there are none. Changes nothing.
   *
   * @throws IOException naming the missing or damaged file
   */
  public static Optional<CatalogMark> markIn(Directory directory, String group) throws IOException {
    return FileStore.read(directory, group).map(CatalogState::mark);
  }

  @Override
  public Optional<CatalogMark> catalogMark() {
    return newest().map(CatalogState::mark);
  }

  @Override
  public Optional<Membership> membership() {
    return newest().map(CatalogState::membership);
  }

  CatalogCopy signedCopy(CatalogState state) {
    Reply.CatalogRecords records = state.records();
    return new CatalogCopy(
        time.now(), records.provenBy(signer.sign(Cbor.write(CatalogProof.of(records)))));
  }

  @Override
  public Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    requireGroup(peer);
    return switch (command) {
      case Command.ForCatalog asked -> {
        CommandRights.requireRole(peer, asked);
        if (asked instanceof Command.ReadCatalog read) hear(peer, read);
        Reply reply = decide(asked);
        yield asked instanceof Command.ReadCatalog read
                && reply instanceof Reply.CatalogRecords records
            ? missingPart(read, records)
            : reply;
      }
      case Command.ListVolumes _ -> new Reply.Volumes(List.of());
      case Command.ListOperations _ -> {
        CommandRights.requireRole(peer, command);
        yield new Reply.Operations(List.of());
      }
      default ->
          throw new RefusedException(
              RefusalCode.UNSUPPORTED,
              "a catalog does not support " + command.getClass().getSimpleName());
    };
  }

  /** The store also confirms a refusal, because a deposed leader's state may be out of date. */
  Reply decide(Command.ForCatalog command)
      throws RefusedException, IOException, InterruptedException {
    return store()
        .answer(state ->
            later
                .find(state)
                .filter(_ -> !(command instanceof Command.ReadCatalog))
                .map(refusal -> CatalogRules.refused(state, refusal))
                .orElseGet(() -> CatalogRules.decide(state, command, time.now(), signer)));
  }

  /** Reporting a state newer than ours blocks all changes, so it requires proof (rule U9). */
  private void hear(Peer peer, Command.ReadCatalog read) throws RefusedException {
    if (read.known().isEmpty()) return;
    CatalogMark known = read.known().get();
    boolean isTrue =
        catalogMark().filter(own -> own.continues(known)).isPresent()
            || read.proof().filter(proof -> signer.hasIssued(known, proof)).isPresent();
    if (isTrue) later.heard(peer, known);
    else LOG.warn("{} claims to have seen {}, but has no proof", peer.name(), known);
  }

  /** Omits the volumes if the requesting server's copy of them is up to date. */
  private Reply missingPart(Command.ReadCatalog read, Reply.CatalogRecords records) {
    Proof proof = proof(records);
    Reply.CatalogRecords proven = records.provenBy(proof.signed());
    return read.volumes().equals(Optional.of(proof.hashOfVolumes()))
        ? new Reply.SameVolumes(proven.withVolumes(List.of(), List.of()))
        : proven;
  }

  /** Cached, because many servers request the same state. */
  private Proof proof(Reply.CatalogRecords records) {
    CatalogMark mark = records.mark();
    Optional<Proof> known = newestProof;
    if (known.isPresent() && known.get().mark().equals(mark)) return known.get();
    CatalogProof content = CatalogProof.of(records);
    Proof proof = new Proof(mark, signer.sign(Cbor.write(content)), content.volumes());
    newestProof = Optional.of(proof);
    return proof;
  }

  private record Proof(CatalogMark mark, Signed signed, String hashOfVolumes) {}

  private CatalogStore store() throws RefusedException {
    return store.orElseThrow(
        () -> new RefusedException(RefusalCode.STARTING, "the catalog has not started yet"));
  }

  private void requireGroup(Peer peer) throws RefusedException {
    if (peer.group().equals(group)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_GROUP, "this catalog belongs to group " + group)
            .found("a certificate from group " + peer.group()));
  }

  /** Nothing to do: a change is durable before its reply is sent. */
  @Override
  public void stop() {
    Optional<CatalogStore> closing = store;
    store = Optional.empty();
    closing.ifPresent(CatalogStore::close);
  }
}
