package io.backstay.storage;

import io.backstay.model.Cut;
import io.backstay.wire.Channel;
import java.time.Instant;
import java.util.Optional;

/**
 * The connection state of a {@link WlogSender}, and the cuts that proxies have confirmed. Shared by
 * the sending thread, the receiving thread, and callers that stop or query the sender.
 */
final class WlogState {
  /** Cycles through Idle, Opening and Sending. Stopped can follow any state, and is final. */
  sealed interface Link {
    record Idle() implements Link {}

    record Opening(Channel channel) implements Link {}

    record Sending(Channel channel, String proxy) implements Link {}

    record Stopped() implements Link {}
  }

  /** A series of failed attempts: when it started, and why the last attempt failed. */
  record Failure(Instant since, String reason) {}

  private Link link = new Link.Idle();
  private Optional<Failure> failure = Optional.empty();
  private Optional<Cut> sent = Optional.empty();
  private Optional<Cut> archived = Optional.empty();

  /** Changes state; returns false if already stopped. To stop the sender, use {@link #stop}. */
  synchronized boolean enter(Link next) {
    if (isStopped()) return false;
    link = next;
    return true;
  }

  /** Returns the channel in use, which the caller must close. */
  synchronized Optional<Channel> stop() {
    Link before = link;
    link = new Link.Stopped();
    return switch (before) {
      case Link.Opening(Channel channel) -> Optional.of(channel);
      case Link.Sending(Channel channel, _) -> Optional.of(channel);
      case Link.Idle _, Link.Stopped _ -> Optional.empty();
    };
  }

  synchronized boolean isStopped() {
    return link instanceof Link.Stopped;
  }

  synchronized Optional<String> proxy() {
    return link instanceof Link.Sending(_, String proxy) ? Optional.of(proxy) : Optional.empty();
  }

  /** Records a failure. Returns whether it is the first since the last success. */
  synchronized boolean fail(Instant now, String reason) {
    boolean isFirst = failure.isEmpty();
    failure = Optional.of(new Failure(failure.map(Failure::since).orElse(now), reason));
    return isFirst;
  }

  /** Returns whether there was a failure. */
  synchronized boolean clearFailure() {
    boolean wasFailing = failure.isPresent();
    failure = Optional.empty();
    return wasFailing;
  }

  synchronized Optional<Failure> failure() {
    return failure;
  }

  synchronized void confirmSent(Cut cut) {
    sent = Optional.of(cut);
  }

  /** The newest cut that a proxy has stored. */
  synchronized Optional<Cut> sent() {
    return sent;
  }

  synchronized void confirmArchived(Cut cut) {
    archived = Optional.of(cut);
  }

  /** The newest cut that all archives have stored. */
  synchronized Optional<Cut> archived() {
    return archived;
  }

  /** Resets the sending progress. Called when no archive receives the session's log. */
  synchronized void forget() {
    sent = Optional.empty();
    archived = Optional.empty();
    failure = Optional.empty();
  }
}
