package io.backstay.proxy;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
import io.backstay.server.RoleParts;
import io.backstay.space.Forecast;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Supplier;

/** A volume whose diffs pass through this proxy: its spool, and one sender per archive. */
final class OpenVolume {
  /** Number of sessions whose newest diff is remembered. At most two are received at a time. */
  private static final int SESSIONS_MAX = 100;

  private final String name;
  private final VolumeStore<ProxyVolume> store;
  private final RoleParts parts;
  private final Spool spool;
  private final SpoolDisk disk;
  private final Forecast forecast = new Forecast();
  private final Gate moved;
  private final Guard lock = new Guard();
  private final Map<String, WdiffSender> senders = new TreeMap<>();

  /** Senders for archives that no longer receive diffs from this proxy. */
  private final List<WdiffSender> former = new ArrayList<>();

  /** For each session, the newest diff received since this process started. */
  private final NavigableMap<Integer, Long> received = new ConcurrentSkipListMap<>();

  private volatile Optional<Idle> idle = Optional.empty();

  /** The sessions whose logs are being received: two while the target changes (rule R8). */
  private final NavigableSet<Integer> taking = new ConcurrentSkipListSet<>();

  private volatile Optional<Contradiction> contradiction = Optional.empty();
  private boolean closed;

  /** The storage server's report that a cut was still the newest at this time (rule M4). */
  record Idle(int session, long gid, Instant at) {}

  /**
   * Records that an archive has a conflicting log for this session and therefore refuses all the
   * session's diffs.
   *
   * @param code the refusal code to send to the storage server
   */
  private record Contradiction(int session, RefusalCode code, String found) {}

  OpenVolume(
      String name, RoleParts parts, VolumeStore<ProxyVolume> store, Spool spool, SpoolDisk disk) {
    this.disk = disk;
    this.name = name;
    this.parts = parts;
    this.store = store;
    this.spool = spool;
    this.moved = parts.time().gate();
  }

  String name() {
    return name;
  }

  Spool spool() {
    return spool;
  }

  /** A gate that opens when an archive accepts a diff. */
  Gate moved() {
    return moved;
  }

  /**
   * @throws RefusedException if the volume has since been cleared
   */
  ProtectionRecord record() throws RefusedException {
    return store
        .get(name)
        .record()
        .orElseThrow(() ->
            new RefusedException(RefusalCode.UNKNOWN_VOLUME, "no volume %s here".formatted(name)));
  }

  ProxyVolume known() {
    return store.get(name);
  }

  /** Version of the current record; 0 if the volume was cleared. */
  long recordVersion() {
    return known().record().map(ProtectionRecord::version).orElse(0L);
  }

  /** Switches to a newer record and its archives (rule M3). */
  void take(Signed newer, ProtectionRecord taken) throws RefusedException, IOException {
    if (!taken.volume().equals(name))
      throw new IOException(
          "received a record for %s instead of %s".formatted(taken.volume(), name));
    store.update(name, before -> before.record().isEmpty() ? before : before.under(newer, taken));
    send();
  }

  /** Starts or stops senders to match the current record's archives, then wakes every sender. */
  void send() throws RefusedException {
    List<String> archives = record().archives();
    locked(() -> {
      for (String archive : List.copyOf(senders.keySet()))
        if (!archives.contains(archive)) end(senders.remove(archive));
      for (String archive : closed ? List.<String>of() : archives)
        senders.computeIfAbsent(archive, to -> WdiffSender.begin(parts, this, to));
      return true;
    });
    for (String archive : archives) spool.arrivals(archive).open();
  }

  private void end(WdiffSender sender) {
    sender.stop();
    former.removeIf(WdiffSender::hasEnded);
    former.add(sender);
  }

  /** Whether the archive is currently accepting diffs. */
  boolean takes(String archive) {
    WdiffSender sender = locked(() -> senders.get(archive));
    return sender != null && !sender.isFailing();
  }

