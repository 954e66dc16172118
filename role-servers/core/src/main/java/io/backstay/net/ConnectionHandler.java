package io.backstay.net;

import io.backstay.platform.Env;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.Payload;
import io.backstay.wire.Peer;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.cert.X509Certificate;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of an authenticated connection that runs on the event loop.
 *
 * <p><b>Reading.</b> The socket is read only on request. If the queue is full or there is no memory
 * for a payload, received bytes wait in {@code unread}. That buffer holds the data of at most one
 * read. A frame must complete within a timeout, and one member's frames may use only part of the
 * memory.
 *
 * <p>Frames that are read ahead never use up all the memory. Some memory is reserved for
 * connections whose receiver is waiting, because other receivers may depend on that receiver's
 * progress.
 *
 * <p><b>Closing.</b> Invalid data closes this connection and affects nothing else. One line in the
 * log names the peer and the reason. When the peer closes the connection, all frames that have
 * arrived are still delivered.
 */
final class ConnectionHandler extends ChannelInboundHandlerAdapter
    implements NettyChannel.EventLoopSide {
  private static final Logger LOG = LoggerFactory.getLogger(ConnectionHandler.class);

  /** Payloads are passed to TLS in parts of this size; progress is counted per part. */
  private static final int PIECE_BYTES = 256 * 1024;

  private static final int CLOSED = -1;

  /**
   * Quotas shared by all connections of a process.
   *
   * @param heads limits frame heads, which take many times their wire size once decoded
   */
  record Quotas(PeerMemoryQuota heads, PeerMemoryQuota payloads) {}

  private final Channel socket;
  private final X509Certificate peerCertificate;
  private final String remoteAddress;
  private final PayloadAllocator memory;
  private final Quotas quotas;
  private final NetworkLimits limits;
  private final Env env;
  private final NettyChannel channel;
  private final KeepAliveMonitor aliveMonitor;
  private final FrameReader reader = new FrameReader(this::hasSpaceForHead, this::payloadBuffer);
  private final ArrayDeque<ByteBuf> unread = new ArrayDeque<>();
  private final AtomicInteger payloadsHeld = new AtomicInteger();

  /** Total head size of frames awaiting a receiver; {@link #CLOSED} once the connection ends. */
  private final AtomicInteger headBytes = new AtomicInteger();

  /** A single instance, so that it is registered only once per wait for memory. */
  private final Runnable retry = this::onMemoryAvailable;

  private Optional<String> closeReason = Optional.empty();
  private Optional<ScheduledFuture<?>> frameWatch = Optional.empty();

  /** When the current incomplete frame began to arrive. */
  private long frameNanos;

  /** Bytes claimed from the quota for a payload that is still waiting for memory. */
  private int claimedBytes;

  private boolean starved;
  private boolean closed;

  ConnectionHandler(
      Channel socket,
      Peer peer,
      X509Certificate peerCertificate,
      PayloadAllocator memory,
      Quotas quotas,
      NetworkLimits limits,
      Env env) {
    this.socket = socket;
    this.peerCertificate = peerCertificate;
    this.remoteAddress = HostPort.format(socket.remoteAddress());
    this.memory = memory;
    this.quotas = quotas;
    this.limits = limits;
    this.env = env;
    this.channel = new NettyChannel(peer, this, limits);
    this.aliveMonitor = new KeepAliveMonitor(env, limits.idleTimeout(), this::ping, this::fail);
  }

  NettyChannel channel() {
    return channel;
  }

  @Override
  public X509Certificate peerCertificate() {
    return peerCertificate;
  }

  @Override
  public String remoteAddress() {
    return remoteAddress;
  }

  /** Takes over the socket after a complete handshake. */
  void start() {
    socket.config().setAutoRead(false);
    aliveMonitor.start(socket.eventLoop());
    frameNanos = env.nanoTime();
    long interval = limits.idleTimeout().toNanos();
    frameWatch =
        Optional.of(
            socket
                .eventLoop()
                .scheduleWithFixedDelay(
                    this::checkFrameTimeout, interval, interval, TimeUnit.NANOSECONDS));
    readMore();
  }

  // ---- bytes to frames

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    aliveMonitor.onReceived();
    unread.add((ByteBuf) message);
    if (closed) discard();
    else drain();
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) {
    readMore();
  }

  @Override
  public void resumeReading() {
    runOnLoop(this::resume);
  }

  /** Runs the task on the event loop, unless the loop has shut down and closed all connections. */
  private void runOnLoop(Runnable task) {
    try {
      socket.eventLoop().execute(task);
    } catch (RejectedExecutionException networkIsClosed) {
      LOG.debug("{}: task dropped because the network is closed", peerDescription());
    }
  }

  private void resume() {
    drain();
    readMore();
  }

  private void readMore() {
    if (closed || closeReason.isPresent()) return;
    if (mayRead()) {
      aliveMonitor.resumeTimeout();
      socket.read();
    } else {
      aliveMonitor.suspendTimeout();
    }
  }

  private boolean mayRead() {
    return !starved && !channel.isQueueFull();
  }

  /** Decodes frames until the received bytes or the available memory run out. */
  private void drain() {
    try {
      while (!closed && mayRead()) {
        ByteBuf in = unread.isEmpty() ? Unpooled.EMPTY_BUFFER : unread.peek();
        Optional<ReceivedFrame> received = reader.read(in);
        if (!in.isReadable() && !unread.isEmpty()) unread.remove().release();
        if (received.isPresent()) {
          frameNanos = env.nanoTime();
          channel.offer(received.get());
        } else if (unread.isEmpty()) break;
      }
      if (closeReason.isPresent() && unread.isEmpty()) finish(closeReason.get());
    } catch (IOException | RuntimeException | OutOfMemoryError e) {
      fail(DisconnectFormatter.describe(e));
    }
  }

  /** Enforces the frame timeout, excluding any time when this side could not read. */
  private void checkFrameTimeout() {
    if (reader.isBetweenFrames() || !mayRead()) frameNanos = env.nanoTime();
    else if (env.nanoTime() - frameNanos >= limits.frameTimeout().toNanos())
      fail("it did not complete a frame in time");
  }

  private boolean hasSpaceForHead(int bytes) {
    starved = !quotas.heads.tryAcquire(member(), bytes, retry);
    if (!starved) headBytes.addAndGet(bytes);
    return !starved;
  }

  @Override
  public void onDequeued(int bytes) {
    int before = headBytes.getAndUpdate(held -> held == CLOSED ? CLOSED : held - bytes);
    if (before != CLOSED) quotas.heads.release(member(), bytes);
  }

  private Optional<PayloadAllocator.Lease> payloadBuffer(int bytes) {
    boolean demanded = channel.hasWaitingReceiver();
    Optional<PayloadAllocator.Lease> taken = payloadBuffer(bytes, demanded);
    if (taken.isEmpty() && !demanded) channel.reportDemand();
    return taken;
  }

  @Override
  public void onReceiverWaiting() {
    onMemoryAvailable();
  }

  private Optional<PayloadAllocator.Lease> payloadBuffer(int bytes, boolean demanded) {
    if (claimedBytes == 0) {
      starved =
          !quotas.payloads.tryAcquire(member(), bytes, demanded ? 0 : Payload.BYTES_MAX, retry);
      if (starved) return Optional.empty();
      claimedBytes = bytes;
    }
    PayloadAllocator.Priority priority =
        demanded && payloadsHeld.get() == 0
            ? PayloadAllocator.Priority.FIRST
            : PayloadAllocator.Priority.FURTHER;
    Optional<PayloadAllocator.Lease> taken = memory.tryAllocate(bytes, priority, retry);
    starved = taken.isEmpty();
    if (!starved) claimedBytes = 0;
    return taken.map(this::trackLease);
  }

  private PayloadAllocator.Lease trackLease(PayloadAllocator.Lease lease) {
    int bytes = lease.buffer().remaining();
    payloadsHeld.incrementAndGet();
    return new PayloadAllocator.Lease(
        lease.buffer(),
        () -> {
          payloadsHeld.decrementAndGet();
          lease.release().run();
          quotas.payloads.release(member(), bytes);
        });
  }

  private void releaseQuotas() {
    int heads = headBytes.getAndSet(CLOSED);
    if (heads > 0) quotas.heads.release(member(), heads);
    if (claimedBytes > 0) quotas.payloads.release(member(), claimedBytes);
    claimedBytes = 0;
  }

  private String member() {
    return channel.peer().name();
  }

  private void onMemoryAvailable() {
    runOnLoop(() -> {
      starved = false;
      resume();
    });
  }

  // ---- frames to bytes

  @Override
  public void write(ByteBuffer prefix, Payload payload) {
    socket.eventLoop().execute(() -> writeNow(prefix, payload));
  }

  private void writeNow(ByteBuffer prefix, Payload payload) {
    aliveMonitor.onSent();
    ByteBuffer bytes = payload.bytes();
    int pieces = 1 + (bytes.remaining() + PIECE_BYTES - 1) / PIECE_BYTES;
    OutboundFrame outbound = new OutboundFrame(payload, pieces);
    outbound.write(prefix);
    while (bytes.hasRemaining()) {
      int piece = Math.min(PIECE_BYTES, bytes.remaining());
      outbound.write(bytes.slice(bytes.position(), piece));
      bytes.position(bytes.position() + piece);
    }
    socket.flush();
  }

  /** A frame being sent. Its payload is closed once it is fully sent or the connection is lost. */
  private final class OutboundFrame {
    private final Payload payload;
    private int piecesLeft;

    OutboundFrame(Payload payload, int pieces) {
      this.payload = payload;
      this.piecesLeft = pieces;
    }

    void write(ByteBuffer piece) {
      int bytes = piece.remaining();
      socket.write(Unpooled.wrappedBuffer(piece)).addListener(done -> onWritten(bytes));
    }

    private void onWritten(int bytes) {
      channel.onWritten(bytes);
      if (--piecesLeft == 0) payload.close();
    }
  }

  private void ping() {
    // No ping is needed while other data is waiting to be sent.
    if (!socket.isWritable()) return;
    aliveMonitor.onSent();
    socket.writeAndFlush(Unpooled.wrappedBuffer(FrameCodec.keepAliveFrame()));
  }

  // ---- shutdown

  @Override
  public void close() {
    runOnLoop(() -> finish("closed locally"));
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (event instanceof SslCloseCompletionEvent) onClosedByPeer("closed by the peer");
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    onClosedByPeer("the connection was lost, or the peer died");
  }

  private void onClosedByPeer(String reason) {
    if (closed || closeReason.isPresent()) return;
    closeReason = Optional.of(withPeerPrefix(reason));
    aliveMonitor.stop();
    drain();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    if (DisconnectFormatter.isResetOrTimeout(cause))
      onClosedByPeer(DisconnectFormatter.describe(cause));
    else fail(DisconnectFormatter.describe(cause));
  }

  private void fail(String reason) {
    if (closed) return;
    LOG.warn("connection with {} closed: {}", peerDescription(), reason);
    finish(withPeerPrefix(reason));
  }

  private void finish(String reason) {
    if (closed) return;
    if (!reader.isBetweenFrames() && closeReason.isPresent()) {
      LOG.warn("connection with {} ended in the middle of a frame: {}", peerDescription(), reason);
    }
    closed = true;
    aliveMonitor.stop();
    frameWatch.ifPresent(running -> running.cancel(false));
    discard();
    reader.close();
    releaseQuotas();
    channel.markClosed(reason);
    socket.close();
  }

  private void discard() {
    while (!unread.isEmpty()) unread.remove().release();
  }

  private String withPeerPrefix(String reason) {
    return "connection with " + peerDescription() + ": " + reason;
  }

  private String peerDescription() {
    return member() + " at " + remoteAddress;
  }
}
