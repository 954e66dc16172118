package io.backstay.fake;

import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.nio.ByteBuffer;

/** One end of a connection of a {@link MemoryNetworkFabric}. */
final class MemoryChannel implements Channel {
  private final MemoryNetworkFabric wire;
  private final MemoryNetwork owner;
  private final Peer peer;
  private final MemoryPipe out;
  private final MemoryPipe in;

  MemoryChannel(
      MemoryNetworkFabric wire, MemoryNetwork owner, Peer peer, MemoryPipe out, MemoryPipe in) {
    this.wire = wire;
    this.owner = owner;
    this.peer = peer;
    this.out = out;
    this.in = in;
  }

  @Override
  public Peer peer() {
    return peer;
  }

  MemoryNetwork owner() {
    return owner;
  }

  @Override
  public void send(Frame frame) throws IOException, InterruptedException {
    try (var payload = frame.payload()) {
      wire.onOperation(owner, "send " + frame.message().getClass().getSimpleName(), peer.name());
      ByteBuffer prefix = FrameCodec.encodeWithoutPayload(frame);
      ByteBuffer bytes = ByteBuffer.allocate(prefix.remaining() + payload.sizeBytes());
      bytes.put(prefix).put(payload.bytes()).flip();
      wire.damage(owner.self().name(), peer.name(), bytes);
      out.send(bytes, wire.delay());
    } catch (ChannelClosedException e) {
      owner.requireAlive();
      throw e;
    }
  }

  @Override
  public Frame receive() throws IOException, InterruptedException {
    wire.onOperation(owner, "receive", peer.name());
    try {
      ByteBuffer bytes = in.receive();
      owner.requireAlive();
      return decoded(bytes);
    } catch (ChannelClosedException e) {
      owner.requireAlive();
      throw e;
    } catch (MalformedFrameException e) {
      String reason = "connection with %s closed: %s".formatted(peer.name(), e.getMessage());
      cut(reason, 0, 0);
      throw new ChannelClosedException(reason, e);
    }
  }

  @Override
  public void close() {
    wire.forget(this);
    String us = owner.self().name();
    String reason = "connection between %s and %s closed by %s".formatted(us, peer.name(), us);
    in.cut(reason, 0);
    out.finish(reason);
  }

  /** Breaks the connection. The first few frames in flight still arrive. */
  void cut(String reason, int keepOut, int keepIn) {
    wire.forget(this);
    out.cut(reason, keepOut);
    in.cut(reason, keepIn);
  }

  MemoryPipe out() {
    return out;
  }

  MemoryPipe in() {
    return in;
  }

  private static Frame decoded(ByteBuffer bytes) throws IOException {
    FrameCodec.Header header = FrameCodec.decodeHeader(bytes);
    if (bytes.remaining() != header.headAndChecksumBytes() + header.payloadBytes()) {
      throw new MalformedFrameException(
          "a frame of %d bytes says that %d follow its header"
              .formatted(bytes.limit(), header.headAndChecksumBytes() + header.payloadBytes()));
    }
    ByteBuffer prefix = bytes.slice(bytes.position(), header.headAndChecksumBytes());
    ByteBuffer payload =
        bytes.slice(bytes.position() + header.headAndChecksumBytes(), header.payloadBytes());
    return FrameCodec.decode(header, prefix, payload, () -> {});
  }
}
