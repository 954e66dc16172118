package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.LogSession;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.CutFeed;
import io.backstay.storage.log.LogRangeReader;
import io.backstay.storage.log.LogWatermarks;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.transfer.RateLimiter;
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
final class WlogConnection {
  private static final Logger LOG = LoggerFactory.getLogger(WlogConnection.class);

  /** Maximum number of intervals in flight. Each is at most 32 MiB plus one pack. */
  private static final int IN_FLIGHT = 4;

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /** How often to report that the volume is idle. */
  private static final Duration IDLE_INTERVAL = Duration.ofSeconds(5);

  /** How often a paused transfer checks whether the write burst is over. */
  private static final Duration YIELD = Duration.ofMillis(2);

  /** Maximum time for which write bursts may delay an interval. */
  private static final Duration YIELD_MAX = Duration.ofSeconds(1);

  /** State shared by all conversations of one sender. */
  record Context(
      ServerContext server,
      LocalVolumeRecordStore records,
      LoggedVolume log,
      BufferPool buffers,
      WlogSenderState state,
      SessionConflictTracker conflicts,
      ProxySelector proxySelector) {}

  private final Context context;
  private final LocalVolumeRecordStore records;
  private final LoggedVolume log;
  private final WlogSenderState state;
  private final Channel channel;
  private final LogRangeReader reader;
  private final LogSession session;
  private final CutFeed feed;
  private final Env env;
  private final RateLimiter rateLimiter;

  private final CloseableLock lock = new CloseableLock();
  private final Condition answered = lock.newCondition();
  private final ArrayDeque<Cut> inFlight = new ArrayDeque<>();
  private final UnarchivedCuts unarchived = new UnarchivedCuts();
  private Optional<IOException> failure = Optional.empty();
  private volatile boolean hasBetterProxy;
  private boolean progressed;
  private long recordVersion;
  private Cut last;
  private long idleNanos;
  private long yieldUntil;

  /**
   * @param from start of the first interval
   */
  WlogConnection(
      Context context, Channel channel, LogRangeReader reader, LogSession session, Cut from) {
    this.context = context;
    this.records = context.records();
    this.log = context.log();
    this.state = context.state();
    this.channel = channel;
    this.reader = reader;
    this.session = session;
    this.last = from;
    this.feed = log.cutFeed();
    this.env = context.server().env();
    this.rateLimiter =
        new RateLimiter(
            env, () -> isLogHalfFull() ? 0 : records.shippingSettings().bytesPerSecondMax());
  }

  /** Exchanges records; both sides keep the newer one. */
  void open() throws BackstayException, IOException, InterruptedException {
    recordVersion = currentRecordVersion();
    SignedContent record =
        records.signed().orElseThrow(() -> new IOException("the volume has no record"));
    channel.send(
        Frame.of(new Message.OpenWlog(record, session, reader.salt(), LogLayout.LOG_BLOCK)));
    switch (channel.receive().message()) {
      case Message.WlogReady(Optional<SignedContent> newer) -> {
        if (newer.isPresent()) records.update(newer.get());
      }
      case Message.Response(Reply.Refused refused) -> throw new BackstayException(refused.error());
      case Message other ->
          throw new IOException("unexpected reply when opening a log: " + other.description());
    }
    env.startVirtualThread("wlog answers", this::receive);
  }

  /**
   * Sends intervals until the session or the connection ends, the volume gets a new record, or a
   * better proxy is available.
   *
   * @return whether the proxy has stored any log
   */
  boolean sendUntilDone(String proxy) throws IOException, InterruptedException {
    WakeSignal ended = env.newSignal();
    if (records.shippingSettings().proxies().size() > 1)
      env.startVirtualThread("choose a proxy for " + log.name(), () -> watchProxies(proxy, ended));
    try {
      sendAll();
    } finally {
      ended.signal();
    }
    if (!state.isStopped()) awaitInFlight(0);
    return progressed;
  }

