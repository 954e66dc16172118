package io.backstay.nbd;

import io.backstay.platform.Env;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOutboundBuffer;
import java.time.Duration;

/** Flow control for one connection: stops reading while too many requests await a reply. */
final class FlowControl {
  /** New connections do not wait longer than this for a stalled client. */
  private static final long OVERTAKE_AFTER_NANOS = Duration.ofSeconds(2).toNanos();

  /** Time after which a stalled client is disconnected if others need the memory it holds. */
  private static final long STALLED_NANOS_MAX = Duration.ofSeconds(5).toNanos();

  /**
   * Time limit for a client to finish sending a request or reading its replies, if other clients
   * are waiting for memory. Otherwise, one slow client could block the clients of all other
   * volumes.
   */
  private static final long SLOW_NANOS_MAX = Duration.ofSeconds(30).toNanos();

  private static final long MID_WRITE_UNSENT_FACTOR = 4;
  private static final int NOTHING = 0;

  private final NbdLimits limits;
  private final InFlightLimiter inFlight;
  private final EventLoopContext loop;
  private final Env env;
  private final ReconnectBarrier barrier;
  private Channel socket;
  private TransmissionHandler connection;
  private long deferredBytes;
  private int deferredRequests;
  private boolean midRequest;
  private long progressNanos;

  /** When the client began to send its current request, or to read its replies. */
  private long startNanos;

  private long unsentBytesSeen;
  private boolean paused;
  private boolean waiting;
  private boolean resumeScheduled;
  private boolean closed;

  FlowControl(
      NbdLimits limits,
      InFlightLimiter inFlight,
      EventLoopContext loop,
      ReconnectBarrier barrier,
      Env env) {
    this.limits = limits;
    this.inFlight = inFlight;
    this.loop = loop;
    this.barrier = barrier;
    this.env = env;
  }

  InFlightLimiter inFlight() {
    return inFlight;
  }

  ReconnectBarrier barrier() {
    return barrier;
  }

  void attach(Channel channel, TransmissionHandler owner) {
    socket = channel;
    connection = owner;
    barrier.attach(channel);
  }

  // ---- requests in flight

  /** Called when the export defers its reply. The request holds its memory until then. */
  void onDeferred(NbdRequest request) {
    deferredRequests++;
    boolean hasPayload =
        request.command == NbdProtocol.READ || request.command == NbdProtocol.WRITE;
    count(request, hasPayload ? request.lengthBytes : NOTHING);
    deferredBytes += request.countedBytes;
  }

  void onDeferredCompleted(NbdRequest request) {
    deferredRequests--;
    deferredBytes -= request.countedBytes;
    count(request, NOTHING);
  }

  /** Called when a write is complete, or when its connection is closed. */
  void onWriteReceived(NbdRequest request) {
    if (request.countedBytes == 0) return;
    startNanos = env.nanoTime();
    count(request, NOTHING);
    inFlight.onWriteFinished(connection);
  }

  private void count(NbdRequest request, long bytes) {
    long more = bytes - request.countedBytes;
    request.countedBytes = bytes;
    if (more > 0) inFlight.add(more);
    if (more < 0) inFlight.subtract(-more);
  }

  boolean hasNoDeferred() {
    return deferredRequests == 0;
  }

  // ---- reading

  /**
   * Called after each received part. Stops reading in the middle of a batch if necessary. Whether
   * to resume is decided at the end of the batch.
   *
   * @param writing the write whose payload is not complete, or null
   * @param inTheMiddle whether a request is incomplete
   */
  void onDataConsumed(NbdRequest writing, boolean inTheMiddle) {
    if (closed) return;
    if (inTheMiddle) progressNanos = env.nanoTime();
    if (inTheMiddle && !midRequest) startNanos = progressNanos;
    midRequest = inTheMiddle;
    if (writing != null) count(writing, writing.lengthBytes - writing.missingBytes);
    if (!paused && (connection.hasHeldData() || mustWait())) setPaused(true);
  }

