package io.backstay.roles;

import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.util.function.Consumer;

/** A server's end of a conversation; a test sees each message before it is sent. */
record ObservedChannel(Channel channel, Consumer<Message> observer) implements Channel {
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
    return channel.receive();
  }

  @Override
  public void close() {
    channel.close();
  }
}
