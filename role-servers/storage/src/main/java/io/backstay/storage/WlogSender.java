package io.backstay.storage;

import io.backstay.model.Cut;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ReleaseOn;
import io.backstay.model.Session;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Delays;
import io.backstay.seam.Gate;
import io.backstay.server.RoleParts;
import io.backstay.storage.WlogState.Link;
import io.backstay.storage.log.CutFeed;
import io.backstay.storage.log.LogExtract;
import io.backstay.storage.log.LogGivenUpException;
import io.backstay.storage.log.LoggedVolume;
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
 * <p>If a connection ends, unacknowledged intervals are resent, possibly to another proxy. This is
 * harmless: all servers recognise intervals by session and gids.
 */
final class WlogSender implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(WlogSender.class);
  private static final Duration LOOK = Duration.ofSeconds(1);
  private static final Duration RETRY_MIN = Duration.ofMillis(500);
  private static final Duration RETRY_MAX = Duration.ofSeconds(10);

  private final RoleParts parts;
  private final StoredRecords records;
  private final String volume;
  private final LoggedVolume log;
  private final CutFeed feed;
  private final Gate kicked;
  private final WlogState state = new WlogState();
  private final SessionCheck check;
  private final ProxyChoice choice;
  private final WlogConversation.Context context;

  /** The most recently found damage. Used only by the sending thread. */
  private Optional<Damage> lastDamage = Optional.empty();

  /** A damaged part of the log, identified by the last cut sent before the damage was found. */
  private record Damage(Optional<Cut> sent) {}

  WlogSender(RoleParts parts, StoredRecords records, LoggedVolume log) {
    this.parts = parts;
    this.records = records;
    this.volume = log.name();
    this.log = log;
    this.feed = log.feed();
    this.kicked = parts.time().gate();
    this.check = new SessionCheck(parts, records, log);
    this.choice = new ProxyChoice(parts, records, volume, state);
    BufferPool buffers = parts.buffers(2, LogExtract.STRETCH_BYTES);
    this.context = new WlogConversation.Context(parts, records, log, buffers, state, check, choice);
  }

  @Override
  public void run() {
    try {
      // A target that was offline may have become a standby.
      records.refresh();
      for (Duration delay = RETRY_MIN; !state.isStopped(); ) {
        if (isKeptNeedlessly()) endSession(log.history().session());
        Optional<Session> session = feed.session();
        List<String> proxies = choice.proxies();
        if (session.isEmpty() || proxies.isEmpty() || !records.sendsLog()) {
          state.forget();
          feed.recorded().await(LOOK);
          continue;
        }
        releaseSent();
        check.ask(session.get());
        boolean moved = !settleContradiction() && passOn(session.get(), proxies);
        settleContradiction();
        delay = moved ? RETRY_MIN : Delays.longer(delay, RETRY_MAX);
        if (!state.isStopped()) kicked.await(delay);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Resolves a conflict with another server's log, and returns whether there was one. If this
   * server was rolled back, the rollback is recorded and an operator must decide (rule P3).
   * Otherwise, the session ends.
   */
  private boolean settleContradiction() throws InterruptedException {
    Optional<SessionCheck.Contradiction> found = check.takeContradiction();
    if (found.isEmpty()) return false;
    Session session = found.get().session();
    Refusal why = found.get().why();
    if (why.code() != RefusalCode.SOURCE_OUTDATED) {
      check.ask(session);
      if (!settleContradiction()) endSession(session);
      return true;
    }
    try {
      OldCopyCheck.note(log, session, why.found());
    } catch (IOException e) {
      LOG.warn("volume {}: {}", volume, e.getMessage());
    }
    return true;
  }

  /** Whether this server retains log data even though it is a standby and sends none (rule R8). */
  private boolean isKeptNeedlessly() {
    return !log.history().session().isLocal() && !records.sendsLog();
  }

  /**
   * Ends a session that no archive can use. The next full backup starts a session whose number is
   * higher than any known to the archives (rule M2).
   */
  private void endSession(Session session) throws InterruptedException {
    try {
      log.reset(session.number());
    } catch (RefusedException | IOException e) {
      LOG.warn("volume {}: could not end its session yet: {}", volume, e.getMessage());
    }
  }

  /** Runs one conversation with the first available proxy. True if the proxy accepted any log. */
  private boolean passOn(Session session, List<String> proxies) throws InterruptedException {
    for (String name : proxies) {
      if (state.isStopped()) return false;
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
        // Keep this thread alive, or log transfer would stop for good. The memory shortage may
        // pass.
        failed(name, e.toString());
        LOG.error("volume {}: failed to send its log", volume, e);
      }
    }
    return false;
  }

  /**
   * Handles damage in the log, once everything before the damage has been sent. Archives cannot use
   * the rest, so the session ends, just as after an overflow. The next hash backup closes the gap
   * (rule H1).
   */
  private void damaged(Session session, MalformedLogException found) throws InterruptedException {
    Optional<Damage> damage = Optional.of(new Damage(state.sent()));
    boolean isAgain = lastDamage.equals(damage);
    lastDamage = damage;
    if (!isAgain) return; // reread it once before giving up
    LOG.error("volume {}: its log is damaged and is no longer being backed up", volume, found);
    lastDamage = Optional.empty();
    endSession(session);
  }

  private boolean converse(Session session, String name, Channel channel)
      throws RefusedException, IOException, InterruptedException {
    if (!state.enter(new Link.Opening(channel))) return false;
    try {
      LogExtract extract = log.extract();
      if (!extract.uuid().equals(session.uuid())) return false;
      WlogConversation conversation =
          new WlogConversation(context, channel, extract, session, resumeAt(session));
      conversation.open();
      state.enter(new Link.Sending(channel, name));
      return conversation.untilOver(name);
    } finally {
      state.enter(new Link.Idle());
    }
  }

  /** Releases log that a proxy has stored, in case new settings allow releasing it now. */
  private void releaseSent() {
    if (records.shipping().releaseOn() == ReleaseOn.PROXY)
      state.sent().ifPresent(cut -> log.release(cut.lsid()));
  }

  /**
   * The cut at which the next conversation starts: the last confirmed cut, or else the oldest
   * stored cut. Released log cannot be resent, even if the settings now require waiting for the
   * archives (rule X1).
   */
  private Cut resumeAt(Session session) throws IOException {
    Optional<Cut> known =
        records.shipping().releaseOn() == ReleaseOn.ARCHIVE ? state.archived() : state.sent();
    Optional<Cut> oldest = feed.oldest();
    return known
        .filter(cut -> cut.session() == session.number())
        .filter(cut -> oldest.isEmpty() || cut.gid() >= oldest.get().gid())
        .or(() -> oldest)
        .filter(cut -> cut.session() == session.number())
        .orElseThrow(() -> new IOException("session %d has no cut".formatted(session.number())));
  }

  private void failed(String name, String reason) {
    if (state.fail(parts.time().now(), "%s: %s".formatted(name, reason)))
      LOG.warn("volume {}: {} does not accept its log: {}", volume, name, reason);
  }

  // ---- methods for the owner of this sender

  /** Retries immediately if the last attempt failed. */
  void kick() {
    kicked.open();
    feed.recorded().open();
  }

  void stop() {
    state.stop().ifPresent(Channel::close);
    kick();
  }

  Optional<ShippingFacts> facts() {
    if (feed.session().isEmpty()) return Optional.empty();
    long durable = log.position().durable();
    long block = LogLayout.LOG_BLOCK;
    long oldest = feed.oldest().map(Cut::lsid).orElse(durable);
    Optional<Cut> sent = state.sent();
    Optional<WlogState.Failure> failure = state.failure();
    return Optional.of(
        new ShippingFacts(
            state.proxy(),
            Math.max(0, durable - sent.map(Cut::lsid).orElse(oldest)) * block,
            Math.max(0, durable - state.archived().map(Cut::lsid).orElse(oldest)) * block,
            sent,
            failure.map(WlogState.Failure::since),
            records.shipping().proxies().isEmpty()
                ? Optional.of("the volume has no proxy configured, so its log is not sent")
                : failure.map(WlogState.Failure::reason),
            sent.or(feed::oldest).flatMap(this::firstWriteAfter),
            sent.filter(this::isReleased).or(feed::oldest).map(Cut::gid)));
  }

  private Optional<Instant> firstWriteAfter(Cut cut) {
    try {
      return feed.after(cut).flatMap(Cut::firstWrite);
    } catch (IOException e) {
      return Optional.of(cut.time()); // A lower bound for the time of the first write.
    }
  }

  /**
   * Whether the log up to this cut was released. Compares positions rather than gids, because
   * several cuts may share the position of the oldest stored cut.
   */
  private boolean isReleased(Cut cut) {
    return cut.lsid() <= log.position().oldest();
  }
}
