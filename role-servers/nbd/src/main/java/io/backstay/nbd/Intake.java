package io.backstay.nbd;

import io.backstay.seam.Time;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOutboundBuffer;
import java.time.Duration;

/** Flow control for one connection: stops reading while too many requests await a reply. */
final class Intake {
  /** New connections do not wait longer than this for a stalled client. */
  private static final long PASSED_NANOS = Duration.ofSeconds(2).toNanos();

  /** Time after which a stalled client is disconnected if others need the memory it holds. */
  private static final long STALLED_NANOS_MAX = Duration.ofSeconds(5).toNanos();

  /**
   * Time limit for a client to finish sending a request or reading its replies, if other clients
   * are waiting for memory. Otherwise, one slow client could block the clients of all other
   * volumes.
   */
  private static final long SLOW_NANOS_MAX = Duration.ofSeconds(30).toNanos();

  private static final long UNTAKEN = 4;
  private static final int NOTHING = 0;

  private final NbdLimits limits;
  private final InFlight inFlight;
  private final Loop loop;
  private final Time time;
  private final Backlog backlog;
  private Channel socket;
  private Transmission connection;
  private long keptBytes;
  private int keptRequests;
  private boolean middle;
  private long progressNanos;

  /** When the client began to send its current request, or to read its replies. */
  private long begunNanos;

  private long unsentBytesSeen;
  private boolean paused;
  private boolean waiting;
  private boolean taking;
  private boolean over;

  Intake(NbdLimits limits, InFlight inFlight, Loop loop, Backlog backlog, Time time) {
    this.limits = limits;
    this.inFlight = inFlight;
    this.loop = loop;
    this.backlog = backlog;
    this.time = time;
  }

  InFlight inFlight() {
    return inFlight;
  }

  Backlog backlog() {
    return backlog;
  }

  void begin(Channel channel, Transmission of) {
    socket = channel;
    connection = of;
    backlog.begin(channel);
  }

  // ---- requests in flight

  /** Called when the export defers its reply. The request holds its memory until then. */
  void kept(Request request) {
    keptRequests++;
    boolean carries = request.command == NbdProtocol.READ || request.command == NbdProtocol.WRITE;
    count(request, carries ? request.lengthBytes : NOTHING);
    keptBytes += request.countedBytes;
  }

  void givenBack(Request request) {
    keptRequests--;
    keptBytes -= request.countedBytes;
    count(request, NOTHING);
  }

  /** Called when a write is complete, or when its connection is closed. */
  void received(Request request) {
    if (request.countedBytes == 0) return;
    begunNanos = time.nanos();
    count(request, NOTHING);
    inFlight.finished(connection);
  }

  private void count(Request request, long bytes) {
    long more = bytes - request.countedBytes;
    request.countedBytes = bytes;
    if (more > 0) inFlight.add(more);
    if (more < 0) inFlight.subtract(-more);
  }

  boolean nothingKept() {
    return keptRequests == 0;
  }

  // ---- reading

  /**
   * Called after each received part. Stops reading in the middle of a batch if necessary. Whether
   * to resume is decided at the end of the batch.
   *
   * @param writing the write whose payload is not complete, or null
   * @param inTheMiddle whether a request is incomplete
   */
  void took(Request writing, boolean inTheMiddle) {
    if (over) return;
    if (inTheMiddle) progressNanos = time.nanos();
    if (inTheMiddle && !middle) begunNanos = progressNanos;
    middle = inTheMiddle;
    if (writing != null) count(writing, writing.lengthBytes - writing.missingBytes);
    if (!paused && (connection.holds() || mustWait())) pause(true);
  }

  private void pause(boolean wait) {
    paused = wait;
    progressNanos = time.nanos();
    begunNanos = progressNanos;
    socket.config().setAutoRead(!wait);
  }

  /** Resumes or pauses reading from the socket. */
  void decide() {
    boolean wait = mustWait();
    if (!wait && connection.holds()) {
      wait = true;
      takeWhatIsHeld();
    }
    if (wait != paused) pause(wait);
  }

  /** Runs as a separate task, because direct calls from {@link #decide} could recurse deeply. */
  private void takeWhatIsHeld() {
    if (taking) return;
    taking = true;
    loop.events()
        .execute(() -> {
          taking = false;
          connection.resume();
        });
  }

  /** Whether a limit prevents the next request from starting. */
  boolean full() {
    return keptTooMuch() || !socket.isWritable() || inFlight.full();
  }

  private boolean keptTooMuch() {
    return keptBytes >= limits.connectionBytes() || keptRequests >= limits.connectionRequests();
  }

  private boolean mustWait() {
    if (keptTooMuch() || unsent()) return true;
    // No need to exceed the limit if replies are pending: they will free memory.
    boolean mayOverdraw = middle && nothingKept();
    boolean room = mayOverdraw ? inFlight.mayFinish(connection) : !inFlight.full();
    return !room && waitForOthers();
  }

  /**
   * Whether the client has too many unread replies. The limit is higher in the middle of a write:
   * some clients send a whole write before they read any reply, and would hang if we stopped
   * reading.
   */
  private boolean unsent() {
    if (socket.isWritable()) return false;
    ChannelOutboundBuffer out = socket.unsafe().outboundBuffer();
    return !middle || out == null || out.totalPendingWriteBytes() >= UNTAKEN * limits.unsentBytes();
  }

  private boolean waitForOthers() {
    if (waiting) return true;
    waiting = true;
    Runnable wake = () -> loop.events().execute(this::othersProgressed);
    if (middle) inFlight.whenMayFinish(wake);
    else inFlight.whenNotFull(wake);
    return true;
  }

  private void othersProgressed() {
    waiting = false;
    if (!over) decide();
  }

  // ---- waiting connections

  /** Runs the task when the client stalls or all data received so far is processed (rule L8). */
  void whenDone(Runnable task) {
    backlog.whenDone(task);
    if (stalledNanos() >= PASSED_NANOS) backlog.pass();
  }

  /** How long we have been waiting for the client to send or read, without any progress. */
  private long stalledNanos() {
    return hasTurn() ? time.nanos() - progressNanos : 0;
  }

  private boolean hasTurn() {
    boolean sends = middle && !paused;
    boolean reads = paused && !socket.isWritable();
    return !over && (sends || reads);
  }

  /** Lets newer connections overtake a stalled client; disconnects it if memory is needed. */
  void watch() {
    long unsentBytes = socket.bytesBeforeWritable();
    if (unsentBytes != unsentBytesSeen) progressNanos = time.nanos();
    unsentBytesSeen = unsentBytes;
    long stalled = stalledNanos();
    if (stalled >= PASSED_NANOS) backlog.pass();
    boolean isSlow = hasTurn() && time.nanos() - begunNanos >= SLOW_NANOS_MAX;
    if (!isSlow && stalled < STALLED_NANOS_MAX || !inFlight.waitedFor()) return;
    String found =
        paused ? "it is not reading its replies" : "it stopped in the middle of a request";
    connection.cut(found + " and other clients are waiting for the memory it holds");
  }

  void end() {
    over = true;
    inFlight.finished(connection);
    backlog.end();
  }
}
