package io.backstay.proxy;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Shipping;
import io.backstay.model.Signed;
import io.backstay.seam.Delays;
import io.backstay.seam.Gate;
import io.backstay.server.RoleParts;
import io.backstay.transfer.Pace;
import io.backstay.transfer.WdiffTransfer;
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
 * Sends the diffs of one volume to one archive, one at a time on one connection (rule X2). {@link
 * Message.OpenWdiffs} describes the messages. After an error, it retries indefinitely, with a delay
 * between attempts.
 */
final class WdiffSender implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(WdiffSender.class);
  private static final Duration LOOK = Duration.ofSeconds(5);
  private static final Duration RETRY_MIN = Duration.ofMillis(500);
  private static final Duration RETRY_MAX = Duration.ofSeconds(10);

  private final RoleParts parts;
  private final OpenVolume volume;
  private final String archive;
  private final Gate arrivals;
  private final Gate kicked;
  private final UnneededDiffs relief;
  private Thread thread;

  private Optional<OpenVolume.Idle> told = Optional.empty();
  private volatile boolean stopped;
  private volatile Optional<Instant> failingSince = Optional.empty();
  private volatile Optional<String> trouble = Optional.empty();
  private Optional<Channel> open = Optional.empty();
  private final Unreadable<SpooledDiff> unreadable;

  private WdiffSender(RoleParts parts, OpenVolume volume, String archive) {
    this.parts = parts;
    this.volume = volume;
    this.archive = archive;
    this.arrivals = volume.spool().arrivals(archive);
    this.kicked = parts.time().gate();
    this.unreadable = new Unreadable<>(parts.time());
    this.relief = new UnneededDiffs(parts, volume, archive);
  }

  static WdiffSender begin(RoleParts parts, OpenVolume volume, String archive) {
    WdiffSender sender = new WdiffSender(parts, volume, archive);
    String name = "send diffs of %s to %s".formatted(volume.name(), archive);
    sender.thread = parts.time().fork(name, sender);
    return sender;
  }

  @Override
  public void run() {
    try {
      for (Duration delay = RETRY_MIN; !stopped; ) {
        if (next().isEmpty() && idle().isEmpty() && !isFailing()) {
          arrivals.await(LOOK);
          continue;
        }
        boolean moved = converse();
        delay = moved ? RETRY_MIN : Delays.longer(delay, RETRY_MAX);
        if (!stopped) kicked.await(delay);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private Optional<DiffId> next() {
    return volume.spool().next(archive);
  }

  /** The newest idle report for the volume, if it has not been sent yet. */
  private Optional<OpenVolume.Idle> idle() {
    return volume.idle().filter(now -> !told.equals(Optional.of(now)));
  }

  /** Runs one conversation. Returns whether the archive accepted any diff. */
  private boolean converse() throws InterruptedException {
    boolean moved = false;
    try (Channel channel = parts.dial(archive)) {
      if (!isOpen(channel)) return false;
      long recordVersion = volume.recordVersion();
      begin(channel);
      Pace pace = new Pace(parts.time(), this::bytesPerSecondMax);
      // A new record needs a new conversation, so that both sides use the newest one (rule M3).
      while (!stopped && volume.recordVersion() == recordVersion) {
        relief.look();
        Optional<DiffId> next = next();
        if (next.isPresent()) {
          Optional<SpooledDiff> diff = volume.spool().find(next.get());
          if (diff.isEmpty()) continue; // The diff was damaged and has been removed from the spool.
          if (!offer(channel, diff.get(), pace)) return moved;
          moved = true;
          succeeded();
        } else if (idle().isPresent()) {
          say(channel, idle().get());
          succeeded();
        } else {
          succeeded();
          arrivals.await(LOOK);
        }
      }
    } catch (RefusedException e) {
      failed(e.refusal().message());
    } catch (IOException e) {
      if (!stopped) failed(String.valueOf(e.getMessage()));
    } catch (RuntimeException | OutOfMemoryError e) {
      // Keep this thread alive, or no more diffs would be sent. Memory may become available again
      // later.
      failed(e.toString());
      LOG.error("volume {}: sending diffs to {} failed", volume.name(), archive, e);
    }
    return moved;
  }

  /** The rate limit, which is lifted while diffs are filling the disk (rule P16). */
  private long bytesPerSecondMax() {
    long limit =
        volume
            .known()
            .record()
            .flatMap(ProtectionRecord::shipping)
            .map(Shipping::diffBytesPerSecondMax)
            .orElse(0L);
    return limit > 0 && volume.isDiskHalfFull() ? 0 : limit;
  }

  private synchronized boolean isOpen(Channel channel) {
    open = Optional.of(channel);
    return !stopped;
  }

  private void begin(Channel channel) throws RefusedException, IOException, InterruptedException {
    Signed signed = volume.known().signed().orElseThrow(() -> new IOException("it was cleared"));
    channel.send(Frame.of(new Message.OpenWdiffs(signed)));
    switch (channel.receive().message()) {
      case Message.WdiffsReady(Optional<Signed> newer) -> {
        if (newer.isPresent()) take(newer.get());
      }
      case Message.Answer(Reply.Refused refused) -> throw new RefusedException(refused.refusal());
      case Message other ->
          throw new IOException("unexpected reply to an offer of diffs: " + other.words());
    }
  }

  private void take(Signed newer) throws RefusedException, IOException {
    ProtectionRecord record = parts.records().check(newer);
    volume.take(newer, record);
  }

  /**
   * @return whether to continue with the next diff
   */
  private boolean offer(Channel channel, SpooledDiff diff, Pace pace)
      throws RefusedException, IOException, InterruptedException {
    WdiffTransfer transfer = new WdiffTransfer(channel, parts.pool(), pace, () -> stopped);
    WdiffVerdict verdict;
    try {
      verdict =
          transfer.offer(
              volume.spool().files().sidecar(diff.id()),
              () -> {
                volume.spool().lacks(archive, diff.id());
                return volume.spool().files().open(diff);
              });
    } catch (ChannelClosedException e) {
      throw e;
    } catch (IOException | IllegalArgumentException e) {
      if (!isLost(diff)) throw e;
      return false;
    }
    boolean isDamaged = verdict.verdict() == WdiffVerdict.Verdict.DAMAGED;
    return isDamaged && isLost(diff) || settle(diff, verdict);
  }

  /**
   * Whether the diff's files are damaged or have been unreadable for minutes. If so, the diff is
   * quarantined, because it would block all later ones. The storage server resends that part of the
   * log if it is still available. Otherwise, the archive is left with a gap, as if a proxy had been
   * lost.
   */
  private boolean isLost(SpooledDiff diff) throws IOException {
    Optional<String> damage = damage(diff);
    if (damage.isEmpty()) return false;
    volume.spool().lost(diff.id(), damage.get());
    unreadable.succeeded(diff);
    volume.moved().open();
    return true;
  }

  private Optional<String> damage(SpooledDiff diff) throws IOException {
    try {
      Optional<String> damage = volume.spool().files().damage(diff);
      unreadable.succeeded(diff);
      return damage;
    } catch (IOException e) {
      if (!unreadable.failed(diff)) throw e;
      return Optional.of("it cannot be read: " + e.getMessage());
    }
  }

  private boolean settle(SpooledDiff diff, WdiffVerdict verdict)
      throws RefusedException, IOException {
    List<String> archives = volume.record().archives();
    return switch (verdict.verdict()) {
      case HAVE_IT -> {
        volume.spool().delivered(diff, archive, archives);
        volume.moved().open();
        yield true;
      }
      case CLOSED_SESSION -> {
        LOG.warn(
            "volume {}: {} no longer accepts diffs from session {}: {}",
            volume.name(),
            archive,
            diff.id().session(),
            verdict.found());
        yield never(diff, archives, RefusalCode.LOG_DIVERGED, verdict.found());
      }
      case GID_CONFLICT -> {
        LOG.error(
            "volume {}: {} has a different version of {}: {}",
            volume.name(),
            archive,
            diff.diff(),
            verdict.found());
        yield never(diff, archives, RefusalCode.SOURCE_OUTDATED, verdict.found());
      }
      case NEWER_RECORD -> false;
      case STOPPED, TOO_SMALL, UNKNOWN_VOLUME, NO_SPACE, DAMAGED -> {
        failed("%s: %s".formatted(verdict.verdict().word(), verdict.found()));
        yield false;
      }
      case ACCEPT -> throw new IllegalStateException("no last word");
    };
  }

  /** Notifies the storage server before removing the diff, to prevent an immediate resend. */
  private boolean never(SpooledDiff diff, List<String> archives, RefusalCode code, String found)
      throws IOException {
    volume.contradicted(diff.id().session(), code, "%s: %s".formatted(archive, found));
    volume.spool().refused(diff, archive, archives);
    return true;
  }

  private void say(Channel channel, OpenVolume.Idle idle) throws IOException, InterruptedException {
    channel.send(Frame.of(new Message.WdiffIdle(idle.session(), idle.gid(), idle.at())));
    told = Optional.of(idle);
  }

  private void succeeded() {
    failingSince = Optional.empty();
    trouble = Optional.empty();
  }

  /** Sets the reason first, so that any thread that sees the failure also sees the reason. */
  private void failed(String reason) {
    trouble = Optional.of(reason);
    if (failingSince.isEmpty()) {
      failingSince = Optional.of(parts.time().now());
      LOG.warn("volume {}: {} is not accepting diffs: {}", volume.name(), archive, reason);
    }
  }

  boolean isFailing() {
    return failingSince.isPresent();
  }

  /** Retries immediately if the last attempt failed. */
  void kick() {
    kicked.open();
    arrivals.open();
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

  Reply.Delivery facts() {
    Spool.Backlog backlog = volume.spool().backlog(archive);
    return new Reply.Delivery(
        archive, backlog.diffs(), backlog.bytes(), backlog.oldest(), failingSince, trouble);
  }
}