  private void setPaused(boolean wait) {
    paused = wait;
    progressNanos = env.nanoTime();
    startNanos = progressNanos;
    socket.config().setAutoRead(!wait);
  }

  /** Resumes or pauses reading from the socket. */
  void updateAutoRead() {
    boolean wait = mustWait();
    if (!wait && connection.hasHeldData()) {
      wait = true;
      scheduleResume();
    }
    if (wait != paused) setPaused(wait);
  }

  /**
   * Runs as a separate task, because direct calls from {@link #updateAutoRead} could recurse
   * deeply.
   */
  private void scheduleResume() {
    if (resumeScheduled) return;
    resumeScheduled = true;
    loop.eventLoop()
        .execute(() -> {
          resumeScheduled = false;
          connection.resume();
        });
  }

  /** Whether a limit prevents the next request from starting. */
  boolean isFull() {
    return isDeferredLimitReached() || !socket.isWritable() || inFlight.isFull();
  }

  private boolean isDeferredLimitReached() {
    return deferredBytes >= limits.connectionBytes()
        || deferredRequests >= limits.connectionRequests();
  }

  private boolean mustWait() {
    if (isDeferredLimitReached() || isUnsentLimitReached()) return true;
    // No need to exceed the limit if replies are pending: they will free memory.
    boolean mayOverdraw = midRequest && hasNoDeferred();
    boolean hasCapacity = mayOverdraw ? inFlight.canFinishWrite(connection) : !inFlight.isFull();
    return !hasCapacity && waitForOthers();
  }

  /**
   * Whether the client has too many unread replies. The limit is higher in the middle of a write:
   * some clients send a whole write before they read any reply, and would hang if we stopped
   * reading.
   */
  private boolean isUnsentLimitReached() {
    if (socket.isWritable()) return false;
    ChannelOutboundBuffer out = socket.unsafe().outboundBuffer();
    return !midRequest
        || out == null
        || out.totalPendingWriteBytes() >= MID_WRITE_UNSENT_FACTOR * limits.unsentBytes();
  }

  private boolean waitForOthers() {
    if (waiting) return true;
    waiting = true;
    Runnable wake = () -> loop.eventLoop().execute(this::onMemoryFreed);
    if (midRequest) inFlight.whenCanFinishWrite(wake);
    else inFlight.whenNotFull(wake);
    return true;
  }

  private void onMemoryFreed() {
    waiting = false;
    if (!closed) updateAutoRead();
  }

  // ---- waiting connections

  /** Runs the task when the client stalls or all data received so far is processed. */
  void whenDrained(Runnable task) {
    barrier.whenDrained(task);
    if (stalledNanos() >= OVERTAKE_AFTER_NANOS) barrier.releaseWaiters();
  }

  /** How long we have been waiting for the client to send or read, without any progress. */
  private long stalledNanos() {
    return isWaitingForClient() ? env.nanoTime() - progressNanos : 0;
  }

  private boolean isWaitingForClient() {
    boolean sends = midRequest && !paused;
    boolean reads = paused && !socket.isWritable();
    return !closed && (sends || reads);
  }

  /** Lets newer connections overtake a stalled client; disconnects it if memory is needed. */
  void checkStalled() {
    long unsentBytes = socket.bytesBeforeWritable();
    if (unsentBytes != unsentBytesSeen) progressNanos = env.nanoTime();
    unsentBytesSeen = unsentBytes;
    long stalled = stalledNanos();
    if (stalled >= OVERTAKE_AFTER_NANOS) barrier.releaseWaiters();
    boolean isSlow = isWaitingForClient() && env.nanoTime() - startNanos >= SLOW_NANOS_MAX;
    if (!isSlow && stalled < STALLED_NANOS_MAX || !inFlight.hasWaiters()) return;
    String found =
        paused ? "it is not reading its replies" : "it stopped in the middle of a request";
    connection.abort(found + " and other clients are waiting for the memory it holds");
  }

  void close() {
    closed = true;
    inFlight.onWriteFinished(connection);
    barrier.close();
  }
}
