package io.backstay.net;

import io.backstay.seam.Time;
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
 * memory (rule U9).
 *
 * <p>Frames that are read ahead never use up all the memory. Some memory is reserved for
 * connections whose receiver is waiting, because other receivers may depend on that receiver's
 * progress (rule G7).
 *
 * <p><b>Closing.</b> Invalid data closes this connection and affects nothing else. One line in the
 * log names the peer and the reason (rule K7). When the peer closes the connection, all frames that
 * have arrived are still delivered.
 */
final class Connection extends ChannelInboundHandlerAdapter implements NettyChannel.Wire {
  private static final Logger LOG = LoggerFactory.getLogger(Connection.class);

  /** Payloads are passed to TLS in parts of this size; progress is counted per part. */
  private static final int PIECE_BYTES = 256 * 1024;

  private static final int OVER = -1;

  /**
   * Quotas shared by all connections of a process.
   *
   * @param heads limits frame heads, which take many times their wire size once decoded
   */
  record Quotas(MemberQuota heads, MemberQuota payloads) {}

  private final Channel socket;
  private final X509Certificate certificate;
  private final String remote;
  private final PayloadMemory memory;
  private final Quotas quotas;
  private final Limits limits;
  private final Time time;
  private final NettyChannel channel;
  private final Heartbeat heartbeat;
  private final FrameReader reader = new FrameReader(this::hasRoomForHead, this::payloadBuffer);
  private final ArrayDeque<ByteBuf> unread = new ArrayDeque<>();
  private final AtomicInteger payloadsHeld = new AtomicInteger();

  /** Total head size of frames awaiting a receiver; {@link #OVER} once the connection ends. */
  private final AtomicInteger headBytes = new AtomicInteger();

  /** A single instance, so that it is registered only once per wait for memory. */
  private final Runnable retry = this::memoryIsFree;

  private Optional<String> ending = Optional.empty();
  private Optional<ScheduledFuture<?>> frameWatch = Optional.empty();

  /** When the current incomplete frame began to arrive. */
  private long frameNanos;

  /** Bytes claimed from the quota for a payload that is still waiting for memory. */
  private int claimedBytes;

  private boolean starved;
  private boolean over;

  Connection(
      Channel socket,
      Peer peer,
      X509Certificate certificate,
      PayloadMemory memory,
      Quotas quotas,
      Limits limits,
      Time time) {
    this.socket = socket;
    this.certificate = certificate;
    this.remote = HostPort.text(socket.remoteAddress());
    this.memory = memory;
    this.quotas = quotas;
    this.limits = limits;
    this.time = time;
    this.channel = new NettyChannel(peer, this, limits);
    this.heartbeat = new Heartbeat(time, limits.silence(), this::ping, this::fail);
  }

  NettyChannel channel() {
    return channel;
  }

  @Override
  public X509Certificate certificate() {
    return certificate;
  }

  @Override
  public String remote() {
    return remote;
  }

  /** Takes over the socket after a complete handshake. */
  void start() {
    socket.config().setAutoRead(false);
    heartbeat.start(socket.eventLoop());
    frameNanos = time.nanos();
    long every = limits.silence().toNanos();
    frameWatch =
        Optional.of(
            socket
                .eventLoop()
                .scheduleWithFixedDelay(this::judgeFrame, every, every, TimeUnit.NANOSECONDS));
    readMore();
  }