  boolean isDiskHalfFull() {
    return disk.isHalfFull();
  }

  /** Call this every few seconds. */
  void sample() {
    spool.sample(forecast);
  }

  /** The spool's growth in bytes per second. While any sender is failing, this is the inflow. */
  long growth() {
    return forecast.growth(all().stream().anyMatch(WdiffSender::isFailing));
  }

  private <T> T locked(Supplier<T> action) {
    try (var _ = lock.hold()) {
      return action.get();
    }
  }

  /**
   * Whether the proxy already has the interval; if so, it is not stored again (invariant 5).
   *
   * @throws RefusedException if the interval's gids belong to another part of the log (rule M1)
   */
  boolean has(Interval interval) throws RefusedException, IOException {
    Optional<SpooledDiff> known =
        spool.find(new DiffId(interval.session().number(), interval.end().gid()));
    if (known.isEmpty()) return false;
    SpooledDiff diff = known.get();
    boolean same =
        interval.begin().hasMark(diff.beginMark()) && interval.end().hasMark(diff.end().mark());
    if (same) return true;
    throw new RefusedException(
        Refusal.of(RefusalCode.LOG_DIVERGED, "these gids belong to a different part of the log")
            .attempted(
                "receive the log from %s to %s for %s"
                    .formatted(interval.begin(), interval.end(), name))
            .found(diff.toString()));
  }

  /** Saves an archive's refusal, to be reported on the next transfer of this session's log. */
  void contradicted(int session, RefusalCode code, String found) {
    contradiction = Optional.of(new Contradiction(session, code, found));
    moved.open();
  }

  /** The refusal for the storage server, if an archive has a conflicting log for the session. */
  Optional<Refusal> contradiction(int session) {
    return contradiction
        .filter(one -> one.session() == session)
        .map(one ->
            Refusal.of(one.code(), "an archive has a different log for this session")
                .attempted("receive log session %d for %s".formatted(session, name))
                .found(one.found()));
  }

  void received(int session, long gid) {
    received.put(session, gid);
    if (received.size() > SESSIONS_MAX) received.pollFirstEntry();
    moved.open();
  }

  void idle(int session, long gid, Instant at) {
    idle = Optional.of(new Idle(session, gid, at));
    for (String archive : locked(() -> List.copyOf(senders.keySet())))
      spool.arrivals(archive).open();
  }

  Optional<Idle> idle() {
    return idle;
  }

  /** The gid up to which all diffs received for the session have reached all archives. */
  Optional<Long> archivedUpTo(int session) {
    return Optional.ofNullable(received.get(session)).map(gid -> spool.archivedUpTo(session, gid));
  }

  void kick() {
    all().forEach(WdiffSender::kick);
  }

  private List<WdiffSender> all() {
    return locked(() -> List.copyOf(senders.values()));
  }

  /** Stops the senders and waits for them to exit. */
  void close() throws InterruptedException {
    locked(() -> closed = true);
    List<WdiffSender> all = all();
    all.forEach(WdiffSender::stop);
    for (WdiffSender sender : all) sender.join();
    for (WdiffSender sender : locked(() -> List.copyOf(former))) sender.join();
  }

  void taking(int session) {
    taking.add(session);
  }

  /** Called after a transfer, once everything received for the session is in the spool. */
  void takingNoMore(int session) {
    taking.remove(session);
  }

  Reply.SpoolFacts facts() {
    // Read 'taking' before the spool: a transfer leaves that set only after its diffs are spooled.
    Optional<Integer> now = taking.stream().findFirst();
    return new Reply.SpoolFacts(
        spool.count(),
        spool.bytes(),
        received.values().stream().max(Long::compare),
        spool.files().setAsideCount(),
        deliveries(),
        now,
        disk.secondsToFull());
  }

  List<Reply.Delivery> deliveries() {
    return all().stream().map(WdiffSender::facts).toList();
  }
}
