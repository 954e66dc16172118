package io.backstay.net;

import io.backstay.seam.Guard;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.Payload;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.cert.X509Certificate;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.locks.Condition;

/**
 * The interface between virtual threads and the event loop. One lock guards the queue of received
 * frames, the count of bytes being sent, and the reason why the channel ended.
 */
final class NettyChannel implements Channel {
  private final Peer peer;
  private final Wire wire;
  private final Limits limits;

  private final Guard lock = new Guard();
  private final Condition arrived = lock.newCondition();
  private final Condition drained = lock.newCondition();
  private final ArrayDeque<ReceivedFrame> queue = new ArrayDeque<>();
  private Optional<String> over = Optional.empty();
  private long queuedBytes;
  private long sendingBytes;
  private boolean receiverWaits;
  private boolean reportDemand;

  /** The event loop's side. Any thread may call its methods. */
  interface Wire {

    X509Certificate certificate();

    /** The peer's address, as host:port. */
    String remote();

    /**
     * Writes prefix and payload. Reports progress to {@link NettyChannel#left}, and closes the
     * payload at the end.
     *
     * @throws RejectedExecutionException if the event loop has shut down, in which case the caller
     *     still owns the payload
     */
    void write(ByteBuffer prefix, Payload payload);

    /** Called when the queue can take more frames again. */
    void readOn();

    /**
     * Called when a receiver starts waiting for a frame that still needs memory. Does not block.
     */
    void demanded();

    /** Called when a frame with a head of this size is taken from the queue. */
    void received(int headBytes);

    void close();
  }

  NettyChannel(Peer peer, Wire wire, Limits limits) {
    this.peer = peer;
    this.wire = wire;
    this.limits = limits;
  }

  @Override
  public Peer peer() {
    return peer;
  }

  @Override
  public Optional<X509Certificate> certificate() {
    return Optional.of(wire.certificate());
  }

  @Override
  public String remote() {
    return wire.remote();
  }

  @Override
  public void send(Frame frame) throws IOException, InterruptedException {
    boolean handedOver = false;
    try {
      ByteBuffer prefix = FrameCodec.encodePrefix(frame);
      awaitRoom(prefix.remaining() + (long) frame.payload().sizeBytes());
      wire.write(prefix, frame.payload());
      handedOver = true;
    } catch (RejectedExecutionException networkIsClosed) {
      throw new ChannelClosedException("the network is closed", networkIsClosed);
    } finally {
      if (!handedOver) frame.payload().close();
    }
  }

  private void awaitRoom(long bytes) throws IOException, InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      while (over.isEmpty() && sendingBytes >= limits.sendingBytes()) drained.await();
      if (over.isPresent()) throw new ChannelClosedException(over.get());
      sendingBytes += bytes;
    }
  }

  @Override
  public Frame receive() throws IOException, InterruptedException {
    ReceivedFrame next;
    boolean roomAgain;
    try (var _ = lock.holdInterruptibly()) {
      awaitFrame();
      if (queue.isEmpty()) throw new ChannelClosedException(over.orElseThrow());
      next = queue.remove();
      boolean wasFull = isFull();
      queuedBytes -= next.bytes();
      roomAgain = wasFull && !isFull();
    }
    wire.received(next.headBytes());
    if (roomAgain) wire.readOn();
    return next.frame();
  }

  private void awaitFrame() throws InterruptedException {
    receiverWaits = true;
    try {
      while (over.isEmpty() && queue.isEmpty()) {
        if (reportDemand) wire.demanded();
        reportDemand = false;
        arrived.await();
      }
    } finally {
      receiverWaits = false;
    }
  }

  @Override
  public void close() {
    end("closed locally");
    discardArrivals();
    wire.close();
  }

  private void discardArrivals() {
    ArrayDeque<ReceivedFrame> left;
    try (var _ = lock.hold()) {
      left = new ArrayDeque<>(queue);
      queue.clear();
      queuedBytes = 0;
    }
    left.forEach(arrival -> arrival.frame().payload().close());
  }

  // ---- called by the event loop

  /** Adds a received frame. If the channel has ended, the frame is dropped. */
  void offer(ReceivedFrame arrival) {
    try (var _ = lock.hold()) {
      if (over.isEmpty()) {
        queue.add(arrival);
        queuedBytes += arrival.bytes();
        arrived.signal();
        return;
      }
    }
    arrival.frame().payload().close();
  }

  /** Whether a receiver is waiting for the next frame. If not, that frame counts as read-ahead. */
  boolean isDemanded() {
    try (var _ = lock.hold()) {
      return receiverWaits && queue.isEmpty();
    }
  }

  /** Calls {@link Wire#demanded} once, as soon as {@link #isDemanded} is true. */
  void reportDemand() {
    try (var _ = lock.hold()) {
      reportDemand = !(receiverWaits && queue.isEmpty());
      if (!reportDemand) wire.demanded();
    }
  }

  /** Whether the queue is full. If so, reading pauses until {@link Wire#readOn} is called. */
  boolean full() {
    try (var _ = lock.hold()) {
      return isFull();
    }
  }

  private boolean isFull() {
    return queuedBytes >= limits.queuedBytes();
  }

  /** Reports bytes that the socket has accepted or that were lost with the connection. */
  void left(long bytes) {
    try (var _ = lock.hold()) {
      sendingBytes -= bytes;
      if (sendingBytes < limits.sendingBytes()) drained.signalAll();
    }
  }

  /** Ends the channel: no more frames can be received or sent. The first reason is kept. */
  void end(String reason) {
    try (var _ = lock.hold()) {
      if (over.isEmpty()) over = Optional.of(reason);
      arrived.signalAll();
      drained.signalAll();
    }
  }
}
