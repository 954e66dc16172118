package io.backstay.storage;

import io.backstay.log.CutFeed;
import io.backstay.log.LogExtract;
import io.backstay.log.LogGivenUpException;
import io.backstay.log.LogPosition;
import io.backstay.log.LoggedVolume;
import io.backstay.model.Cut;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ReleaseOn;
import io.backstay.model.Session;
import io.backstay.model.Shipping;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Delays;
import io.backstay.seam.Gate;
import io.backstay.server.RoleParts;
import io.backstay.transfer.Pace;
import io.backstay.wire.Channel;
import io.backstay.wire.Reply.ShippingFacts;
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
 * Sends the log of one volume to its proxies (rule X1) while the volume is served:
 *
 * <pre>
 *   a cut is recorded                                          (rule M1)
 *   the log up to this cut goes to the first proxy that accepts it, one interval at a time
 *   the proxy has stored it                                    WlogStored
 *   or all archives have stored it, if the volume requires it  WlogArchived
 *   the log up to this cut is discarded                        (rule L4)
 * </pre>
 *
 * <p>If a connection ends, intervals without an answer are sent again, maybe to another proxy. This
 * is harmless: all servers recognise intervals by session and gids.
 */
final class WlogSender implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(WlogSender.class);
  private static final Duration LOOK = Duration.ofSeconds(1);
  private static final Duration RETRY_MIN = Duration.ofMillis(500);
  private static final Duration RETRY_MAX = Duration.ofSeconds(10);
  private static final Duration ASK_EVERY = Duration.ofSeconds(10);

  private final RoleParts parts;
  private final StoredRecords records;
  private final String volume;
  private final LoggedVolume log;
  private final CutFeed feed;
  private final Gate kicked;
  private final BufferPool buffers;

  private volatile boolean stopped;
  private volatile Optional<Cut> sent = Optional.empty();
  private volatile Optional<Cut> archived = Optional.empty();
  private volatile Optional<String> proxy = Optional.empty();
  private volatile Optional<Instant> failingSince = Optional.empty();
  private volatile Optional<String> trouble = Optional.empty();
  private volatile Optional<Contradiction> contradicted = Optional.empty();
  private volatile boolean isAllHeard;
  private volatile long askedNanos;
  private Optional<Channel> open = Optional.empty();

  /** How far the log was sent when damage was last found. Empty if no damage was found. */
  private Optional<Optional<Cut>> damagedAfter = Optional.empty();

  /** Another server has a different log of the same session. */
  private record Contradiction(Session session, Refusal why) {}

  WlogSender(RoleParts parts, StoredRecords records, LoggedVolume log) {
    this.parts = parts;
    this.records = records;
    this.volume = log.name();
    this.log = log;
    this.feed = log.feed();
    this.kicked = parts.time().gate();
    this.buffers = parts.buffers(2, LogExtract.STRETCH_BYTES);
  }

  Shipping shipping() {
    return records.record().flatMap(ProtectionRecord::shipping).orElse(Shipping.NONE);
  }

  @Override
  public void run() {
    try {
      // A target that was offline may have become a standby.
      records.refresh();
      for (Duration delay = RETRY_MIN; !stopped; ) {
        if (isKeptInVain()) endSession(log.history().session());
        Optional<Session> session = feed.session();
        List<String> proxies = shipping().proxies();
        if (session.isEmpty() || proxies.isEmpty() || !records.sendsLog()) {
          forget();
          feed.recorded().await(LOOK);
          continue;
        }
        releaseSent();
        boolean moved = !isPutBack(session.get()) && passOn(session.get(), proxies);
        if (contradicted.isPresent()) settle(contradicted.get());
        delay = moved ? RETRY_MIN : Delays.longer(delay, RETRY_MAX);
        if (!stopped) kicked.await(delay);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Whether other servers have log that this storage lacks, because it was restored to an older
   * state. Then a person decides (rule P3).
   */
  private boolean isPutBack(Session session) throws InterruptedException {
    hear(session);
    if (contradicted.isEmpty()) return false;
    settle(contradicted.get());
    return true;
  }

  private void hear(Session session) throws InterruptedException {
    askedNanos = parts.time().nanos();
    Optional<ProtectionRecord> record = records.record();
    if (record.isEmpty()) return;
    OldCopyCheck.Heard heard = new OldCopyCheck(parts, record.get(), log).ask(session);
    isAllHeard = heard.isAll();
    heard
        .newer()
        .map(found -> Refusal.of(RefusalCode.SOURCE_OLD, "others have newer writes").found(found))
        .ifPresent(why -> contradicted(session, why));
  }

  /** Asks the servers that did not answer before. The log is sent meanwhile. */
  void askAgain(Session session) {
    if (isAllHeard || parts.time().nanos() - askedNanos < ASK_EVERY.toNanos()) return;
    askedNanos = parts.time().nanos();
    parts
        .time()
        .fork(
            "compare the log of " + volume,
            () -> {
              try {
                hear(session);
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              }
            });
  }

  boolean isContradicted() {
    return contradicted.isPresent();
  }

  private void settle(Contradiction found) throws InterruptedException {
    contradicted = Optional.empty();
    Session session = found.session();
    try {
      if (found.why().code() == RefusalCode.SOURCE_OLD)
        OldCopyCheck.note(log, session, found.why().found());
      else if (!isPutBack(session)) endSession(session);
    } catch (IOException e) {
      LOG.warn("volume {}: {}", volume, e.getMessage());
    }
  }

  /**
   * Whether log is kept although this storage is a standby, whose log is not sent to any archive
   * (rule R8).
   */
  private boolean isKeptInVain() {
    return !log.history().session().isLocal() && !records.sendsLog();
  }

  /**
   * Ends a session that no archive can use. The next full backup begins a session with a higher
   * number than all that the archives know (rule M2).
   */
  private void endSession(Session session) throws InterruptedException {
    try {
      log.reset(session.number());
    } catch (RefusedException | IOException e) {
      LOG.warn("volume {}: its session has not ended yet: {}", volume, e.getMessage());
    }
  }

  /** Without a session that an archive follows, nothing counts as sent. */
  private void forget() {
    sent = Optional.empty();
    archived = Optional.empty();
    failingSince = Optional.empty();
    trouble = Optional.empty();
  }

  /**
   * Holds one conversation with the first proxy that accepts the log. Returns whether the proxy
   * accepted any log.
   */
  private boolean passOn(Session session, List<String> proxies) throws InterruptedException {
    for (String name : proxies) {
      if (stopped) return false;
      try (Channel channel = parts.dial(name)) {
        return converse(session, name, channel);
      } catch (LogGivenUpException e) {
        LOG.info("volume {}: {}", volume, e.getMessage());
        return false;
      } catch (MalformedLogException e) {
        failed(name, e.getMessage());
        damaged(session, e);
        return false;
      } catch (RefusedException e) {
        failed(name, e.refusal().message());
      } catch (IOException e) {
        failed(name, String.valueOf(e.getMessage()));
      } catch (RuntimeException | OutOfMemoryError e) {
        // Do not end this thread, because then no more log would be sent. Later, there may be
        // memory again.
        failed(name, e.toString());
        LOG.error("volume {}: sending its log failed", volume, e);
      }
    }
    return false;
  }

  /**
   * A part of the log is damaged, and everything before it was sent. Archives cannot follow the
   * rest, so the session ends as after an overflow: the next hash backup closes the gap (rule H1).
   */
  private void damaged(Session session, MalformedLogException found) throws InterruptedException {
    boolean isAgain = damagedAfter.equals(Optional.of(sent));
    damagedAfter = Optional.of(sent);
    if (!isAgain) return; // first read it once more
    LOG.error("volume {}: its log is damaged, and backups no longer follow it", volume, found);
    damagedAfter = Optional.empty();
    endSession(session);
  }

  private boolean converse(Session session, String name, Channel channel)
      throws RefusedException, IOException, InterruptedException {
    if (!isOpen(channel)) return false;
    LogExtract extract = log.extract();
    if (!extract.uuid().equals(session.uuid())) return false;
    Cut from = resumeAt(session);
    WlogConversation conversation = new WlogConversation(this, channel, extract, session, from);
    try {
      conversation.open();
      proxy = Optional.of(name);
      conversation.untilOver(isFirst(name) ? Optional.empty() : Optional.of(name));
      return conversation.moved();
    } finally {
      proxy = Optional.empty();
      conversation.end();
    }
  }

  private boolean isFirst(String name) {
    return shipping().proxies().indexOf(name) <= 0;
  }

  private synchronized boolean isOpen(Channel channel) {
    open = Optional.of(channel);
    return !stopped;
  }

  /**
   * Releases the log that a proxy has, if the current settings allow it. They may have been
   * stricter before.
   */
  private void releaseSent() {
    if (shipping().releaseOn() == ReleaseOn.PROXY) sent.ifPresent(cut -> log.release(cut.lsid()));
  }

  /**
   * The cut at which the next conversation begins: the last one that was confirmed, or the oldest
   * stored one. If log was released when a proxy had it, and the settings then change to wait for
   * the archives, that log is not here any more (rule X1).
   */
  private Cut resumeAt(Session session) throws IOException {
    Optional<Cut> known = shipping().releaseOn() == ReleaseOn.ARCHIVE ? archived : sent;
    Optional<Cut> oldest = feed.oldest();
    return known
        .filter(cut -> cut.session() == session.number())
        .filter(cut -> oldest.isEmpty() || cut.gid() >= oldest.get().gid())
        .or(() -> oldest)
        .filter(cut -> cut.session() == session.number())
        .orElseThrow(() -> new IOException("session %d has no cut".formatted(session.number())));
  }

  /** Set the reason before the failure, because whoever sees the failure asks for the reason. */
  private void failed(String name, String reason) {
    trouble = Optional.of("%s: %s".formatted(name, reason));
    if (failingSince.isEmpty()) {
      failingSince = Optional.of(parts.time().now());
      LOG.warn("volume {}: {} does not accept its log: {}", volume, name, reason);
    }
  }

  // ---- what a conversation needs and says

  RoleParts parts() {
    return parts;
  }

  /**
   * Current version of the volume's record. A conversation with an older version ends (rule M3).
   */
  long recordVersion() {
    return records.record().map(ProtectionRecord::version).orElse(0L);
  }

  StoredRecords records() {
    return records;
  }

  CutFeed feed() {
    return feed;
  }

  BufferPool buffers() {
    return buffers;
  }

  Pace pace() {
    return new Pace(parts.time(), () -> isLogHalfFull() ? 0 : shipping().bytesPerSecondMax());
  }

  boolean isStopped() {
    return stopped;
  }

  /** Whether a transfer should wait for a burst of writes: the log still has much room. */
  boolean writersGoFirst() {
    return log.isPressed() && !isLogHalfFull();
  }

  /** Whether the log must be sent as fast as possible, without a limit (rule P16). */
  private boolean isLogHalfFull() {
    LogPosition now = log.position();
    return now.latest() - now.oldest() >= now.capacityBlocks() / 2;
  }

  /** Called when a proxy has the log up to this cut. */
  void stored(Cut cut) {
    taken();
    sent = Optional.of(cut);
    if (shipping().releaseOn() == ReleaseOn.PROXY) log.release(cut.lsid());
  }

  /**
   * Called when the proxy has stored an interval, or already has all of them. An accepted
   * connection alone proves nothing: a proxy with a full disk accepts it, too.
   */
  void taken() {
    if (failingSince.isPresent())
      LOG.info("volume {}: sending its log to {}", volume, proxy.orElse("?"));
    failingSince = Optional.empty();
    trouble = Optional.empty();
  }

  /** Called when another server has a different log of this session. */
  void contradicted(Session session, Refusal why) {
    LOG.error(
        "volume {}: the archives have a different log of session {} than this storage ({})",
        volume,
        session.number(),
        why.found());
    contradicted = Optional.of(new Contradiction(session, why));
  }

  /** Called when all archives have the log up to this cut. */
  void archived(Cut cut) {
    archived = Optional.of(cut);
    log.release(cut.lsid());
  }

  // ---- from outside

  /** Tries again at once after a failure. */
  void kick() {
    kicked.open();
    feed.recorded().open();
  }

  void stop() {
    Optional<Channel> now;
    synchronized (this) {
      stopped = true;
      now = open;
    }
    now.ifPresent(Channel::close);
    kick();
  }

  Optional<ShippingFacts> facts() {
    if (feed.session().isEmpty()) return Optional.empty();
    long durable = log.position().durable();
    long block = LogLayout.LOG_BLOCK;
    long oldest = feed.oldest().map(Cut::lsid).orElse(durable);
    return Optional.of(
        new ShippingFacts(
            proxy,
            Math.max(0, durable - sent.map(Cut::lsid).orElse(oldest)) * block,
            Math.max(0, durable - archived.map(Cut::lsid).orElse(oldest)) * block,
            sent,
            failingSince,
            shipping().proxies().isEmpty()
                ? Optional.of("its record names no proxy, so its log is not sent")
                : trouble,
            sent.or(feed::oldest).flatMap(this::firstWriteAfter),
            sent.filter(this::isLetGo).or(feed::oldest).map(Cut::gid)));
  }

  private Optional<Instant> firstWriteAfter(Cut cut) {
    try {
      return feed.after(cut).flatMap(Cut::firstWrite);
    } catch (IOException e) {
      return Optional.of(cut.time()); // The first write was not earlier than this.
    }
  }

  /**
   * Whether the log of this cut was released. Several cuts may be at the same position; the oldest
   * stored one is the first of them.
   */
  private boolean isLetGo(Cut cut) {
    return cut.lsid() <= log.position().oldest();
  }
}
