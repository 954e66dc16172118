package io.backstay.net;

import io.backstay.seam.Time;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.ScheduledFuture;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Detects a peer that disappeared without closing the connection, for example after a network,
 * process or host failure. Detection takes at most {@link Limits#silence}. Each side sends at least
 * three frames in that period, using keep-alives if necessary. The timeout is suspended while a
 * full queue keeps this side from reading.
 *
 * <p>TCP keep-alive is not enough: it pauses while there is unacknowledged data, and
 * TCP_USER_TIMEOUT also disconnects a peer that merely stops reading for a while. Use only on the
 * event loop.
 */
final class Heartbeat {
  private final Time time;
  private final Duration silence;
  private final Runnable ping;
  private final Consumer<String> gone;
  private Optional<ScheduledFuture<?>> beat = Optional.empty();
  private boolean listening = true;
  private long heardNanos;
  private long sentNanos;
  private long beatNanos;

  /**
   * @param ping sends a keep-alive frame
   * @param gone receives the reason why the peer is considered dead
   */
  Heartbeat(Time time, Duration silence, Runnable ping, Consumer<String> gone) {
    this.time = time;
    this.silence = silence;
    this.ping = ping;
    this.gone = gone;
  }

  void start(EventExecutor loop) {
    heardNanos = sentNanos = beatNanos = time.nanos();
    long every = silence.dividedBy(6).toNanos();
    beat = Optional.of(loop.scheduleWithFixedDelay(this::beat, every, every, TimeUnit.NANOSECONDS));
  }

  void stop() {
    beat.ifPresent(running -> running.cancel(false));
    beat = Optional.empty();
  }

  void heard() {
    heardNanos = time.nanos();
  }

  void sent() {
    sentNanos = time.nanos();
  }

  void listen() {
    if (!listening) heard();
    listening = true;
  }

  void rest() {
    listening = false;
  }

  private void beat() {
    long now = time.nanos();
    // This process itself was paused. Data that the peer sent in the meantime is still in the
    // socket.
    if (now - beatNanos > silence.dividedBy(2).toNanos()) heardNanos = now;
    beatNanos = now;
    if (now - sentNanos >= silence.dividedBy(3).toNanos()) ping.run();
    if (listening && now - heardNanos >= silence.toNanos()) {
      gone.accept("it has sent nothing for " + silence.toMillis() + " ms");
    }
  }
}
