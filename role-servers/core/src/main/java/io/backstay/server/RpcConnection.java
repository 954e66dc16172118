package io.backstay.server;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Command;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.MultipartMessages;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * A connection that carries one request at a time. A dedicated thread always reads from it, so a
 * dead connection is detected before the next request uses it.
 */
final class RpcConnection implements AutoCloseable {
  private final Channel channel;
  private final Env env;
  private final CloseableLock lock = new CloseableLock();

  /** Opens when a reply arrives or the connection ends. */
  private final WakeSignal changed;

  private Optional<Reply> reply = Optional.empty();
  private Optional<IOException> failure = Optional.empty();
  private boolean awaitingReply;

  /** Whether the reply to the last request may come in parts. */
  private volatile boolean mayBeLong;

  RpcConnection(Channel channel, Env env) {
    this.channel = channel;
    this.env = env;
    this.changed = env.newSignal();
    env.startVirtualThread("replies of " + channel.peer().name(), this::readLoop);
  }

  boolean isAlive() {
    try (var _ = lock.acquire()) {
      return failure.isEmpty();
    }
  }

  /**
   * Sends a request and waits for the reply. After any exception, the connection is closed.
   *
   * @throws IOException if the connection closed or the request timed out
   */
  Reply call(Command command, Duration timeout) throws IOException, InterruptedException {
    boolean answered = false;
    try {
      mayBeLong = MultipartMessages.allowsMultipartReply(command);
      expectReply();
      MultipartMessages.send(channel, new Message.Request(command));
      Reply received = awaitReply(timeout);
      answered = true;
      return received;
    } finally {
      if (!answered) close();
    }
  }

  private void expectReply() throws IOException {
    try (var _ = lock.acquire()) {
      requireOpen();
      awaitingReply = true;
    }
  }

  private Reply awaitReply(Duration timeout) throws IOException, InterruptedException {
    long deadline = env.nanoTime() + timeout.toNanos();
    while (true) {
      Optional<Reply> taken = takeReply();
      if (taken.isPresent()) return taken.get();
      long left = deadline - env.nanoTime();
      if (left <= 0) throw new IOException("no reply within " + timeout.toSeconds() + " s");
      changed.await(Duration.ofNanos(left));
    }
  }

  private Optional<Reply> takeReply() throws IOException {
    try (var _ = lock.acquire()) {
      Optional<Reply> taken = reply;
      reply = Optional.empty();
      if (taken.isEmpty()) requireOpen();
      if (taken.isPresent()) awaitingReply = false;
      return taken;
    }
  }

  private void requireOpen() throws ChannelClosedException {
    if (failure.isPresent())
      throw new ChannelClosedException(failure.get().getMessage(), failure.get());
  }

  private void readLoop() {
    try {
      while (true) {
        Frame frame = channel.receive();
        frame.payload().close();
        Message message =
            frame.message() instanceof Message.Fragment first && mayBeLong
                ? MultipartMessages.reassemble(channel, first)
                : frame.message();
        if (!(message instanceof Message.Response(Reply received)) || !onReply(received)) {
          throw new IOException(
              "%s sent an unexpected %s"
                  .formatted(channel.peer().name(), message.getClass().getSimpleName()));
        }
      }
    } catch (IOException e) {
      fail(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      fail(new ChannelClosedException("interrupted", e));
    }
  }

  /** Returns false if no request is waiting for a reply. */
  private boolean onReply(Reply received) {
    try (var _ = lock.acquire()) {
      if (!awaitingReply || reply.isPresent()) return false;
      reply = Optional.of(received);
    }
    changed.signal();
    return true;
  }

  private void fail(IOException reason) {
    try (var _ = lock.acquire()) {
      failure = Optional.of(reason);
    }
    channel.close();
    changed.signal();
  }

  @Override
  public void close() {
    channel.close();
  }
}
