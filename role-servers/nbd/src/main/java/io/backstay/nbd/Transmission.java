package io.backstay.nbd;

import io.backstay.net.DisconnectReason;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.DecoderException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The second phase of a connection: reading requests and sending replies. Every read and write
 * takes this path. The methods appear in the order in which they are used. All of them run on the
 * event loop of the export.
 *
 * <p><b>Input.</b> {@link #channelRead} gets the data of one read from the socket: many small
 * requests, or a part of a large one. The payload of a write is not copied: its parts stay in the
 * memory in which they arrived.
 *
 * <p><b>Handover.</b> {@link #handOver} gives the request to the export. The export either
 * completes it before the call returns, or keeps it and answers later from its own thread ({@link
 * LateAnswers}).
 *
 * <p><b>Output.</b> Replies are collected ({@link ReplyMemory}) and sent once per batch: by {@link
 * #channelReadComplete} for requests that were completed immediately, and by {@link #settle} for
 * the others.
 *
 * <p><b>Limits.</b> After each batch, {@link Intake} decides whether to continue reading from the
 * socket.
 */
final class Transmission extends ChannelInboundHandlerAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(Transmission.class);

  private static final long LINGER_SECONDS = 5;

  /** Keeps a client from reconnecting in a tight loop while the export is unavailable. */
  private static final long SUSPEND_SECONDS = 1;

  private final ServedExport served;
  private final Export export;
  private final Client client;
  private final RequestCheck.Terms terms;
  private final Answers answers;
  private final ExportMeters meters;
  private final Intake intake;

  /** The first part of a request header that was split between two reads of the socket. */
  private final ByteBuf beginning = Unpooled.buffer(NbdProtocol.REQUEST_BYTES);

  private final RefusedWrite refused = new RefusedWrite();

  private ChannelHandlerContext context;

  /** A write whose payload is not complete, or null. */
  private Request writing;

  /** A request object for reuse; null if the export deferred its reply to the last request. */
  private Request spare;

  /** Received data that is held back because too many requests are awaiting replies. */
  private ByteBuf held = Unpooled.EMPTY_BUFFER;

  private boolean wrote;
  private boolean handedOver;
  private boolean leaving;
  private boolean over;

  Transmission(ServedExport served, Client client, RequestCheck.Terms terms, Intake intake) {
    this.served = served;
    this.export = served.export();
    this.client = client;
    this.terms = terms;
    this.answers = new Answers(served.loop().replies(), intake.inFlight(), terms.structured());
    this.meters = served.meters();
    this.intake = intake;
  }

  // ---- input

  @Override
  public void channelRead(ChannelHandlerContext from, Object message) throws BadClientException {
    ByteBuf in = (ByteBuf) message;
    intake.backlog().received(in.readableBytes());
    if (over) in.release();
    else if (holds()) held = Unpooled.wrappedBuffer(held, in);
    else takeAll(in);
  }

  /** Processes received data until a limit blocks the next request, and holds back the rest. */
  private void takeAll(ByteBuf in) throws BadClientException {
    held = Unpooled.EMPTY_BUFFER;
    meters.lookAtClock();
    try {
      while (in.isReadable() && !leaving && !over && (middle() || !intake.full())) {
        take(in);
        if (!middle()) intake.backlog().requestBegins(in.readableBytes());
      }
      if (in.isReadable() && !leaving && !over) held = in.retain();
    } finally {
      in.release();
    }
    intake.took(writing, middle());
  }

  boolean holds() {
    return held.isReadable();
  }

  /** Processes the held-back data once there is capacity again. */
  void resume() {
    if (over) return;
    try {
      takeAll(held);
      channelReadComplete(context);
    } catch (BadClientException | RuntimeException e) {
      exceptionCaught(context, e);
    }
  }

  private void take(ByteBuf in) throws BadClientException {
    if (refused.isUnderWay()) {
      refused.take(in, answers);
    } else if (writing != null) {
      writing.receive(in);
      if (writing.missingBytes == 0) written();
    } else if (beginning.isReadable() || in.readableBytes() < NbdProtocol.REQUEST_BYTES) {
      in.readBytes(beginning, Math.min(in.readableBytes(), beginning.writableBytes()));
      if (beginning.isWritable()) return;
      request(beginning);
      beginning.clear();
    } else {
      request(in);
    }
  }

  private void request(ByteBuf head) throws BadClientException {
    int magic = head.readInt();
    if (magic != NbdProtocol.REQUEST_MAGIC) {
      throw new BadClientException("invalid request magic %08x".formatted(magic));
    }
    Request request = spare == null ? new Request(this) : spare;
    spare = null;
    request.flags = head.readUnsignedShort();
    request.command = head.readUnsignedShort();
    request.cookie = head.readLong();
    request.offset = head.readLong();
    request.lengthBytes = head.readUnsignedInt();
    if (request.command == NbdProtocol.DISCONNECT) {
      leaving = true;
      return;
    }
    RequestCheck verdict = RequestCheck.of(request, export, terms);
    if (verdict != RequestCheck.GOOD) {
      refuse(request, verdict);
    } else if (request.command == NbdProtocol.WRITE) {
      request.missingBytes = (int) request.lengthBytes;
      writing = request;
    } else {
      handOver(request);
    }
  }

  private void refuse(Request request, RequestCheck verdict) throws BadClientException {
    if (request.command == NbdProtocol.WRITE && request.lengthBytes > 0) {
      refused.begin(request, verdict);
    } else {
      answers.failed(request.cookie, verdict.errno, verdict.text);
    }
    meters.refused();
    spare = request;
  }

  private void written() {
    Request request = writing;
    writing = null;
    intake.received(request);
    handOver(request);
  }

  // ---- handover

  private void handOver(Request request) {
    if (request.changes() && intake.backlog().isOvertaken()) {
      request.release();
      cut("a newer connection has written to the export in the meantime");
      return;
    }
    handedOver = true;
    meters.asked(request);
    try {
      ask(request);
    } catch (RuntimeException e) {
      request.release();
      throw e;
    }
  }

  private void ask(Request request) {
    switch (request.command) {
      case NbdProtocol.READ -> read(request);
      case NbdProtocol.BLOCK_STATUS -> extents(request);
      // Nothing to do: the CACHE request is only a hint.
      case NbdProtocol.CACHE -> answered(request, Export.DONE);
      case NbdProtocol.FLUSH -> answered(request, export.flush(request));
      default -> change(request);
    }
  }

  private void change(Request request) {
    if (!wrote) served.firstWriteOf(this);
    wrote = true;
    boolean durable = (request.flags & NbdProtocol.FLAG_FUA) != 0 || served.durableFor(client);
    long offset = request.offset;
    long length = request.lengthBytes;
    answered(
        request,
        switch (request.command) {
          case NbdProtocol.WRITE ->
              export.write(offset, request.payload(), (int) length, durable, request);
          case NbdProtocol.TRIM -> export.trim(offset, length, durable, request);
          case NbdProtocol.WRITE_ZEROES ->
              export.zeroes(
                  offset,
                  length,
                  (request.flags & NbdProtocol.FLAG_NO_HOLE) != 0,
                  (request.flags & NbdProtocol.FLAG_FAST_ZERO) != 0,
                  durable,
                  request);
          default -> throw new IllegalStateException("command " + request.command);
        });
  }

  /** Sends a reply that consists of only a cookie and an error code. */
  private void answered(Request request, int result) {
    if (result == Export.LATER) {
      kept(request);
      return;
    }
    if (result == Errno.ESHUTDOWN) suspend();
    else answers.result(request.cookie, result);
    request.release();
    finished(request, result);
  }

  private void finished(Request request, int result) {
    meters.answeredAtOnce(request, result);
    spare = request;
  }

  private void kept(Request request) {
    intake.kept(request);
    served.kept();
  }

  private void read(Request request) {
    int bytes = (int) request.lengthBytes;
    int head = answers.headBytes();
    ByteBuf room = answers.room(head + bytes);
    ByteBuffer into = room.nioBuffer(room.writerIndex() + head, bytes);
    int result = export.read(request.offset, into, request);
    if (result == Export.LATER) {
      request.reply = answers.keep(room, head + bytes);
      kept(request);
      return;
    }
    if (result == Export.DONE) {
      answers.read(request, room, head + bytes);
    } else {
      if (answers.isLarge(head + bytes)) room.release();
      answers.result(request.cookie, result);
    }
    finished(request, result);
  }

  private void extents(Request request) {
    ExtentList list = ExtentList.of(request);
    int result = export.extents(request.offset, request.lengthBytes, list, request);
    if (result == Export.LATER) {
      request.extents = list;
      kept(request);
      return;
    }
    answers.extents(request.cookie, result, list);
    finished(request, result);
  }

  // ---- output

  /** The end of a batch. */
  @Override
  public void channelReadComplete(ChannelHandlerContext from) {
    tellCaughtUp();
    settle();
  }

  private void tellCaughtUp() {
    if (handedOver) export.caughtUp();
    handedOver = false;
    meters.batchOver();
  }

  void settle() {
    answers.flush();
    intake.backlog().look();
    if (over) return;
    if (leaving && intake.nothingKept()) leaveNow();
    else intake.decide();
  }

  /** Called by the request, from any thread. */
  void late(Request request) {
    served.late().put(request);
  }

  /** Returns false if there is nothing to send because the connection is closed. */
  boolean answerLate(Request request) {
    intake.givenBack(request);
    meters.answeredLate(request);
    if (request.error == Errno.ESHUTDOWN) suspend();
    boolean sends = !over;
    if (sends) answers.late(request);
    request.release();
    served.givenBack();
    return sends;
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext from) {
    if (!over) intake.decide();
  }

  // ---- opening and closing

  @Override
  public void handlerAdded(ChannelHandlerContext added) {
    context = added;
    answers.begin(added);
    intake.begin(added.channel(), this);
  }

  /** Stops accepting requests, and closes the connection after the last reply. */
  void leave() {
    if (over || leaving) return;
    leaving = true;
    settle();
  }

  private void leaveNow() {
    over();
    context.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
    // Limits the wait for a client that does not read its last replies.
    context.executor().schedule(() -> context.close(), LINGER_SECONDS, TimeUnit.SECONDS);
  }

  /**
   * Closes the connection after a short delay, without answering pending requests. A client that
   * reconnects then resends them, whereas an error reply would reach the application.
   */
  private void suspend() {
    if (over) return;
    LOG.info("{} is unavailable; {} must reconnect", export.name(), client.name());
    over();
    answers.flush();
    context.executor().schedule(() -> context.close(), SUSPEND_SECONDS, TimeUnit.SECONDS);
  }

  /** Closes the connection immediately, discarding requests not yet passed to the export. */
  void cut(String reason) {
    if (over) return;
    LOG.warn("connection from {} to {} closed: {}", client.name(), export.name(), reason);
    over();
    answers.flush();
    context.close();
  }

  @Override
  public void channelInactive(ChannelHandlerContext from) {
    if (middle()) cut("the client disconnected in the middle of a request");
    over();
  }

  private boolean middle() {
    return writing != null || refused.isUnderWay() || beginning.isReadable();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext from, Throwable cause) {
    boolean ours = cause instanceof RuntimeException && !(cause instanceof DecoderException);
    if (ours) LOG.error("error while serving {} to {}", export.name(), client.name(), cause);
    cut(DisconnectReason.of(cause));
  }

  private void over() {
    if (over) return;
    over = true;
    tellCaughtUp();
    if (writing != null) {
      intake.received(writing);
      writing.release();
      writing = null;
    }
    held.release();
    held = Unpooled.EMPTY_BUFFER;
    intake.end();
    served.left(this);
  }

  Client client() {
    return client;
  }

  Intake intake() {
    return intake;
  }
}
