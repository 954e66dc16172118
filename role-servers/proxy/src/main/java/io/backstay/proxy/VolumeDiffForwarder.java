package io.backstay.proxy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.space.FillForecast;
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
final class VolumeDiffForwarder {
  /** Number of sessions whose newest diff is remembered. At most two are received at a time. */
  private static final int SESSIONS_MAX = 100;

  private final String name;
  private final VolumeMetadataStore<ProxyVolumeMetadata> store;
  private final ServerContext context;
  private final Spool spool;
  private final SpoolDiskUsage disk;
  private final FillForecast forecast = new FillForecast();
  private final WakeSignal progressSignal;
  private final CloseableLock lock = new CloseableLock();
  private final Map<String, WdiffSender> senders = new TreeMap<>();

  /** Senders for archives that no longer receive diffs from this proxy. */
  private final List<WdiffSender> retiredSenders = new ArrayList<>();

  /** For each session, the newest diff received since this process started. */
  private final NavigableMap<Integer, Long> receivedGids = new ConcurrentSkipListMap<>();

  private volatile Optional<IdleReport> idleReport = Optional.empty();

  /** The sessions whose logs are being received: two while the target changes. */
  private final NavigableSet<Integer> receivingSessions = new ConcurrentSkipListSet<>();

  private volatile Optional<SessionConflict> sessionConflict = Optional.empty();
  private boolean closed;

  /** The storage server's report that a cut was still the newest at this time. */
  record IdleReport(int session, long gid, Instant at) {}

  /**
   * Records that an archive has a conflicting log for this session and therefore refuses all the
   * session's diffs.
   *
   * @param code the refusal code to send to the storage server
   */
  private record SessionConflict(int session, ErrorCode code, String found) {}

  VolumeDiffForwarder(
      String name,
      ServerContext context,
      VolumeMetadataStore<ProxyVolumeMetadata> store,
      Spool spool,
      SpoolDiskUsage disk) {
    this.disk = disk;
    this.name = name;
    this.context = context;
    this.store = store;
    this.spool = spool;
    this.progressSignal = context.env().newSignal();
  }

  String name() {
    return name;
  }

  Spool spool() {
    return spool;
  }

  /** Returns the object to wait on until an archive accepts a diff. */
  WakeSignal progressSignal() {
    return progressSignal;
  }

  /**
   * @throws BackstayException if the volume has since been deleted
   */
  VolumeRecord record() throws BackstayException {
    return store
        .get(name)
        .record()
        .orElseThrow(() -> ErrorCode.UNKNOWN_VOLUME.exception("no volume %s here".formatted(name)));
  }

  ProxyVolumeMetadata metadata() {
    return store.get(name);
  }

  /** Version of the current record; 0 if the volume was deleted. */
  long recordVersion() {
    return metadata().record().map(VolumeRecord::version).orElse(0L);
  }

  /** Switches to a newer record and its archives. */
  void updateRecord(SignedContent newer, VolumeRecord taken) throws BackstayException, IOException {
    if (!taken.volume().equals(name))
      throw new IOException(
          "received a record for %s instead of %s".formatted(taken.volume(), name));
    store.update(
        name,
        before -> before.record().isEmpty() ? before : before.withRecordIfNewer(newer, taken));
    refreshSenders();
  }

  /** Starts or stops senders to match the current record's archives, then wakes every sender. */
  void refreshSenders() throws BackstayException {
    List<String> archives = record().archives();
    locked(() -> {
      for (String archive : List.copyOf(senders.keySet()))
        if (!archives.contains(archive)) retire(senders.remove(archive));
      for (String archive : closed ? List.<String>of() : archives)
        senders.computeIfAbsent(archive, to -> WdiffSender.start(context, this, to));
      return true;
    });
    for (String archive : archives) spool.arrivalSignal(archive).signal();
  }

  private void retire(WdiffSender sender) {
    sender.stop();
    retiredSenders.removeIf(WdiffSender::hasEnded);
    retiredSenders.add(sender);
  }

  /** Whether the archive is currently accepting diffs. */
  boolean isArchiveAccepting(String archive) {
    WdiffSender sender = locked(() -> senders.get(archive));
    return sender != null && !sender.isFailing();
  }

