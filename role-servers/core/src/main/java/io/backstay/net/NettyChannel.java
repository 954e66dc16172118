package io.backstay.net;

import io.backstay.platform.CloseableLock;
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
  private final EventLoopSide loopSide;
  private final NetworkLimits limits;

  private final CloseableLock lock = new CloseableLock();
  private final Condition arrived = lock.newCondition();
  private final Condition drained = lock.newCondition();
  private final ArrayDeque<ReceivedFrame> queue = new ArrayDeque<>();
  private Optional<String> closeReason = Optional.empty();
  private long queuedBytes;
  private long sendingBytes;
  private boolean receiverWaits;
  private boolean demandReportPending;

  /** The event loop's side. Any thread may call its methods. */
  interface EventLoopSide {

    X509Certificate peerCertificate();

    /** The peer's address, as host:port. */
    String remoteAddress();

    /**
     * Writes prefix and payload. Reports progress to {@link NettyChannel#onWritten}, and closes the
     * payload at the end.
     *
     * @throws RejectedExecutionException if the event loop has shut down, in which case the caller
     *     still owns the payload
     */
    void write(ByteBuffer prefix, Payload payload);

    /** Called when the queue can take more frames again. */
    void resumeReading();

    /**
     * Called when a receiver starts waiting for a frame that still needs memory. Does not block.
     */
    void onReceiverWaiting();

    /** Called when a frame with a head of this size is taken from the queue. */
    void onDequeued(int headBytes);

    void close();
  }

  NettyChannel(Peer peer, EventLoopSide loopSide, NetworkLimits limits) {
    this.peer = peer;
    this.loopSide = loopSide;
    this.limits = limits;
  }

  @Override
  public Peer peer() {
    return peer;
  }

  @Override
  public Optional<X509Certificate> peerCertificate() {
    return Optional.of(loopSide.peerCertificate());
  }

  @Override
  public String remoteAddress() {
    return loopSide.remoteAddress();
  }

  @Override
  public void send(Frame frame) throws IOException, InterruptedException {
    boolean handedOver = false;
    try {
      ByteBuffer prefix = FrameCodec.encodeWithoutPayload(frame);
      awaitSpace(prefix.remaining() + (long) frame.payload().sizeBytes());
      loopSide.write(prefix, frame.payload());
      handedOver = true;
    } catch (RejectedExecutionException networkIsClosed) {
      throw new ChannelClosedException("the network is closed", networkIsClosed);
    } finally {
      if (!handedOver) frame.payload().close();
    }
  }

  private void awaitSpace(long bytes) throws IOException, InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      while (closeReason.isEmpty() && sendingBytes >= limits.sendingBytes()) drained.await();
      if (closeReason.isPresent()) throw new ChannelClosedException(closeReason.get());
      sendingBytes += bytes;
    }
  }

  @Override
  public Frame receive() throws IOException, InterruptedException {
    ReceivedFrame next;
    boolean spaceAgain;
    try (var _ = lock.acquireInterruptibly()) {
      awaitFrame();
      if (queue.isEmpty()) throw new ChannelClosedException(closeReason.orElseThrow());
      next = queue.remove();
      boolean wasFull = isFull();
      queuedBytes -= next.sizeBytes();
      spaceAgain = wasFull && !isFull();
    }
    loopSide.onDequeued(next.headBytes());
    if (spaceAgain) loopSide.resumeReading();
    return next.frame();
  }

  private void awaitFrame() throws InterruptedException {
    receiverWaits = true;
    try {
      while (closeReason.isEmpty() && queue.isEmpty()) {
        if (demandReportPending) loopSide.onReceiverWaiting();
        demandReportPending = false;
        arrived.await();
      }
    } finally {
      receiverWaits = false;
    }
  }

  @Override
  public void close() {
    markClosed("closed locally");
    discardReceived();
    loopSide.close();
  }

  private void discardReceived() {
    ArrayDeque<ReceivedFrame> left;
    try (var _ = lock.acquire()) {
      left = new ArrayDeque<>(queue);
      queue.clear();
      queuedBytes = 0;
    }
    left.forEach(received -> received.frame().payload().close());
  }

  // ---- called by the event loop

  /** Adds a received frame. If the channel has ended, the frame is dropped. */
  void offer(ReceivedFrame received) {
    try (var _ = lock.acquire()) {
      if (closeReason.isEmpty()) {
        queue.add(received);
        queuedBytes += received.sizeBytes();
        arrived.signal();
        return;
      }
    }
    received.frame().payload().close();
  }

  /** Whether a receiver is waiting for the next frame. If not, that frame counts as read-ahead. */
  boolean hasWaitingReceiver() {
    try (var _ = lock.acquire()) {
      return receiverWaits && queue.isEmpty();
    }
  }

  /**
   * Calls {@link EventLoopSide#onReceiverWaiting} once, as soon as {@link #hasWaitingReceiver} is
   * true.
   */
  void reportDemand() {
    try (var _ = lock.acquire()) {
      demandReportPending = !(receiverWaits && queue.isEmpty());
      if (!demandReportPending) loopSide.onReceiverWaiting();
    }
  }

  /**
   * Whether the queue is full. If so, reading pauses until {@link EventLoopSide#resumeReading} is
   * called.
   */
  boolean isQueueFull() {
    try (var _ = lock.acquire()) {
      return isFull();
    }
  }

  private boolean isFull() {
    return queuedBytes >= limits.queuedBytes();
  }

  /** Reports bytes that the socket has accepted or that were lost with the connection. */
  void onWritten(long bytes) {
    try (var _ = lock.acquire()) {
      sendingBytes -= bytes;
      if (sendingBytes < limits.sendingBytes()) drained.signalAll();
    }
  }

  /** Ends the channel: no more frames can be received or sent. The first reason is kept. */
  void markClosed(String reason) {
    try (var _ = lock.acquire()) {
      if (closeReason.isEmpty()) closeReason = Optional.of(reason);
      arrived.signalAll();
      drained.signalAll();
    }
  }
}
