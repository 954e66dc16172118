package io.backstay.net;

import io.backstay.platform.Env;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.ScheduledFuture;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Detects a peer that disappeared without closing the connection, for example after a network,
 * process or host failure. Detection takes at most {@link NetworkLimits#idleTimeout}. Each side
 * sends at least three frames in that period, using keep-alives if necessary. The timeout is
 * suspended while a full queue keeps this side from reading.
 *
 * <p>TCP keep-alive is not enough: it pauses while there is unacknowledged data, and
 * TCP_USER_TIMEOUT also disconnects a peer that merely stops reading for a while. Use only on the
 * event loop.
 */
final class KeepAliveMonitor {
  private final Env env;
  private final Duration idleTimeout;
  private final Runnable ping;
  private final Consumer<String> onTimeout;
  private Optional<ScheduledFuture<?>> beat = Optional.empty();
  private boolean listening = true;
  private long receivedNanos;
  private long sentNanos;
  private long beatNanos;

  /**
   * @param ping sends a keep-alive frame
   * @param onTimeout receives the reason why the peer is considered dead
   */
  KeepAliveMonitor(Env env, Duration idleTimeout, Runnable ping, Consumer<String> onTimeout) {
    this.env = env;
    this.idleTimeout = idleTimeout;
    this.ping = ping;
    this.onTimeout = onTimeout;
  }

  void start(EventExecutor loop) {
    receivedNanos = sentNanos = beatNanos = env.nanoTime();
    long interval = idleTimeout.dividedBy(6).toNanos();
    beat =
        Optional.of(
            loop.scheduleWithFixedDelay(this::beat, interval, interval, TimeUnit.NANOSECONDS));
  }

  void stop() {
    beat.ifPresent(running -> running.cancel(false));
    beat = Optional.empty();
  }

  void onReceived() {
    receivedNanos = env.nanoTime();
  }

  void onSent() {
    sentNanos = env.nanoTime();
  }

  void resumeTimeout() {
    if (!listening) onReceived();
    listening = true;
  }

  void suspendTimeout() {
    listening = false;
  }

  private void beat() {
    long now = env.nanoTime();
    // This process itself was paused. Data that the peer sent in the meantime is still in the
    // socket.
    if (now - beatNanos > idleTimeout.dividedBy(2).toNanos()) receivedNanos = now;
    beatNanos = now;
    if (now - sentNanos >= idleTimeout.dividedBy(3).toNanos()) ping.run();
    if (listening && now - receivedNanos >= idleTimeout.toNanos()) {
      onTimeout.accept("it has sent nothing for " + idleTimeout.toMillis() + " ms");
    }
  }
}
