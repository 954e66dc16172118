package io.backstay.server;

import io.backstay.model.CatalogMark;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogFacts;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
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
 * Gives this process the records of the catalog: from the catalog server if it answers, otherwise
 * from the last durable copy (rule K1). The signature of each record is checked in both cases.
 * Thread-safe: one thread asks at a time, and the others use its answer.
 *
 * <p>A copy is only replaced by a state that continues it (rule J3). If the catalog has another
 * state, it may have been replaced by an older copy or started empty, or this server may come from
 * a rehearsal. So the copy stays in use until a person decides.
 */
final class KnownCatalog {
  private static final Logger LOG = LoggerFactory.getLogger(KnownCatalog.class);
  private static final Duration REPLY_LIMIT = Duration.ofSeconds(10);

  /** An unchanged copy is written again only if it is older than this. */
  private static final Duration COPY_AGE_MAX = Duration.ofMinutes(1);

  private final String group;
  private final CatalogAddresses addresses;
  private final LinePool lines;
  private final RecordCheck records;
  private final Directory directory;
  private final Time time;

  private final Guard lock = new Guard();
  private volatile Optional<CatalogView> newest = Optional.empty();

  private volatile Optional<String> name = Optional.empty();
  private Instant copied = Instant.MIN;

  /** The records behind {@link #newest}, and their hash once it was needed. Guarded by the lock. */
  private Optional<Reply.CatalogRecords> held = Optional.empty();

  private Optional<String> hashOfVolumes = Optional.empty();

  /**
   * The results of earlier checks. Signatures take most of the time, and few records change between
   * two reads.
   */
  private volatile Map<Signed, ProtectionRecord> checked = Map.of();

  private volatile boolean away;
  private volatile Supplier<Optional<CatalogCopy>> fallback = Optional::empty;

  /** The catalog's state, if it does not continue the copy. */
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
    this.addresses = new CatalogAddresses(address, dialer);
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
      LOG.warn("the copy of the catalog is not used: {}", e.getMessage());
    }
  }

  String address() {
    return addresses.current();
  }

  /** The catalog called from this host, so it may listen there. */
  void calledFrom(String host) {
    addresses.calledFrom(host);
  }

  /** Name of the catalog server. Empty until it was reached once. */
  Optional<String> name() {
    return name;
  }

  /** Whether the last {@link #read} returned the copy. */
  boolean isAway() {
    return away;
  }

  /**
   * The state that this server has, and that of the catalog if it is another one. Does not ask the
   * catalog.
   */
  Optional<CatalogFacts> facts() {
    return newest.map(view -> new CatalogFacts(view.mark(), other));
  }

  /** As {@link RemoteServers#follow}: a person has decided that the catalog's state is right. */
  void follow(String history, RemoteServers.Leaving leave)
      throws RefusedException, IOException, InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      Reply reply = ask(new Command.ReadCatalog(), REPLY_LIMIT);
      if (!(reply instanceof Reply.CatalogRecords records)
          || !records.mark().history().id().equals(history))
        throw new RefusedException(
            Refusal.of(RefusalCode.VERSION_CONFLICT, "the catalog is not in that history")
                .attempted("follow history " + history)
                .next("see 'backstay doctor', and decide again"));
      CatalogCopy copy = new CatalogCopy(time.now(), records);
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
   * @throws UnreachableException if there is neither
   */
  CatalogView read() throws UnreachableException, InterruptedException {
    lock.lockInterruptibly();
    try {
      if (hashOfVolumes.isEmpty()) hashOfVolumes = held.map(Reply.CatalogRecords::hashOfVolumes);
      Optional<Signed> proof = held.flatMap(Reply.CatalogRecords::proof);
      CatalogView view =
          taken(ask(new Command.ReadCatalog(known(), proof, hashOfVolumes), REPLY_LIMIT));
      if (away) LOG.info("the catalog at {} is used again", address());
      away = false;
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
    return lines.ask("the catalog at " + address(), this::open, command, limit);
  }

  private Channel open() throws RefusedException, UnreachableException, InterruptedException {
    Channel channel = addresses.open(newest.map(CatalogView::servers).orElse(List.of()));
    name = Optional.of(channel.peer().name());
    return channel;
  }

  private CatalogView taken(Reply reply) throws RefusedException, IOException {
    return switch (reply) {
      case Reply.CatalogRecords records -> {
        requireNewer(records.mark());
        CatalogCopy copy = new CatalogCopy(time.now(), records);
        CatalogView view = verified(copy);
        keep(copy, view);
        hashOfVolumes = Optional.empty();
        yield view;
      }
      case Reply.SameVolumes(Reply.CatalogRecords rest) when held.isPresent() -> {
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
          throw new IOException("it answered with a " + other.getClass().getSimpleName());
    };
  }

  private void requireNewer(CatalogMark offered) throws RefusedException {
    Optional<CatalogMark> lacking = known().filter(mine -> !offered.continues(mine));
    other = lacking.map(_ -> offered);
    if (lacking.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.OTHER_HISTORY, "it lacks changes that this server knows")
            .found("%s instead of %s".formatted(offered, lacking.get())));
  }

  private void requireGroup(Reply.CatalogRecords given) throws IOException {
    if (!given.group().equals(group))
      throw new IOException("it is the catalog of group " + given.group() + ", ours is " + group);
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
            "one of its records cannot be trusted: %s: %s"
                .formatted(e.refusal().message(), e.refusal().found()),
            e);
      }
    }
    checked = trusted;
    return view(copy, volumes, signed);
  }

  private static CatalogView view(
      CatalogCopy copy, Map<String, ProtectionRecord> volumes, Map<String, Signed> signed) {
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
        false);
  }

  private Optional<CatalogMark> known() {
    return newest.map(CatalogView::mark);
  }

  private void keep(CatalogCopy copy, CatalogView view) {
    boolean same = known().equals(Optional.of(view.mark()));
    newest = Optional.of(view);
    held = Optional.of(copy.records());
    boolean stale = copied.isBefore(copy.confirmed().minus(COPY_AGE_MAX));
    if (same && !stale) return;
    try {
      copy.store(directory);
      copied = copy.confirmed();
    } catch (IOException e) {
      // The request can be answered without the copy. The next change tries again.
      LOG.warn("the copy of the catalog in {} was not updated", directory.description(), e);
    }
  }

  /** Sets where else to look for a copy when the catalog does not answer. */
  void fallBackOn(Supplier<Optional<CatalogCopy>> copies) {
    fallback = copies;
  }

  private void takeNewerCopy() {
    Optional<CatalogCopy> copy =
        fallback.get().filter(its -> known().map(its.records().mark()::continues).orElse(true));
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
      LOG.warn("another copy of the catalog is not used: {}", e.getMessage());
    }
  }

  private CatalogView lastKnown(String reason, Exception cause) throws UnreachableException {
    if (!away) takeNewerCopy();
    CatalogView last =
        newest.orElseThrow(() ->
            new UnreachableException(
                "the catalog at %s was never reached from here: %s".formatted(address(), reason),
                cause));
    if (!away) {
      LOG.warn(
          "the catalog at {} cannot be used ({}); using its copy of {}",
          address(),
          reason,
          last.confirmed());
    }
    away = true;
    return last.asCopy();
  }
}