  // ---- bytes to frames

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    heartbeat.heard();
    unread.add((ByteBuf) message);
    if (over) discard();
    else drain();
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) {
    readMore();
  }

  @Override
  public void readOn() {
    onLoop(this::resume);
  }

  /** Runs the task on the event loop, unless the loop has shut down and closed all connections. */
  private void onLoop(Runnable task) {
    try {
      socket.eventLoop().execute(task);
    } catch (RejectedExecutionException networkIsClosed) {
      LOG.debug("{}: task dropped because the network is closed", who());
    }
  }

  private void resume() {
    drain();
    readMore();
  }

  private void readMore() {
    if (over || ending.isPresent()) return;
    if (mayRead()) {
      heartbeat.listen();
      socket.read();
    } else {
      heartbeat.rest();
    }
  }

  private boolean mayRead() {
    return !starved && !channel.full();
  }

  /** Decodes frames until the received bytes or the available memory run out. */
  private void drain() {
    try {
      while (!over && mayRead()) {
        ByteBuf in = unread.isEmpty() ? Unpooled.EMPTY_BUFFER : unread.peek();
        Optional<ReceivedFrame> arrival = reader.read(in);
        if (!in.isReadable() && !unread.isEmpty()) unread.remove().release();
        if (arrival.isPresent()) {
          frameNanos = time.nanos();
          channel.offer(arrival.get());
        } else if (unread.isEmpty()) break;
      }
      if (ending.isPresent() && unread.isEmpty()) finish(ending.get());
    } catch (IOException | RuntimeException | OutOfMemoryError e) {
      fail(DisconnectReason.of(e));
    }
  }

  /** Enforces the frame timeout, excluding any time when this side could not read. */
  private void judgeFrame() {
    if (reader.betweenFrames() || !mayRead()) frameNanos = time.nanos();
    else if (time.nanos() - frameNanos >= limits.frame().toNanos())
      fail("it did not complete a frame in time");
  }

  private boolean hasRoomForHead(int bytes) {
    starved = !quotas.heads.take(member(), bytes, retry);
    if (!starved) headBytes.addAndGet(bytes);
    return !starved;
  }

  @Override
  public void received(int bytes) {
    int before = headBytes.getAndUpdate(held -> held == OVER ? OVER : held - bytes);
    if (before != OVER) quotas.heads.release(member(), bytes);
  }

  private Optional<PayloadMemory.Lease> payloadBuffer(int bytes) {
    boolean demanded = channel.isDemanded();
    Optional<PayloadMemory.Lease> taken = payloadBuffer(bytes, demanded);
    if (taken.isEmpty() && !demanded) channel.reportDemand();
    return taken;
  }

  @Override
  public void demanded() {
    memoryIsFree();
  }

  private Optional<PayloadMemory.Lease> payloadBuffer(int bytes, boolean demanded) {
    if (claimedBytes == 0) {
      starved = !quotas.payloads.take(member(), bytes, demanded ? 0 : Payload.BYTES_MAX, retry);
      if (starved) return Optional.empty();
      claimedBytes = bytes;
    }
    PayloadMemory.Claim claim =
        demanded && payloadsHeld.get() == 0
            ? PayloadMemory.Claim.FIRST
            : PayloadMemory.Claim.FURTHER;
    Optional<PayloadMemory.Lease> taken = memory.take(bytes, claim, retry);
    starved = taken.isEmpty();
    if (!starved) claimedBytes = 0;
    return taken.map(this::counted);
  }

  private PayloadMemory.Lease counted(PayloadMemory.Lease lease) {
    int bytes = lease.buffer().remaining();
    payloadsHeld.incrementAndGet();
    return new PayloadMemory.Lease(
        lease.buffer(),
        () -> {
          payloadsHeld.decrementAndGet();
          lease.release().run();
          quotas.payloads.release(member(), bytes);
        });
  }

  private void releaseQuotas() {
    int heads = headBytes.getAndSet(OVER);
    if (heads > 0) quotas.heads.release(member(), heads);
    if (claimedBytes > 0) quotas.payloads.release(member(), claimedBytes);
    claimedBytes = 0;
  }

  private String member() {
    return channel.peer().name();
  }

  private void memoryIsFree() {
    onLoop(() -> {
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
    heartbeat.sent();
    ByteBuffer bytes = payload.bytes();
    int pieces = 1 + (bytes.remaining() + PIECE_BYTES - 1) / PIECE_BYTES;
    Departure departure = new Departure(payload, pieces);
    departure.write(prefix);
    while (bytes.hasRemaining()) {
      int piece = Math.min(PIECE_BYTES, bytes.remaining());
      departure.write(bytes.slice(bytes.position(), piece));
      bytes.position(bytes.position() + piece);
    }
    socket.flush();
  }

  /** A frame being sent. Its payload is closed once it is fully sent or the connection is lost. */
  private final class Departure {
    private final Payload payload;
    private int piecesLeft;

    Departure(Payload payload, int pieces) {
      this.payload = payload;
      this.piecesLeft = pieces;
    }

    void write(ByteBuffer piece) {
      int bytes = piece.remaining();
      socket.write(Unpooled.wrappedBuffer(piece)).addListener(done -> left(bytes));
    }

    private void left(int bytes) {
      channel.left(bytes);
      if (--piecesLeft == 0) payload.close();
    }
  }

  private void ping() {
    // No ping is needed while other data is waiting to be sent.
    if (!socket.isWritable()) return;
    heartbeat.sent();
    socket.writeAndFlush(Unpooled.wrappedBuffer(FrameCodec.keepAlive()));
  }

  // ---- shutdown

  @Override
  public void close() {
    onLoop(() -> finish("closed locally"));
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (event instanceof SslCloseCompletionEvent) endedByPeer("closed by the peer");
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    endedByPeer("the connection was lost, or the peer died");
  }

  private void endedByPeer(String reason) {
    if (over || ending.isPresent()) return;
    ending = Optional.of(named(reason));
    heartbeat.stop();
    drain();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    if (DisconnectReason.isCut(cause)) endedByPeer(DisconnectReason.of(cause));
    else fail(DisconnectReason.of(cause));
  }

  private void fail(String reason) {
    if (over) return;
    LOG.warn("connection with {} closed: {}", who(), reason);
    finish(named(reason));
  }

  private void finish(String reason) {
    if (over) return;
    if (!reader.betweenFrames() && ending.isPresent()) {
      LOG.warn("connection with {} ended in the middle of a frame: {}", who(), reason);
    }
    over = true;
    heartbeat.stop();
    frameWatch.ifPresent(running -> running.cancel(false));
    discard();
    reader.close();
    releaseQuotas();
    channel.end(reason);
    socket.close();
  }

  private void discard() {
    while (!unread.isEmpty()) unread.remove().release();
  }

  private String named(String reason) {
    return "connection with " + who() + ": " + reason;
  }

  private String who() {
    return member() + " at " + remote;
  }
}
