package io.backstay.storage;

import io.backstay.model.Cut;
import io.backstay.wire.Channel;
import java.time.Instant;
import java.util.Optional;

/**
 * The connection state of a {@link WlogSender}, and the cuts that proxies have confirmed. Shared by
 * the sending thread, the receiving thread, and callers that stop or query the sender.
 */
final class WlogSenderState {
  /** Cycles through Idle, Opening and Sending. Stopped can follow any state, and is final. */
  sealed interface LinkState {
    record Idle() implements LinkState {}

    record Opening(Channel channel) implements LinkState {}

    record Sending(Channel channel, String proxy) implements LinkState {}

    record Stopped() implements LinkState {}
  }

  /** A series of failed attempts: when it started, and why the last attempt failed. */
  record FailureStreak(Instant since, String reason) {}

  private LinkState link = new LinkState.Idle();
  private Optional<FailureStreak> failure = Optional.empty();
  private Optional<Cut> firstCut = Optional.empty();
  private Optional<Cut> lastSentCut = Optional.empty();
  private Optional<Cut> lastArchivedCut = Optional.empty();

  /** Changes state; returns false if already stopped. To stop the sender, use {@link #stop}. */
  synchronized boolean transitionTo(LinkState next) {
    if (isStopped()) return false;
    link = next;
    return true;
  }

  /** Returns the channel in use, which the caller must close. */
  synchronized Optional<Channel> stop() {
    LinkState before = link;
    link = new LinkState.Stopped();
    return switch (before) {
      case LinkState.Opening(Channel channel) -> Optional.of(channel);
      case LinkState.Sending(Channel channel, _) -> Optional.of(channel);
      case LinkState.Idle _, LinkState.Stopped _ -> Optional.empty();
    };
  }

  synchronized boolean isStopped() {
    return link instanceof LinkState.Stopped;
  }

  synchronized Optional<String> proxy() {
    return link instanceof LinkState.Sending(_, String proxy)
        ? Optional.of(proxy)
        : Optional.empty();
  }

  /** Records a failure. Returns whether it is the first since the last success. */
  synchronized boolean recordFailure(Instant now, String reason) {
    boolean isFirst = failure.isEmpty();
    failure = Optional.of(new FailureStreak(failure.map(FailureStreak::since).orElse(now), reason));
    return isFirst;
  }

  /** Returns whether there was a failure. */
  synchronized boolean clearFailure() {
    boolean wasFailing = failure.isPresent();
    failure = Optional.empty();
    return wasFailing;
  }

  synchronized Optional<FailureStreak> failure() {
    return failure;
  }

  /** Records where a connection to a proxy starts, if it is the first one in that log session. */
  synchronized void recordStart(Cut from) {
    if (firstCut.filter(cut -> cut.session() == from.session()).isEmpty())
      firstCut = Optional.of(from);
  }

  synchronized void confirmSent(Cut cut) {
    lastSentCut = Optional.of(cut);
  }

  /** The newest cut that a proxy has stored. */
  synchronized Optional<Cut> lastSentCut() {
    return lastSentCut;
  }

  synchronized void confirmArchived(Cut cut) {
    lastArchivedCut = Optional.of(cut);
  }

  /** The newest cut that all archives have stored. */
  synchronized Optional<Cut> lastArchivedCut() {
    return lastArchivedCut;
  }

  /**
   * The cut after which the log is not known to have reached all archives. Until they confirm a
   * cut, this is where sending started: the log may have been released since then.
   */
  synchronized Optional<Cut> unarchivedSince() {
    return lastArchivedCut.or(() -> firstCut);
  }

  /** Resets the sending progress. Called when no archive receives the session's log. */
  synchronized void resetProgress() {
    firstCut = Optional.empty();
    lastSentCut = Optional.empty();
    lastArchivedCut = Optional.empty();
    failure = Optional.empty();
  }
}