  private void watchProxies(String current, WakeSignal ended) {
    try {
      hasBetterProxy = context.proxySelector().awaitBetterProxy(current, ended);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void sendAll() throws IOException, InterruptedException {
    while (!state.isStopped() && isCurrent() && !hasBetterProxy) {
      requireOpen();
      context.conflicts().retryUnreachable(session);
      Optional<Cut> next = feed.nextAfter(last);
      if (next.isPresent()) {
        send(last, next.get());
        last = next.get();
        idleNanos = env.nanoTime();
      } else {
        if (nothingInFlight()) onAccepted();
        feed.newCutSignal().await(POLL_INTERVAL);
        sendIdle();
      }
    }
  }

  private boolean isCurrent() {
    return feed.session().equals(Optional.of(session))
        && currentRecordVersion() == recordVersion
        && !context.conflicts().hasConflict();
  }

  /** The record's current version. A conversation based on an older version ends. */
  private long currentRecordVersion() {
    return records.record().map(VolumeRecord::version).orElse(0L);
  }

  private void send(Cut begin, Cut end) throws IOException, InterruptedException {
    awaitInFlight(IN_FLIGHT - 1);
    try (var _ = lock.acquire()) {
      inFlight.add(end);
    }
    Duration age = Duration.between(end.time(), env.now());
    yieldUntil =
        env.nanoTime() + Math.clamp(YIELD_MAX.minus(age).toNanos(), 0, YIELD_MAX.toNanos());
    sendMessage(Frame.of(new Message.WlogInterval(begin, end)));
    try {
      for (long lsid = begin.lsid(); lsid < end.lsid(); ) lsid = sendBatch(lsid, end.lsid());
    } catch (MalformedLogException e) {
      awaitInFlight(1); // the earlier intervals are intact
      throw e;
    }
  }

  /**
   * @return the start of the next part
   */
  private long sendBatch(long lsid, long endLsid) throws IOException, InterruptedException {
    while (shouldYieldToWriters() && env.nanoTime() < yieldUntil) env.sleep(YIELD);
    BufferPool.Lease lease = context.buffers().acquire();
    Payload payload;
    long next;
    try {
      List<PackHeader> packs = reader.read(lsid, endLsid, lease.buffer());
      next = packs.getLast().nextPackLsid();
      payload = Payload.of(lease.buffer(), lease::close);
    } catch (IOException | RuntimeException e) {
      lease.close();
      throw e;
    }
    try {
      rateLimiter.acquire(payload.sizeBytes(), state::isStopped);
    } catch (InterruptedException e) {
      payload.close();
      throw e;
    }
    sendMessage(new Frame(new Message.WlogPacks(lsid), payload));
    return next;
  }

  /** Whether to pause for a write burst. Pausing is allowed only while the log has ample space. */
  private boolean shouldYieldToWriters() {
    return log.isLogDeviceSaturated() && !isLogHalfFull();
  }

  /** Whether the log is so full that it must be sent without a rate limit. */
  private boolean isLogHalfFull() {
    LogWatermarks now = log.logWatermarks();
    return now.latest() - now.oldest() >= now.capacityBlocks() / 2;
  }

  /** If the proxy has disconnected, waits for its last message to find out why. */
  private void sendMessage(Frame frame) throws IOException, InterruptedException {
    try {
      channel.send(frame);
    } catch (ChannelClosedException e) {
      throw closeReason();
    }
  }

  private IOException closeReason() throws InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      while (failure.isEmpty()) answered.await();
      return failure.get();
    }
  }

  private void awaitInFlight(int most) throws IOException, InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      while (inFlight.size() > most && failure.isEmpty()) answered.await();
      if (failure.isPresent()) throw failure.get();
    }
  }

  private boolean nothingInFlight() {
    try (var _ = lock.acquire()) {
      return inFlight.isEmpty();
    }
  }

  private void requireOpen() throws IOException {
    try (var _ = lock.acquire()) {
      if (failure.isPresent()) throw failure.get();
    }
  }

  /**
   * Reports an idle volume, so that its newest point does not age. This needs evidence that nothing
   * was written since the newest cut.
   */
  private void sendIdle() throws IOException, InterruptedException {
    if (env.nanoTime() - idleNanos < IDLE_INTERVAL.toNanos()) return;
    if (!nothingInFlight()) return;
    Optional<Instant> quiet = feed.idlePeriodEndAfter(last);
    if (quiet.isEmpty()) return;
    idleNanos = env.nanoTime();
    sendMessage(Frame.of(new Message.WlogIdle(session.number(), last.gid(), quiet.get())));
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
        Cut cut = onStored(number, gid);
        onAccepted();
        state.confirmSent(cut);
        if (records.shippingSettings().releaseOn() == LogReleasePolicy.PROXY)
          log.releaseLogBelow(cut.lsid());
      }
      case Message.WlogArchived(int number, long gid) -> onArchived(number, gid);
      case Message.Response(Reply.Refused refused) -> {
        ErrorCode code = refused.error().code();
        if (code == ErrorCode.LOG_DIVERGED || code == ErrorCode.SOURCE_OUTDATED)
          context.conflicts().recordConflict(session, refused.error());
        throw new ChannelClosedException(
            "%s: %s".formatted(refused.error().message(), refused.error().found()));
      }
      case Message other ->
          throw new IOException(
              "unexpected reply from a proxy while sending the log: " + other.description());
    }
  }

  private Cut onStored(int number, long gid) throws IOException {
    try (var _ = lock.acquire()) {
      Cut first = inFlight.peek();
      if (first == null || first.session() != number || first.gid() != gid)
        throw new IOException(
            "a proxy has gid %d of session %d, but %s was expected next"
                .formatted(gid, number, first));
      inFlight.poll();
      unarchived.add(first);
      progressed = true;
      answered.signalAll();
      return first;
    }
  }

  /**
   * Called when the proxy has stored an interval, or already has all intervals. An accepted
   * connection proves nothing: a proxy with a full disk accepts connections too.
   */
  private void onAccepted() {
    if (state.clearFailure())
      LOG.info("volume {}: sending its log to {}", log.name(), state.proxy().orElse("?"));
  }

  private void onArchived(int number, long gid) {
    if (number != session.number()) return;
    Optional<Cut> newest;
    try (var _ = lock.acquire()) {
      newest = unarchived.removeUpTo(gid);
    }
    if (newest.isEmpty()) return;
    state.confirmArchived(newest.get());
    log.releaseLogBelow(newest.get().lsid());
  }

  private void end(IOException cause) {
    try (var _ = lock.acquire()) {
      if (failure.isEmpty()) failure = Optional.of(cause);
      answered.signalAll();
    }
    // Wake the thread that is waiting for new cuts, so it notices that the conversation is over.
    feed.newCutSignal().signal();
  }
}
