package io.backstay.roles;

import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * A server's end of a conversation.
 *
 * @param observer sees each message before it is sent
 * @param breaksAt the connection breaks instead of delivering a received message that matches
 */
record ObservedChannel(Channel channel, Consumer<Message> observer, Predicate<Message> breaksAt)
    implements Channel {
  @Override
  public Peer peer() {
    return channel.peer();
  }

  @Override
  public void send(Frame frame) throws IOException, InterruptedException {
    observer.accept(frame.message());
    channel.send(frame);
  }

  @Override
  public Frame receive() throws IOException, InterruptedException {
    Frame frame = channel.receive();
    if (!breaksAt.test(frame.message())) return frame;
    frame.payload().close();
    throw new IOException("the test broke the connection");
  }

  @Override
  public void close() {
    channel.close();
  }
}
