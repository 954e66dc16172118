package io.backstay.server;

import io.backstay.model.CatalogMark;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Revocations;
import io.backstay.model.Signed;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogFacts;
import io.backstay.wire.CatalogProof;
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
 * otherwise from the last durable copy (rule K1). Each record's signature is checked in both cases.
 * Thread-safe: one thread queries at a time, and the others share its result.
 *
 * <p>The copy is replaced only by a state that descends from it (rule J3). Any other state suggests
 * that the catalog was rolled back or started empty, or that this server was part of a rehearsal.
 * In that case, the copy stays in use until an operator decides.
 */
final class KnownCatalog {
  private static final Logger LOG = LoggerFactory.getLogger(KnownCatalog.class);
  private static final Duration REPLY_LIMIT = Duration.ofSeconds(10);

  /** An unchanged copy is rewritten only if it is older than this. */
  private static final Duration COPY_AGE_MAX = Duration.ofMinutes(1);

  private final String group;
  private final CatalogLeader leader;
  private final LinePool lines;
  private final RecordCheck records;
  private final Directory directory;
  private final Time time;

  private final Guard lock = new Guard();
  private volatile Optional<CatalogView> newest = Optional.empty();

  private Instant copied = Instant.MIN;

  /**
   * The records behind {@link #newest}, and their lazily computed hash. Written under the lock;
   * {@link #copy} reads the records without it.
   */
  private volatile Optional<Reply.CatalogRecords> held = Optional.empty();

  private Optional<String> hashOfVolumes = Optional.empty();

  /** Caches signature checks, which dominate the read time. Few records change between reads. */
  private volatile Map<Signed, ProtectionRecord> checked = Map.of();

  private volatile boolean unreachable;
  private volatile Supplier<Optional<CatalogCopy>> fallback = Optional::empty;

  /** The catalog's state, if that state does not descend from our copy. */
  private volatile Optional<CatalogMark> other = Optional.empty();

  KnownCatalog(
      String group,
      String address,
      GroupDialer dialer,
      LinePool lines,
      RecordCheck records,
      Directory directory,
      Time time)
      throws IOException {
    this.group = group;
    this.leader = new CatalogLeader(address, dialer, lines, this::membership, time);
    this.lines = lines;
    this.records = records;
    this.directory = directory;
    this.time = time;
    loadCopy();
  }

  private void loadCopy() throws IOException {
    Optional<CatalogCopy> copy = CatalogCopy.load(directory);
    if (copy.isEmpty()) return;
    try {
      newest = Optional.of(verified(copy.get()));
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
  void calledFrom(String host) {
    leader.calledFrom(host);
  }

  /** Name of a single node. Empty until the first successful contact. */
  Optional<String> name() {
    return leader.name();
  }

  Membership membership() {
    return newest.map(CatalogView::membership).orElse(Membership.UNKNOWN);
  }

  Optional<CatalogCopy> copy() {
    return held.flatMap(records -> newest.map(view -> new CatalogCopy(view.confirmed(), records)));
  }

  /** Whether the last {@link #read} had to fall back on the local copy. */
  boolean isUnreachable() {
    return unreachable;
  }

  /** The state of our copy, plus the catalog's state if it has diverged. No remote call. */
  Optional<CatalogFacts> facts() {
    return newest.map(view -> new CatalogFacts(view.mark(), other));
  }

  /** See {@link RemoteServers#follow}: an operator has declared the catalog's state correct. */
  void follow(String history, RemoteServers.Leaving leave)
      throws RefusedException, IOException, InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      Reply reply = ask(new Command.ReadCatalog(), REPLY_LIMIT);
      if (!(reply instanceof Reply.CatalogRecords records)
          || !records.mark().history().id().equals(history))
        throw new RefusedException(
            Refusal.of(RefusalCode.VERSION_CONFLICT, "the catalog is not following that history")
                .attempted("follow history " + history)
                .next("run 'backstay doctor' to check the current state, then retry if needed"));
      CatalogCopy copy = new CatalogCopy(time.now(), records);
      requireProven(records, () -> CatalogProof.of(records));
      CatalogView view = verified(copy);
      leave.to(view);
      copy.store(directory);
      newest = Optional.of(view);
      held = Optional.of(records);
      hashOfVolumes = Optional.empty();
      copied = copy.confirmed();
      other = Optional.empty();
      lines.closeIdle();
    }
  }

