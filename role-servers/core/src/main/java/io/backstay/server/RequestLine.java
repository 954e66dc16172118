package io.backstay.server;

import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Command;
import io.backstay.wire.Frame;
import io.backstay.wire.LongMessages;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * A connection that carries one request at a time. A dedicated thread always reads from it, so a
 * dead connection is detected before the next request uses it.
 */
final class RequestLine implements AutoCloseable {
  private final Channel channel;
  private final Time time;
  private final Guard lock = new Guard();

  /** Opens when a reply arrives or the connection ends. */
  private final Gate changed;

  private Optional<Reply> reply = Optional.empty();
  private Optional<IOException> ended = Optional.empty();
  private boolean asked;

  /** Whether the reply to the last request may come in parts. */
  private volatile boolean mayBeLong;

  RequestLine(Channel channel, Time time) {
    this.channel = channel;
    this.time = time;
    this.changed = time.gate();
    time.fork("replies of " + channel.peer().name(), this::listen);
  }

  boolean alive() {
    try (var _ = lock.hold()) {
      return ended.isEmpty();
    }
  }

  /**
   * Sends a request and waits for the reply. After any exception, the connection is closed.
   *
   * @throws IOException if the connection closed or the request timed out
   */
  Reply ask(Command command, Duration limit) throws IOException, InterruptedException {
    boolean answered = false;
    try {
      mayBeLong = LongMessages.mayAnswer(command);
      expectReply();
      LongMessages.send(channel, new Message.Request(command));
      Reply received = awaitReply(limit);
      answered = true;
      return received;
    } finally {
      if (!answered) close();
    }
  }

  private void expectReply() throws IOException {
    try (var _ = lock.hold()) {
      requireOpen();
      asked = true;
    }
  }

  private Reply awaitReply(Duration limit) throws IOException, InterruptedException {
    long deadline = time.nanos() + limit.toNanos();
    while (true) {
      Optional<Reply> taken = takeReply();
      if (taken.isPresent()) return taken.get();
      long left = deadline - time.nanos();
      if (left <= 0) throw new IOException("no reply within " + limit.toSeconds() + " s");
      changed.await(Duration.ofNanos(left));
    }
  }

  private Optional<Reply> takeReply() throws IOException {
    try (var _ = lock.hold()) {
      Optional<Reply> taken = reply;
      reply = Optional.empty();
      if (taken.isEmpty()) requireOpen();
      if (taken.isPresent()) asked = false;
      return taken;
    }
  }

  private void requireOpen() throws ChannelClosedException {
    if (ended.isPresent()) throw new ChannelClosedException(ended.get().getMessage(), ended.get());
  }

  private void listen() {
    try {
      while (true) {
        Frame frame = channel.receive();
        frame.payload().close();
        Message message =
            frame.message() instanceof Message.Part first && mayBeLong
                ? LongMessages.join(channel, first)
                : frame.message();
        if (!(message instanceof Message.Answer(Reply received)) || !arrived(received)) {
          throw new IOException(
              "%s sent an unexpected %s"
                  .formatted(channel.peer().name(), message.getClass().getSimpleName()));
        }
      }
    } catch (IOException e) {
      end(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      end(new ChannelClosedException("interrupted", e));
    }
  }

  /** Returns false if no request is waiting for a reply. */
  private boolean arrived(Reply received) {
    try (var _ = lock.hold()) {
      if (!asked || reply.isPresent()) return false;
      reply = Optional.of(received);
    }
    changed.open();
    return true;
  }

  private void end(IOException reason) {
    try (var _ = lock.hold()) {
      ended = Optional.of(reason);
    }
    channel.close();
    changed.open();
  }

  @Override
  public void close() {
    channel.close();
  }
}
