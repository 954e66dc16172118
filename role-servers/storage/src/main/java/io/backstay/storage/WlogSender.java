package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.LogSession;
import io.backstay.platform.BufferPool;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.storage.WlogSenderState.LinkState;
import io.backstay.storage.log.CutFeed;
import io.backstay.storage.log.LogDiscardedException;
import io.backstay.storage.log.LogRangeReader;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.Channel;
import io.backstay.wire.Reply.ShippingInfo;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.MalformedLogException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the log of one volume to its proxies while the volume is served:
 *
 * <pre>
 *   a cut is recorded
 *   the log up to this cut goes to the first proxy that accepts it, one interval at a time
 *   the proxy has stored it                                    WlogStored
 *   or all archives have stored it, if the volume requires it  WlogArchived
 *   the log up to this cut is discarded
 * </pre>
 *
 * <p>If a connection ends, unacknowledged intervals are resent, possibly to another proxy. This is
 * harmless: all servers recognise intervals by session and gids.
 */
final class WlogSender implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(WlogSender.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration RETRY_MIN = Duration.ofMillis(500);
  private static final Duration RETRY_MAX = Duration.ofSeconds(10);

  private final ServerContext context;
  private final LocalVolumeRecordStore records;
  private final String volume;
  private final LoggedVolume log;
  private final CutFeed feed;
  private final WakeSignal kicked;
  private final WlogSenderState state = new WlogSenderState();
  private final SessionConflictTracker conflicts;
  private final ProxySelector proxySelector;
  private final WlogConnection.Context connectionContext;

  /** The most recently found damage. Used only by the sending thread. */
  private Optional<Damage> lastDamage = Optional.empty();

  /** A damaged part of the log, identified by the last cut sent before the damage was found. */
  private record Damage(Optional<Cut> sent) {}

  WlogSender(ServerContext context, LocalVolumeRecordStore records, LoggedVolume log) {
    this.context = context;
    this.records = records;
    this.volume = log.name();
    this.log = log;
    this.feed = log.cutFeed();
    this.kicked = context.env().newSignal();
    this.conflicts = new SessionConflictTracker(context, records, log);
    this.proxySelector = new ProxySelector(context, records, volume, state);
    BufferPool buffers = context.newBufferPool(2, LogRangeReader.BATCH_BYTES);
    this.connectionContext =
        new WlogConnection.Context(context, records, log, buffers, state, conflicts, proxySelector);
  }

  @Override
  public void run() {
    try {
      // A target that was offline may have become a standby.
      records.refresh();
      for (Duration delay = RETRY_MIN; !state.isStopped(); ) {
        if (isRetainedNeedlessly()) endSession(log.sessionStatus().session());
        Optional<LogSession> session = feed.session();
        List<String> proxies = proxySelector.rankedProxies();
        if (session.isEmpty() || proxies.isEmpty() || !records.sendsLog()) {
          state.resetProgress();
          feed.newCutSignal().await(POLL_INTERVAL);
          continue;
        }
        releaseSent();
        conflicts.queryPeers(session.get());
        boolean moved = !resolveConflict() && shipLog(session.get(), proxies);
        resolveConflict();
        delay = moved ? RETRY_MIN : ExponentialBackoff.nextDelay(delay, RETRY_MAX);
        if (!state.isStopped()) kicked.await(delay);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Resolves a conflict with another server's log, and returns whether there was one. If this
   * server was rolled back, the rollback is recorded and an operator must decide. Otherwise, the
   * session ends.
   */
  private boolean resolveConflict() throws InterruptedException {
    Optional<SessionConflictTracker.Conflict> found = conflicts.takeConflict();
    if (found.isEmpty()) return false;
    LogSession session = found.get().session();
    ErrorInfo reason = found.get().reason();
    if (reason.code() != ErrorCode.SOURCE_OUTDATED) {
      conflicts.queryPeers(session);
      if (!resolveConflict()) endSession(session);
      return true;
    }
    try {
      StorageRollbackDetector.recordRollback(log, session, reason.found());
    } catch (IOException e) {
      LOG.warn("volume {}: {}", volume, e.getMessage());
    }
    return true;
  }

  /** Whether this server retains log data even though it is a standby and sends none. */
  private boolean isRetainedNeedlessly() {
    return !log.sessionStatus().session().isLocal() && !records.sendsLog();
  }

  /**
   * Ends a session that no archive can use. The next full backup starts a session whose number is
   * higher than any known to the archives.
   */
  private void endSession(LogSession session) throws InterruptedException {
    try {
      log.resetToLocalSession(session.number());
    } catch (BackstayException | IOException e) {
      LOG.warn("volume {}: could not end its session yet: {}", volume, e.getMessage());
    }
  }

  /** Runs one conversation with the first available proxy. True if the proxy accepted any log. */
  private boolean shipLog(LogSession session, List<String> proxies) throws InterruptedException {
    for (String name : proxies) {
      if (state.isStopped()) return false;
      try (Channel channel = context.dial(name)) {
        return runConnection(session, name, channel);
      } catch (LogDiscardedException e) {
        LOG.info("volume {}: {}", volume, e.getMessage());
        return false;
      } catch (MalformedLogException e) {
        recordFailure(name, e.getMessage());
        onDamage(session, e);
        return false;
      } catch (BackstayException e) {
        recordFailure(name, e.error().message());
      } catch (IOException e) {
        recordFailure(name, String.valueOf(e.getMessage()));
      } catch (RuntimeException | OutOfMemoryError e) {
        // Keep this thread alive, or log transfer would stop for good. The memory shortage may
        // pass.
        recordFailure(name, e.toString());
        LOG.error("volume {}: failed to send its log", volume, e);
      }
    }
    return false;
  }

  /**
   * Handles damage in the log, once everything before the damage has been sent. Archives cannot use
   * the rest, so the session ends, just as after an overflow. The next hash backup closes the gap.
   */
  private void onDamage(LogSession session, MalformedLogException found)
      throws InterruptedException {
    Optional<Damage> damage = Optional.of(new Damage(state.lastSentCut()));
    boolean isAgain = lastDamage.equals(damage);
    lastDamage = damage;
    if (!isAgain) return; // reread it once before giving up
    LOG.error("volume {}: its log is damaged and is no longer being backed up", volume, found);
    lastDamage = Optional.empty();
    endSession(session);
  }

  private boolean runConnection(LogSession session, String name, Channel channel)
      throws BackstayException, IOException, InterruptedException {
    if (!state.transitionTo(new LinkState.Opening(channel))) return false;
    try {
      LogRangeReader reader = log.newLogReader();
      if (!reader.sessionUuid().equals(session.uuid())) return false;
      Cut from = resumeAt(session);
      state.recordStart(from);
      WlogConnection connection =
          new WlogConnection(connectionContext, channel, reader, session, from);
      connection.open();
      state.transitionTo(new LinkState.Sending(channel, name));
      return connection.sendUntilDone(name);
    } finally {
      state.transitionTo(new LinkState.Idle());
    }
  }

  /** Releases log that a proxy has stored, in case new settings allow releasing it now. */
  private void releaseSent() {
    if (records.shippingSettings().releaseOn() == LogReleasePolicy.PROXY)
      state.lastSentCut().ifPresent(cut -> log.releaseLogBelow(cut.lsid()));
  }

  /**
   * The cut at which the next conversation starts: the last confirmed cut, or else the oldest
   * stored cut. Released log cannot be resent, even if the settings now require waiting for the
   * archives.
   */
  private Cut resumeAt(LogSession session) throws IOException {
    Optional<Cut> known =
        records.shippingSettings().releaseOn() == LogReleasePolicy.ARCHIVE
            ? state.lastArchivedCut()
            : state.lastSentCut();
    Optional<Cut> oldest = feed.oldestUnsent();
    return known
        .filter(cut -> cut.session() == session.number())
        .filter(cut -> oldest.isEmpty() || cut.gid() >= oldest.get().gid())
        .or(() -> oldest)
        .filter(cut -> cut.session() == session.number())
        .orElseThrow(() -> new IOException("session %d has no cut".formatted(session.number())));
  }

  private void recordFailure(String name, String reason) {
    if (state.recordFailure(context.env().now(), "%s: %s".formatted(name, reason)))
      LOG.warn("volume {}: {} does not accept its log: {}", volume, name, reason);
  }

  // ---- methods for the owner of this sender

  /** Retries immediately if the last attempt failed. */
  void kick() {
    kicked.signal();
    feed.newCutSignal().signal();
  }

  void stop() {
    state.stop().ifPresent(Channel::close);
    kick();
  }

  Optional<ShippingInfo> shippingInfo() {
    if (feed.session().isEmpty()) return Optional.empty();
    long durable = log.logWatermarks().durable();
    long block = LogLayout.LOG_BLOCK;
    long oldest = feed.oldestUnsent().map(Cut::lsid).orElse(durable);
    Optional<Cut> sent = state.lastSentCut();
    Optional<WlogSenderState.FailureStreak> failure = state.failure();
    return Optional.of(
        new ShippingInfo(
            state.proxy(),
            Math.max(0, durable - sent.map(Cut::lsid).orElse(oldest)) * block,
            Math.max(0, durable - state.unarchivedSince().map(Cut::lsid).orElse(oldest)) * block,
            sent,
            failure.map(WlogSenderState.FailureStreak::since),
            records.shippingSettings().proxies().isEmpty()
                ? Optional.of("the volume has no proxy configured, so its log is not sent")
                : failure.map(WlogSenderState.FailureStreak::reason),
            sent.or(feed::oldestUnsent).flatMap(this::firstWriteAfter),
            sent.filter(this::isReleased).or(feed::oldestUnsent).map(Cut::gid)));
  }

  private Optional<Instant> firstWriteAfter(Cut cut) {
    try {
      return feed.nextAfter(cut).flatMap(Cut::firstWrite);
    } catch (IOException e) {
      return Optional.of(cut.time()); // A lower bound for the time of the first write.
    }
  }

  /**
   * Whether the log up to this cut was released. Compares positions rather than gids, because
   * several cuts may share the position of the oldest stored cut.
   */
  private boolean isReleased(Cut cut) {
    return cut.lsid() <= log.logWatermarks().oldest();
  }
}
