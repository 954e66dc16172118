package io.backstay.server;

import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.Channel;
import java.time.Duration;

/** Closes the channel when a timeout expires, unless this object is closed first. */
final class ChannelDeadline implements AutoCloseable {
  private final Channel channel;
  private final Duration timeout;
  private final WakeSignal done;
  private volatile boolean hasExpired;

  private ChannelDeadline(Channel channel, Duration timeout, Env env) {
    this.channel = channel;
    this.timeout = timeout;
    this.done = env.newSignal();
  }

  static ChannelDeadline start(Channel channel, Duration timeout, Env env) {
    ChannelDeadline deadline = new ChannelDeadline(channel, timeout, env);
    env.startVirtualThread("deadline of " + channel.peer().name(), deadline::watch);
    return deadline;
  }

  private void watch() {
    try {
      if (done.await(timeout)) return;
      hasExpired = true;
      channel.close();
    } catch (InterruptedException processEnds) {
      Thread.currentThread().interrupt();
    }
  }

  boolean hasExpired() {
    return hasExpired;
  }

  @Override
  public void close() {
    done.signal();
  }
}
