package io.backstay.sim;

import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Network;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.util.Optional;

/** A server's network whose incoming connections are watched by a {@link RpcObserver}. */
record TappedNetwork(String server, Network network, RpcObserver observer) implements Network {
  @Override
  public Channel connect(String address) throws IOException {
    return network.connect(address);
  }

  @Override
  public Listener listen(String address) throws IOException {
    Listener listener = network.listen(address);
    return new Listener() {
      @Override
      public String address() {
        return listener.address();
      }

      @Override
      public Channel accept() throws IOException, InterruptedException {
        return new Tap(listener.accept());
      }

      @Override
      public void close() {
        listener.close();
      }
    };
  }

  private final class Tap implements Channel {
    private final Channel channel;
    private Optional<Command> asked = Optional.empty();
    private Optional<Message.OpenImage> opened = Optional.empty();
    private RpcObserver.PriorState priorState;

    private Tap(Channel channel) {
      this.channel = channel;
    }

    @Override
    public Peer peer() {
      return channel.peer();
    }

    @Override
    public Frame receive() throws IOException, InterruptedException {
      Frame frame = channel.receive();
      if (frame.message() instanceof Message.Request(Command command)) {
        asked = Optional.of(command);
        priorState = observer.onRequest(server, peer(), command);
      }
      if (frame.message() instanceof Message.OpenImage open) {
        opened = Optional.of(open);
        priorState = observer.onTransferOpened(server, open);
      }
      return frame;
    }

    @Override
    public void send(Frame frame) throws IOException, InterruptedException {
      if (frame.message() instanceof Message.Response response && asked.isPresent())
        observer.onReply(server, peer(), asked.get(), priorState, response.reply());
      if (opened.isPresent()) observe(opened.get(), frame.message());
      channel.send(frame);
    }

    private void observe(Message.OpenImage open, Message message) {
      if (message instanceof Message.ImageResume resume)
        observer.onImageResumed(server, open, priorState, resume);
      if (message instanceof Message.ImageDurable durable)
        observer.onImageDurable(server, open, durable.upTo());
      if (message instanceof Message.Committed committed)
        observer.onImageCommitted(server, open, committed);
    }

    @Override
    public void close() {
      channel.close();
    }
  }
}
