package io.backstay.storage;

import io.backstay.model.Cut;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ReleaseOn;
import io.backstay.model.Session;
import io.backstay.model.Signed;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.CutFeed;
import io.backstay.storage.log.LogExtract;
import io.backstay.storage.log.LogPosition;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.transfer.Pace;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.PackHeader;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.Condition;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The storage server's side of the protocol described in {@link Message.OpenWlog}. */
final class WlogConversation {
  private static final Logger LOG = LoggerFactory.getLogger(WlogConversation.class);

  /** Maximum number of intervals in flight. Each is at most 32 MiB plus one pack. */
  private static final int IN_FLIGHT = 4;

  private static final Duration LOOK = Duration.ofSeconds(1);

  /** How often to report that the volume is idle (rule M4). */
  private static final Duration IDLE_EVERY = Duration.ofSeconds(5);

  /** How often a paused transfer checks whether the write burst is over. */
  private static final Duration YIELD = Duration.ofMillis(2);

  /** Maximum time for which write bursts may delay an interval. */
  private static final Duration YIELD_MOST = Duration.ofSeconds(1);

  /** State shared by all conversations of one sender. */
  record Context(
      RoleParts parts,
      StoredRecords records,
      LoggedVolume log,
      BufferPool buffers,
      WlogState state,
      SessionCheck check,
      ProxyChoice choice) {}

  private final Context context;
  private final StoredRecords records;
  private final LoggedVolume log;
  private final WlogState state;
  private final Channel channel;
  private final LogExtract extract;
  private final Session session;
  private final CutFeed feed;
  private final Time time;
  private final Pace pace;

  private final Guard lock = new Guard();
  private final Condition answered = lock.newCondition();
  private final ArrayDeque<Cut> inFlight = new ArrayDeque<>();
  private final UnarchivedCuts unarchived = new UnarchivedCuts();
  private Optional<IOException> over = Optional.empty();
  private volatile boolean hasBetterProxy;
  private boolean moved;
  private long recordVersion;
  private Cut last;
  private long idleNanos;
  private long yieldUntil;

  /**
   * @param from start of the first interval
   */
  WlogConversation(
      Context context, Channel channel, LogExtract extract, Session session, Cut from) {
    this.context = context;
    this.records = context.records();
    this.log = context.log();
    this.state = context.state();
    this.channel = channel;
    this.extract = extract;
    this.session = session;
    this.last = from;
    this.feed = log.feed();
    this.time = context.parts().time();
    this.pace = new Pace(time, () -> isLogHalfFull() ? 0 : records.shipping().bytesPerSecondMax());
  }

  /** Exchanges records; both sides keep the newer one (rule M3). */
  void open() throws RefusedException, IOException, InterruptedException {
    recordVersion = currentRecordVersion();
    Signed record = records.signed().orElseThrow(() -> new IOException("the volume has no record"));
    channel.send(
        Frame.of(new Message.OpenWlog(record, session, extract.salt(), LogLayout.LOG_BLOCK)));
    switch (channel.receive().message()) {
      case Message.WlogReady(Optional<Signed> newer) -> {
        if (newer.isPresent()) records.take(newer.get());
      }
      case Message.Answer(Reply.Refused refused) -> throw new RefusedException(refused.refusal());
      case Message other ->
          throw new IOException("unexpected reply when opening a log: " + other.words());
    }
    time.fork("wlog answers", this::receive);
  }

  /**
   * Sends intervals until the session or the connection ends, the volume gets a new record, or a
   * better proxy is available.
   *
   * @return whether the proxy has stored any log
   */
  boolean untilOver(String proxy) throws IOException, InterruptedException {
    Gate ended = time.gate();
    if (records.shipping().proxies().size() > 1)
      time.fork("choose a proxy for " + log.name(), () -> watchProxies(proxy, ended));
    try {
      sendAll();
    } finally {
      ended.open();
    }
    if (!state.isStopped()) awaitInFlight(0);
    return moved;
  }

