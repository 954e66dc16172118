package io.backstay.nbd;

import io.backstay.device.LinuxSockets;
import io.netty.channel.Channel;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.unix.UnixChannel;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the requests of a connection that a newer connection must wait for. Requests that arrive
 * later do not count, so a busy client cannot lock others out.
 *
 * <p>A newer connection may overtake a stalled client. Once the newer connection has written, older
 * writes from the stalled client must not be executed: see {@link #isOvertaken}.
 *
 * <p>Use only on the export's event loop.
 */
final class ReconnectBarrier {
  private static final Logger LOG = LoggerFactory.getLogger(ReconnectBarrier.class);

  /** Below this many unread bytes, the TCP window is open, so the sender has no queued data. */
  private static final int OPEN_WINDOW_BYTES = 16 << 10;

  /** More than the kernel can buffer between two processes. */
  private static final long HELD_BACK_BYTES_MAX = 64L << 20;

  private static final long UNKNOWN = Long.MAX_VALUE;

  private final ReceiveBufferAllocator reads;
  private final List<Waiter> marks = new ArrayList<>(1);
  private Channel socket;
  private long receivedBytes;
  private long begunAt;

  /** Marks how much data had arrived at a given moment. */
  private static final class Waiter {
    final Runnable done;

    /** Number of bytes that had been read from the socket at that moment. */
    long socketBytes;

    final long socketBytesMax;
    int unreadBytes;

    /** The marked position in the request stream; unknown until reading gets that far. */
    long requestsEnd = UNKNOWN;

    boolean released;
    boolean overtaken;

    Waiter(Runnable done, long socketBytes, int unreadBytes) {
      this.done = done;
      this.socketBytesMax = socketBytes + HELD_BACK_BYTES_MAX;
      extend(socketBytes, unreadBytes);
    }

    void extend(long readBytes, int unread) {
      socketBytes = readBytes + unread;
      unreadBytes = unread;
    }
  }

  ReconnectBarrier(ReceiveBufferAllocator reads) {
    this.reads = reads;
  }

  void attach(Channel channel) {
    socket = channel;
  }

  /** Called with the number of request bytes just read from the socket. */
  void onBytesReceived(int bytes) {
    receivedBytes += bytes;
  }

  /**
   * Called when the next request starts, at which point all earlier requests have been passed to
   * the export.
   *
   * @param restBytes number of bytes received since the start of the new request
   */
  void onRequestStart(int restBytes) {
    begunAt = receivedBytes - restBytes;
  }

  /** Runs the task when the connection closes or all data received so far is processed. */
  void whenDrained(Runnable done) {
    marks.add(new Waiter(done, reads.bytesRead(), unreadBytes()));
    runReadyTasks();
  }

  private int unreadBytes() {
    if (!socket.isOpen()) return 0;
    try {
      return LinuxSockets.unreadBytes(((UnixChannel) socket).fd().intValue());
    } catch (IOException e) {
      LOG.warn("could not wait for an older client before accepting a new one", e);
      return 0;
    }
  }

  /** Called after each batch to run the tasks that are ready. */
  void runReadyTasks() {
    if (marks.isEmpty()) return;
    List<Waiter> reached = marks.stream().filter(this::isReached).toList();
    marks.removeAll(reached);
    reached.forEach(ReconnectBarrier::notifyWaiters);
  }

  private boolean isReached(Waiter waiter) {
    while (waiter.requestsEnd == UNKNOWN && reads.bytesRead() >= waiter.socketBytes) {
      if (mayBeHeldBack(waiter)) waiter.extend(reads.bytesRead(), unreadBytes());
      else waiter.requestsEnd = receivedBytes - readSince(waiter);
    }
    return begunAt >= waiter.requestsEnd;
  }

  /** Number of request bytes since the mark. Returns 0 with TLS, where the number is unknown. */
  private long readSince(Waiter waiter) {
    boolean encrypted = socket.pipeline().get(SslHandler.class) != null;
    return encrypted ? 0 : reads.bytesRead() - waiter.socketBytes;
  }

  /** Whether client data may still be waiting at the sender, because the TCP socket was full. */
  private boolean mayBeHeldBack(Waiter waiter) {
    return socket instanceof SocketChannel
        && waiter.unreadBytes >= OPEN_WINDOW_BYTES
        && reads.bytesRead() < waiter.socketBytesMax;
  }

  private static void notifyWaiters(Waiter waiter) {
    if (!waiter.released) waiter.done.run();
  }

  /** Called when the client has stalled: runs all waiting tasks. */
  void releaseWaiters() {
    for (Waiter waiter : List.copyOf(marks)) {
      if (waiter.released) continue;
      waiter.released = true;
      waiter.done.run();
    }
  }

  /** Called when a newer connection starts writing. */
  void markOvertaken() {
    for (Waiter waiter : marks) waiter.overtaken |= waiter.released;
  }

  /** Whether the current request is older than a write of a newer connection. */
  boolean isOvertaken() {
    return marks.stream().anyMatch(waiter -> waiter.overtaken && begunAt < waiter.requestsEnd);
  }

  /** Called when no more requests will be processed. */
  void close() {
    List<Waiter> left = List.copyOf(marks);
    marks.clear();
    left.forEach(ReconnectBarrier::notifyWaiters);
  }
}