  boolean isDiskHalfFull() {
    return disk.isHalfFull();
  }

  /** Call this every few seconds. */
  void sampleGrowth() {
    spool.sampleGrowth(forecast);
  }

  /** The spool's growth in bytes per second. While any sender is failing, this is the inflow. */
  long growthRate() {
    return forecast.growthRate(allSenders().stream().anyMatch(WdiffSender::isFailing));
  }

  private <T> T locked(Supplier<T> action) {
    try (var _ = lock.acquire()) {
      return action.get();
    }
  }

  /**
   * Whether the proxy already has the interval; if so, it is not stored again (invariant 5).
   *
   * @throws BackstayException if the interval's gids belong to another part of the log
   */
  boolean hasInterval(LogInterval interval) throws BackstayException, IOException {
    Optional<SpooledDiff> known =
        spool.find(new DiffId(interval.session().number(), interval.end().gid()));
    if (known.isEmpty()) return false;
    SpooledDiff diff = known.get();
    boolean same =
        interval.begin().hasFingerprint(diff.beginMark())
            && interval.end().hasFingerprint(diff.end().fingerprint());
    if (same) return true;
    throw ErrorCode.LOG_DIVERGED
        .exception("these gids belong to a different part of the log")
        .attempted(
            "receive the log from %s to %s for %s"
                .formatted(interval.begin(), interval.end(), name))
        .found(diff.toString());
  }

  /** Saves an archive's refusal, to be reported on the next transfer of this session's log. */
  void recordConflict(int session, ErrorCode code, String found) {
    sessionConflict = Optional.of(new SessionConflict(session, code, found));
    progressSignal.signal();
  }

  /** The refusal for the storage server, if an archive has a conflicting log for the session. */
  Optional<ErrorInfo> conflictError(int session) {
    return sessionConflict
        .filter(conflict -> conflict.session() == session)
        .map(conflict ->
            ErrorInfo.of(conflict.code(), "an archive has a different log for this session")
                .attempted("receive log session %d for %s".formatted(session, name))
                .found(conflict.found()));
  }

  void recordReceived(int session, long gid) {
    receivedGids.put(session, gid);
    if (receivedGids.size() > SESSIONS_MAX) receivedGids.pollFirstEntry();
    progressSignal.signal();
  }

  void recordIdle(int session, long gid, Instant at) {
    idleReport = Optional.of(new IdleReport(session, gid, at));
    for (String archive : locked(() -> List.copyOf(senders.keySet())))
      spool.arrivalSignal(archive).signal();
  }

  Optional<IdleReport> idleReport() {
    return idleReport;
  }

  /** The gid up to which all diffs received for the session have reached all archives. */
  Optional<Long> archivedUpTo(int session) {
    return Optional.ofNullable(receivedGids.get(session))
        .map(gid -> spool.archivedUpTo(session, gid));
  }

  void kick() {
    allSenders().forEach(WdiffSender::kick);
  }

  private List<WdiffSender> allSenders() {
    return locked(() -> List.copyOf(senders.values()));
  }

  /** Stops the senders and waits for them to exit. */
  void close() throws InterruptedException {
    locked(() -> closed = true);
    List<WdiffSender> all = allSenders();
    all.forEach(WdiffSender::stop);
    for (WdiffSender sender : all) sender.join();
    for (WdiffSender sender : locked(() -> List.copyOf(retiredSenders))) sender.join();
  }

  void beginReceiving(int session) {
    receivingSessions.add(session);
  }

  /** Called after a transfer, once everything received for the session is in the spool. */
  void endReceiving(int session) {
    receivingSessions.remove(session);
  }

  Reply.SpoolInfo spoolInfo() {
    // Read receivingSessions before the spool: a transfer leaves that set only after its diffs are
    // spooled.
    Optional<Integer> now = receivingSessions.stream().findFirst();
    return new Reply.SpoolInfo(
        spool.count(),
        spool.bytes(),
        receivedGids.values().stream().max(Long::compare),
        spool.files().quarantineCount(),
        deliveries(),
        now,
        disk.secondsToFull());
  }

  List<Reply.DiffDeliveryInfo> deliveries() {
    return allSenders().stream().map(WdiffSender::deliveryInfo).toList();
  }
}
