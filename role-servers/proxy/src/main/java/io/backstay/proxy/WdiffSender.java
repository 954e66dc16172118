package io.backstay.proxy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.transfer.RateLimiter;
import io.backstay.transfer.WdiffStreamSender;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Message.WdiffVerdict;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the diffs of one volume to one archive, one at a time on one connection. {@link
 * Message.OpenWdiffs} describes the messages. After an error, it retries indefinitely, with a delay
 * between attempts.
 */
final class WdiffSender implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(WdiffSender.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);
  private static final Duration RETRY_MIN = Duration.ofMillis(500);
  private static final Duration RETRY_MAX = Duration.ofSeconds(10);

  private final ServerContext context;
  private final VolumeDiffForwarder volume;
  private final String archive;
  private final WakeSignal arrivals;
  private final WakeSignal kicked;
  private final SpoolEvictor evictor;
  private Thread thread;

  private Optional<VolumeDiffForwarder.IdleReport> reportedIdle = Optional.empty();
  private volatile boolean stopped;
  private volatile Optional<Instant> failingSince = Optional.empty();
  private volatile Optional<String> error = Optional.empty();
  private Optional<Channel> open = Optional.empty();
  private final ReadFailureTracker<SpooledDiff> failureTracker;

  private WdiffSender(ServerContext context, VolumeDiffForwarder volume, String archive) {
    this.context = context;
    this.volume = volume;
    this.archive = archive;
    this.arrivals = volume.spool().arrivalSignal(archive);
    this.kicked = context.env().newSignal();
    this.failureTracker = new ReadFailureTracker<>(context.env());
    this.evictor = new SpoolEvictor(context, volume, archive);
  }

  static WdiffSender start(ServerContext context, VolumeDiffForwarder volume, String archive) {
    WdiffSender sender = new WdiffSender(context, volume, archive);
    String name = "send diffs of %s to %s".formatted(volume.name(), archive);
    sender.thread = context.env().startVirtualThread(name, sender);
    return sender;
  }

  @Override
  public void run() {
    try {
      for (Duration delay = RETRY_MIN; !stopped; ) {
        if (next().isEmpty() && idleReport().isEmpty() && !isFailing()) {
          arrivals.await(POLL_INTERVAL);
          continue;
        }
        boolean moved = runConnection();
        delay = moved ? RETRY_MIN : ExponentialBackoff.nextDelay(delay, RETRY_MAX);
        if (!stopped) kicked.await(delay);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private Optional<DiffId> next() {
    return volume.spool().nextToSend(archive);
  }

  /** The newest idle report for the volume, if it has not been sent yet. */
  private Optional<VolumeDiffForwarder.IdleReport> idleReport() {
    return volume.idleReport().filter(now -> !reportedIdle.equals(Optional.of(now)));
  }

  /** Runs one conversation. Returns whether the archive accepted any diff. */
  private boolean runConnection() throws InterruptedException {
    boolean moved = false;
    try (Channel channel = context.dial(archive)) {
      if (!isOpen(channel)) return false;
      long recordVersion = volume.recordVersion();
      start(channel);
      RateLimiter rateLimiter = new RateLimiter(context.env(), this::bytesPerSecondMax);
      // A new record needs a new conversation, so that both sides use the newest one.
      while (!stopped && volume.recordVersion() == recordVersion) {
        evictor.poll();
        Optional<DiffId> next = next();
        if (next.isPresent()) {
          Optional<SpooledDiff> diff = volume.spool().find(next.get());
          if (diff.isEmpty()) continue; // The diff was damaged and has been removed from the spool.
          if (!offer(channel, diff.get(), rateLimiter)) return moved;
          moved = true;
          recordSuccess();
        } else if (idleReport().isPresent()) {
          sendMessage(channel, idleReport().get());
          recordSuccess();
        } else {
          recordSuccess();
          arrivals.await(POLL_INTERVAL);
        }
      }
    } catch (BackstayException e) {
      recordFailure(e.error().message());
    } catch (IOException e) {
      if (!stopped) recordFailure(String.valueOf(e.getMessage()));
    } catch (RuntimeException | OutOfMemoryError e) {
      // Keep this thread alive, or no more diffs would be sent. Memory may become available again
      // later.
      recordFailure(e.toString());
      LOG.error("volume {}: sending diffs to {} failed", volume.name(), archive, e);
    }
    return moved;
  }

  /** The rate limit, which is lifted while diffs are filling the disk. */
  private long bytesPerSecondMax() {
    long limit =
        volume
            .metadata()
            .record()
            .flatMap(VolumeRecord::shipping)
            .map(ShippingSettings::diffBytesPerSecondMax)
            .orElse(0L);
    return limit > 0 && volume.isDiskHalfFull() ? 0 : limit;
  }

  private synchronized boolean isOpen(Channel channel) {
    open = Optional.of(channel);
    return !stopped;
  }

  private void start(Channel channel) throws BackstayException, IOException, InterruptedException {
    SignedContent signed =
        volume.metadata().signed().orElseThrow(() -> new IOException("it was deleted"));
    channel.send(Frame.of(new Message.OpenWdiffs(signed)));
    switch (channel.receive().message()) {
      case Message.WdiffsReady(Optional<SignedContent> newer) -> {
        if (newer.isPresent()) updateRecord(newer.get());
      }
      case Message.Response(Reply.Refused refused) -> throw new BackstayException(refused.error());
      case Message other ->
          throw new IOException("unexpected reply to an offer of diffs: " + other.description());
    }
  }

  private void updateRecord(SignedContent newer) throws BackstayException, IOException {
    VolumeRecord record = context.recordVerifier().verify(newer);
    volume.updateRecord(newer, record);
  }

  /**
   * @return whether to continue with the next diff
   */
  private boolean offer(Channel channel, SpooledDiff diff, RateLimiter rateLimiter)
      throws BackstayException, IOException, InterruptedException {
    WdiffStreamSender transfer =
        new WdiffStreamSender(channel, context.bufferPool(), rateLimiter, () -> stopped);
    WdiffVerdict verdict;
    try {
      verdict =
          transfer.offerAndSend(
              volume.spool().files().sidecar(diff.id()),
              () -> {
                volume.spool().markMissingAtArchive(archive, diff.id());
                return volume.spool().files().open(diff);
              });
    } catch (ChannelClosedException e) {
      throw e;
    } catch (IOException | IllegalArgumentException e) {
      if (!isLost(diff)) throw e;
      return false;
    }
    boolean isDamaged = verdict.verdict() == WdiffVerdict.Verdict.DAMAGED;
    return isDamaged && isLost(diff) || handleVerdict(diff, verdict);
  }

  /**
   * Whether the diff's files are damaged or have been unreadable for minutes. If so, the diff is
   * quarantined, because it would block all later ones. The storage server resends that part of the
   * log if it is still available. Otherwise, the archive is left with a gap, as if a proxy had been
   * lost.
   */
  private boolean isLost(SpooledDiff diff) throws IOException {
    Optional<String> damage = findDamage(diff);
    if (damage.isEmpty()) return false;
    volume.spool().markLost(diff.id(), damage.get());
    failureTracker.recordSuccess(diff);
    volume.progressSignal().signal();
    return true;
  }

  private Optional<String> findDamage(SpooledDiff diff) throws IOException {
    try {
      Optional<String> damage = volume.spool().files().findDamage(diff);
      failureTracker.recordSuccess(diff);
      return damage;
    } catch (IOException e) {
      if (!failureTracker.recordFailure(diff)) throw e;
      return Optional.of("it cannot be read: " + e.getMessage());
    }
  }

  private boolean handleVerdict(SpooledDiff diff, WdiffVerdict verdict)
      throws BackstayException, IOException {
    List<String> archives = volume.record().archives();
    return switch (verdict.verdict()) {
      case HAVE_IT -> {
        volume.spool().markDelivered(diff, archive, archives);
        volume.progressSignal().signal();
        yield true;
      }
      case CLOSED_SESSION -> {
        LOG.warn(
            "volume {}: {} no longer accepts diffs from session {}: {}",
            volume.name(),
            archive,
            diff.id().session(),
            verdict.found());
        yield rejectPermanently(diff, archives, ErrorCode.LOG_DIVERGED, verdict.found());
      }
      case GID_CONFLICT -> {
        LOG.error(
            "volume {}: {} has a different version of {}: {}",
            volume.name(),
            archive,
            diff.diff(),
            verdict.found());
        yield rejectPermanently(diff, archives, ErrorCode.SOURCE_OUTDATED, verdict.found());
      }
      case NEWER_RECORD -> false;
      case STOPPED, TOO_SMALL, UNKNOWN_VOLUME, NO_SPACE, DAMAGED -> {
        recordFailure("%s: %s".formatted(verdict.verdict().externalName(), verdict.found()));
        yield false;
      }
      case ACCEPT -> throw new IllegalStateException("no last word");
    };
  }

  /** Notifies the storage server before removing the diff, to prevent an immediate resend. */
  private boolean rejectPermanently(
      SpooledDiff diff, List<String> archives, ErrorCode code, String found) throws IOException {
    volume.recordConflict(diff.id().session(), code, "%s: %s".formatted(archive, found));
    volume.spool().markRejected(diff, archive, archives);
    return true;
  }

  private void sendMessage(Channel channel, VolumeDiffForwarder.IdleReport idle)
      throws IOException, InterruptedException {
    channel.send(Frame.of(new Message.WdiffIdle(idle.session(), idle.gid(), idle.at())));
    reportedIdle = Optional.of(idle);
  }

  private void recordSuccess() {
    failingSince = Optional.empty();
    error = Optional.empty();
  }

  /** Sets the reason first, so that any thread that sees the failure also sees the reason. */
  private void recordFailure(String reason) {
    error = Optional.of(reason);
    if (failingSince.isEmpty()) {
      failingSince = Optional.of(context.env().now());
      LOG.warn("volume {}: {} is not accepting diffs: {}", volume.name(), archive, reason);
    }
  }

  boolean isFailing() {
    return failingSince.isPresent();
  }

  /** Retries immediately if the last attempt failed. */
  void kick() {
    kicked.signal();
    arrivals.signal();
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

  boolean hasEnded() {
    return !thread.isAlive();
  }

  void join() throws InterruptedException {
    thread.join();
  }

  Reply.DiffDeliveryInfo deliveryInfo() {
    Spool.Backlog backlog = volume.spool().backlog(archive);
    return new Reply.DiffDeliveryInfo(
        archive, backlog.diffs(), backlog.bytes(), backlog.oldest(), failingSince, error);
  }
}