  /** The newest known records. Does not ask the catalog. */
  Optional<CatalogView> newest() {
    return newest;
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
      Optional<Signed> proof = held.flatMap(Reply.CatalogRecords::proof);
      CatalogView view =
          taken(ask(new Command.ReadCatalog(known(), proof, hashOfVolumes), REPLY_LIMIT));
      if (unreachable) LOG.info("the catalog at {} is available again", address());
      unreachable = false;
      return view;
    } catch (RefusedException e) {
      return lastKnown("%s: %s".formatted(e.refusal().message(), e.refusal().found()), e);
    } catch (IOException e) {
      return lastKnown(e.getMessage(), e);
    } finally {
      lock.unlock();
    }
  }

  Reply ask(Command command, Duration limit)
      throws RefusedException, UnreachableException, InterruptedException {
    return leader.ask(command, limit);
  }

  private CatalogView taken(Reply reply) throws RefusedException, IOException {
    return switch (reply) {
      case Reply.CatalogRecords records -> {
        requireProven(records, () -> CatalogProof.of(records));
        requireNewer(records.mark());
        CatalogCopy copy = new CatalogCopy(time.now(), records);
        CatalogView view = verified(copy);
        keep(copy, view);
        hashOfVolumes = Optional.empty();
        yield view;
      }
      case Reply.SameVolumes(Reply.CatalogRecords rest) when held.isPresent() -> {
        // Usually nothing has changed, and the signature has been checked before.
        if (!rest.equals(held.get().withVolumes(List.of(), List.of())))
          requireProven(rest, () -> CatalogProof.of(rest, hashOfVolumes.orElseThrow()));
        requireNewer(rest.mark());
        requireGroup(rest);
        CatalogCopy copy =
            new CatalogCopy(
                time.now(), rest.withVolumes(held.get().protections(), held.get().paths()));
        CatalogView before = newest.orElseThrow();
        CatalogView view = view(copy, before.volumes(), before.signed());
        keep(copy, view);
        yield view;
      }
      case Reply.Refused refused -> throw new RefusedException(refused.refusal());
      case Reply other ->
          throw new IOException("the catalog replied with a " + other.getClass().getSimpleName());
    };
  }

  private void requireProven(Reply.CatalogRecords given, Supplier<CatalogProof> expected)
      throws RefusedException {
    records.checkCatalog(given, expected, newest.flatMap(CatalogView::nodes));
  }

  private void requireNewer(CatalogMark offered) throws RefusedException {
    Optional<CatalogMark> lacking = known().filter(mine -> !offered.continues(mine));
    other = lacking.map(_ -> offered);
    if (lacking.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.HISTORY_DIVERGED,
                "the catalog is missing changes that this server has already seen")
            .found("%s instead of %s".formatted(offered, lacking.get())));
  }

  private void requireGroup(Reply.CatalogRecords given) throws IOException {
    if (!given.group().equals(group))
      throw new IOException("the catalog belongs to group " + given.group() + ", ours is " + group);
  }

  private CatalogView verified(CatalogCopy copy) throws IOException {
    Reply.CatalogRecords given = copy.records();
    requireGroup(given);
    Map<String, ProtectionRecord> volumes = new HashMap<>();
    Map<String, Signed> signed = new HashMap<>();
    Map<Signed, ProtectionRecord> trusted = new HashMap<>();
    for (Signed protection : given.protections()) {
      try {
        ProtectionRecord known = checked.get(protection);
        ProtectionRecord record = known != null ? known : records.check(protection);
        trusted.put(protection, record);
        volumes.put(record.volume(), record);
        signed.put(record.volume(), protection);
      } catch (RefusedException e) {
        throw new IOException(
            "a catalog record cannot be trusted: %s: %s"
                .formatted(e.refusal().message(), e.refusal().found()),
            e);
      }
    }
    checked = trusted;
    return view(copy, volumes, signed);
  }

  private static CatalogView view(
      CatalogCopy copy, Map<String, ProtectionRecord> volumes, Map<String, Signed> signed)
      throws IOException {
    Reply.CatalogRecords given = copy.records();
    return new CatalogView(
        given.mark(),
        given.group(),
        copy.confirmed(),
        given.servers(),
        volumes,
        signed,
        given.reservations(),
        given.paths(),
        given.revocations().orElse(Revocations.NONE),
        false,
        given.membership().list(),
        given.active());
  }

  private Optional<CatalogMark> known() {
    return newest.map(CatalogView::mark);
  }

  private void keep(CatalogCopy copy, CatalogView view) {
    boolean same = known().equals(Optional.of(view.mark()));
    // Connections remember the history in which they were opened.
    if (known().filter(mine -> !mine.history().id().equals(view.mark().history().id())).isPresent())
      lines.closeIdle();
    newest = Optional.of(view);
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
  void fallBackOn(Supplier<Optional<CatalogCopy>> copies) {
    fallback = copies;
  }

  private void takeNewerCopy() {
    Optional<CatalogCopy> copy =
        fallback.get().filter(value -> known().map(value.records().mark()::continues).orElse(true));
    if (copy.isEmpty()
        || newest
            .filter(own ->
                own.mark().equals(copy.get().records().mark())
                    && own.confirmed().isAfter(copy.get().confirmed()))
            .isPresent()) return;
    try {
      keep(copy.get(), verified(copy.get()));
      hashOfVolumes = Optional.empty();
    } catch (IOException e) {
      LOG.warn("ignoring another copy of the catalog: {}", e.getMessage());
    }
  }

  private CatalogView lastKnown(String reason, Exception cause) throws UnreachableException {
    if (!unreachable) takeNewerCopy();
    CatalogView last =
        newest.orElseThrow(() ->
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
    return last.asCopy();
  }
}
