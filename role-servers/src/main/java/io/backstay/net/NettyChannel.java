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
 * The interface between virtual threads and the event loop: a queue of received frames, the number
 * of bytes being sent, and the reason why the channel has ended, under one lock.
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
    /** The certificate of the other end. */
    X509Certificate certificate();

    /** host:port of the other end. */
    String remote();

    /**
     * Writes prefix and payload. Reports the bytes that have {@linkplain NettyChannel#left left},
     * and closes the payload at the end.
     *
     * @throws RejectedExecutionException if the event loop has ended; then the caller keeps the
     *     payload
     */
    void write(ByteBuffer prefix, Payload payload);

    /** There is room for more frames again. */
    void readOn();

    /** A receiver now waits for the frame for which there was no memory. Does not block. */
    void demanded();

    /** A frame with a head of this size was taken from the queue. */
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
    end("closed on this side");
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

  /** Whether a receiver waits for the next frame. Otherwise, that frame would be read ahead. */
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

  /** Whether the queue is full. Then the socket is not read until {@link Wire#readOn}. */
  boolean full() {
    try (var _ = lock.hold()) {
      return isFull();
    }
  }

  private boolean isFull() {
    return queuedBytes >= limits.queuedBytes();
  }

  /** Called when this number of bytes was taken by the socket, or lost with it. */
  void left(long bytes) {
    try (var _ = lock.hold()) {
      sendingBytes -= bytes;
      if (sendingBytes < limits.sendingBytes()) drained.signalAll();
    }
  }

  /** Ends the channel: no frames arrive or can be sent any more. The first reason is kept. */
  void end(String reason) {
    try (var _ = lock.hold()) {
      if (over.isEmpty()) over = Optional.of(reason);
      arrived.signalAll();
      drained.signalAll();
    }
  }
}