  private void watchProxies(String current, Gate ended) {
    try {
      hasBetterProxy = context.choice().awaitBetterThan(current, ended);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void sendAll() throws IOException, InterruptedException {
    while (!state.isStopped() && isCurrent() && !hasBetterProxy) {
      requireOpen();
      context.check().askAgain(session);
      Optional<Cut> next = feed.after(last);
      if (next.isPresent()) {
        send(last, next.get());
        last = next.get();
        idleNanos = time.nanos();
      } else {
        if (nothingInFlight()) taken();
        feed.recorded().await(LOOK);
        sayIdle();
      }
    }
  }

  private boolean isCurrent() {
    return feed.session().equals(Optional.of(session))
        && currentRecordVersion() == recordVersion
        && !context.check().isContradicted();
  }

  /** The record's current version. A conversation based on an older version ends (rule M3). */
  private long currentRecordVersion() {
    return records.record().map(ProtectionRecord::version).orElse(0L);
  }

  private void send(Cut begin, Cut end) throws IOException, InterruptedException {
    awaitInFlight(IN_FLIGHT - 1);
    try (var _ = lock.hold()) {
      inFlight.add(end);
    }
    Duration age = Duration.between(end.time(), time.now());
    yieldUntil =
        time.nanos() + Math.clamp(YIELD_MOST.minus(age).toNanos(), 0, YIELD_MOST.toNanos());
    say(Frame.of(new Message.WlogInterval(begin, end)));
    try {
      for (long lsid = begin.lsid(); lsid < end.lsid(); ) lsid = sendStretch(lsid, end.lsid());
    } catch (MalformedLogException e) {
      awaitInFlight(1); // the earlier intervals are intact
      throw e;
    }
  }

  /**
   * @return the start of the next part
   */
  private long sendStretch(long lsid, long endLsid) throws IOException, InterruptedException {
    while (writersGoFirst() && time.nanos() < yieldUntil) time.sleep(YIELD);
    BufferPool.Lease lease = context.buffers().take();
    Payload payload;
    long next;
    try {
      List<PackHeader> packs = extract.read(lsid, endLsid, lease.buffer());
      next = packs.getLast().nextLsid();
      payload = Payload.of(lease.buffer(), lease::close);
    } catch (IOException | RuntimeException e) {
      lease.close();
      throw e;
    }
    try {
      pace.await(payload.sizeBytes(), state::isStopped);
    } catch (InterruptedException e) {
      payload.close();
      throw e;
    }
    say(new Frame(new Message.WlogPacks(lsid), payload));
    return next;
  }

  /** Whether to pause for a write burst. Pausing is allowed only while the log has ample space. */
  private boolean writersGoFirst() {
    return log.isPressed() && !isLogHalfFull();
  }

  /** Whether the log is so full that it must be sent without a rate limit (rule P16). */
  private boolean isLogHalfFull() {
    LogPosition now = log.position();
    return now.latest() - now.oldest() >= now.capacityBlocks() / 2;
  }

  /** If the proxy has disconnected, waits for its last message to find out why. */
  private void say(Frame frame) throws IOException, InterruptedException {
    try {
      channel.send(frame);
    } catch (ChannelClosedException e) {
      throw whyOver();
    }
  }

  private IOException whyOver() throws InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      while (over.isEmpty()) answered.await();
      return over.get();
    }
  }

  private void awaitInFlight(int most) throws IOException, InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      while (inFlight.size() > most && over.isEmpty()) answered.await();
      if (over.isPresent()) throw over.get();
    }
  }

  private boolean nothingInFlight() {
    try (var _ = lock.hold()) {
      return inFlight.isEmpty();
    }
  }

  private void requireOpen() throws IOException {
    try (var _ = lock.hold()) {
      if (over.isPresent()) throw over.get();
    }
  }

  /**
   * Reports an idle volume, so that its newest point does not age (rule M4). This needs evidence
   * that nothing was written since the newest cut.
   */
  private void sayIdle() throws IOException, InterruptedException {
    if (time.nanos() - idleNanos < IDLE_EVERY.toNanos()) return;
    if (!nothingInFlight()) return;
    Optional<Instant> quiet = feed.quietSince(last);
    if (quiet.isEmpty()) return;
    idleNanos = time.nanos();
    say(Frame.of(new Message.WlogIdle(session.number(), last.gid(), quiet.get())));
  }

  // ---- the receiving thread

  private void receive() {
    try {
      while (true) receiveOne();
    } catch (IOException e) {
      end(e);
    } catch (RuntimeException | OutOfMemoryError e) {
      end(new IOException(e));
    } catch (InterruptedException e) {
      end(new IOException("interrupted", e));
      Thread.currentThread().interrupt();
    }
  }

  private void receiveOne() throws IOException, InterruptedException {
    switch (channel.receive().message()) {
      case Message.WlogStored(int number, long gid) -> {
        Cut cut = stored(number, gid);
        taken();
        state.confirmSent(cut);
        if (records.shipping().releaseOn() == ReleaseOn.PROXY) log.release(cut.lsid());
      }
      case Message.WlogArchived(int number, long gid) -> archived(number, gid);
      case Message.Answer(Reply.Refused refused) -> {
        RefusalCode code = refused.refusal().code();
        if (code == RefusalCode.LOG_DIVERGED || code == RefusalCode.SOURCE_OUTDATED)
          context.check().contradicted(session, refused.refusal());
        throw new ChannelClosedException(
            "%s: %s".formatted(refused.refusal().message(), refused.refusal().found()));
      }
      case Message other ->
          throw new IOException(
              "unexpected reply from a proxy while sending the log: " + other.words());
    }
  }

  private Cut stored(int number, long gid) throws IOException {
    try (var _ = lock.hold()) {
      Cut first = inFlight.peek();
      if (first == null || first.session() != number || first.gid() != gid)
        throw new IOException(
            "a proxy has gid %d of session %d, but %s was expected next"
                .formatted(gid, number, first));
      inFlight.poll();
      unarchived.add(first);
      moved = true;
      answered.signalAll();
      return first;
    }
  }

  /**
   * Called when the proxy has stored an interval, or already has all intervals. An accepted
   * connection proves nothing: a proxy with a full disk accepts connections too.
   */
  private void taken() {
    if (state.clearFailure())
      LOG.info("volume {}: sending its log to {}", log.name(), state.proxy().orElse("?"));
  }

  private void archived(int number, long gid) {
    if (number != session.number()) return;
    Optional<Cut> newest;
    try (var _ = lock.hold()) {
      newest = unarchived.archived(gid);
    }
    if (newest.isEmpty()) return;
    state.confirmArchived(newest.get());
    log.release(newest.get().lsid());
  }

  private void end(IOException cause) {
    try (var _ = lock.hold()) {
      if (over.isEmpty()) over = Optional.of(cause);
      answered.signalAll();
    }
    // Wake the thread that is waiting for new cuts, so it notices that the conversation is over.
    feed.recorded().open();
  }
}
