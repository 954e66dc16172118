package io.backstay.nbd;

import io.backstay.net.DisconnectFormatter;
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
 * <p><b>Handover.</b> {@link #dispatch} gives the request to the export. The export either
 * completes it before the call returns, or keeps it and answers later from its own thread ({@link
 * CompletionQueue}).
 *
 * <p><b>Output.</b> Replies are collected ({@link ReplyBuffers}) and sent once per batch: by {@link
 * #channelReadComplete} for requests that were completed immediately, and by {@link #flushReplies}
 * for the others.
 *
 * <p><b>Limits.</b> After each batch, {@link FlowControl} decides whether to continue reading from
 * the socket.
 */
final class TransmissionHandler extends ChannelInboundHandlerAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(TransmissionHandler.class);

  private static final long LINGER_SECONDS = 5;

  /** Keeps a client from reconnecting in a tight loop while the export is unavailable. */
  private static final long SUSPEND_SECONDS = 1;

  private final ServedExport served;
  private final Export export;
  private final NbdPeer client;
  private final RequestValidity.NegotiatedSettings settings;
  private final ReplyWriter replies;
  private final ExportMetrics meters;
  private final FlowControl flowControl;

  /** The first part of a request header that was split between two reads of the socket. */
  private final ByteBuf partialHeader = Unpooled.buffer(NbdProtocol.REQUEST_BYTES);

  private final RejectedWriteSkipper rejectedWrite = new RejectedWriteSkipper();

  private ChannelHandlerContext context;

  /** A write whose payload is not complete, or null. */
  private NbdRequest writing;

  /** A request object for reuse; null if the export deferred its reply to the last request. */
  private NbdRequest spare;

  /** Received data that is held back because too many requests are awaiting replies. */
  private ByteBuf held = Unpooled.EMPTY_BUFFER;

  private boolean wrote;
  private boolean dispatched;
  private boolean closing;
  private boolean closed;

  TransmissionHandler(
      ServedExport served,
      NbdPeer nbdPeer,
      RequestValidity.NegotiatedSettings settings,
      FlowControl flowControl) {
    this.served = served;
    this.export = served.export();
    this.client = nbdPeer;
    this.settings = settings;
    this.replies =
        new ReplyWriter(served.loop().replies(), flowControl.inFlight(), settings.structured());
    this.meters = served.meters();
    this.flowControl = flowControl;
  }

  // ---- input

  @Override
  public void channelRead(ChannelHandlerContext from, Object message) throws NbdProtocolException {
    ByteBuf in = (ByteBuf) message;
    flowControl.barrier().onBytesReceived(in.readableBytes());
    if (closed) in.release();
    else if (hasHeldData()) held = Unpooled.wrappedBuffer(held, in);
    else consumeAll(in);
  }

  /** Processes received data until a limit blocks the next request, and holds back the rest. */
  private void consumeAll(ByteBuf in) throws NbdProtocolException {
    held = Unpooled.EMPTY_BUFFER;
    meters.updateClock();
    try {
      while (in.isReadable() && !closing && !closed && (isMidRequest() || !flowControl.isFull())) {
        consume(in);
        if (!isMidRequest()) flowControl.barrier().onRequestStart(in.readableBytes());
      }
      if (in.isReadable() && !closing && !closed) held = in.retain();
    } finally {
      in.release();
    }
    flowControl.onDataConsumed(writing, isMidRequest());
  }

  boolean hasHeldData() {
    return held.isReadable();
  }

  /** Processes the held-back data once there is capacity again. */
  void resume() {
    if (closed) return;
    try {
      consumeAll(held);
      channelReadComplete(context);
    } catch (NbdProtocolException | RuntimeException e) {
      exceptionCaught(context, e);
    }
  }

  private void consume(ByteBuf in) throws NbdProtocolException {
    if (rejectedWrite.isInProgress()) {
      rejectedWrite.skipPayload(in, replies);
    } else if (writing != null) {
      writing.receivePayload(in);
      if (writing.missingBytes == 0) onPayloadComplete();
    } else if (partialHeader.isReadable() || in.readableBytes() < NbdProtocol.REQUEST_BYTES) {
      in.readBytes(partialHeader, Math.min(in.readableBytes(), partialHeader.writableBytes()));
      if (partialHeader.isWritable()) return;
      parseRequest(partialHeader);
      partialHeader.clear();
    } else {
      parseRequest(in);
    }
  }

  private void parseRequest(ByteBuf head) throws NbdProtocolException {
    int magic = head.readInt();
    if (magic != NbdProtocol.REQUEST_MAGIC) {
      throw new NbdProtocolException("invalid request magic %08x".formatted(magic));
    }
    NbdRequest request = spare == null ? new NbdRequest(this) : spare;
    spare = null;
    request.flags = head.readUnsignedShort();
    request.command = head.readUnsignedShort();
    request.cookie = head.readLong();
    request.offset = head.readLong();
    request.lengthBytes = head.readUnsignedInt();
    if (request.command == NbdProtocol.DISCONNECT) {
      closing = true;
      return;
    }
    RequestValidity verdict = RequestValidity.of(request, export, settings);
    if (verdict != RequestValidity.VALID) {
      reject(request, verdict);
    } else if (request.command == NbdProtocol.WRITE) {
      request.missingBytes = (int) request.lengthBytes;
      writing = request;
    } else {
      dispatch(request);
    }
  }

  private void reject(NbdRequest request, RequestValidity verdict) throws NbdProtocolException {
    if (request.command == NbdProtocol.WRITE && request.lengthBytes > 0) {
      rejectedWrite.begin(request, verdict);
    } else {
      replies.writeError(request.cookie, verdict.errno, verdict.text);
    }
    meters.recordRejected();
    spare = request;
  }

  private void onPayloadComplete() {
    NbdRequest request = writing;
    writing = null;
    flowControl.onWriteReceived(request);
    dispatch(request);
  }

  // ---- handover

  private void dispatch(NbdRequest request) {
    if (request.isMutation() && flowControl.barrier().isOvertaken()) {
      request.release();
      abort("a newer connection has written to the export in the meantime");
      return;
    }
    dispatched = true;
    meters.onRequest(request);
    try {
      callExport(request);
    } catch (RuntimeException e) {
      request.release();
      throw e;
    }
  }

  private void callExport(NbdRequest request) {
    switch (request.command) {
      case NbdProtocol.READ -> handleRead(request);
      case NbdProtocol.BLOCK_STATUS -> handleBlockStatus(request);
      // Nothing to do: the CACHE request is only a hint.
      case NbdProtocol.CACHE -> handleResult(request, Export.DONE);
      case NbdProtocol.FLUSH -> handleResult(request, export.flush(request));
      default -> handleMutation(request);
    }
  }

  private void handleMutation(NbdRequest request) {
    if (!wrote) served.onFirstWrite(this);
    wrote = true;
    boolean durable =
        (request.flags & NbdProtocol.FLAG_FUA) != 0 || served.requiresDurableWrites(client);
    long offset = request.offset;
    long length = request.lengthBytes;
    handleResult(
        request,
        switch (request.command) {
          case NbdProtocol.WRITE ->
              export.write(offset, request.payload(), (int) length, durable, request);
          case NbdProtocol.TRIM -> export.trim(offset, length, durable, request);
          case NbdProtocol.WRITE_ZEROES ->
              export.writeZeroes(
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
  private void handleResult(NbdRequest request, int result) {
    if (result == Export.DEFERRED) {
      onDeferred(request);
      return;
    }
    if (result == Errno.ESHUTDOWN) suspend();
    else replies.writeResult(request.cookie, result);
    request.release();
    onCompleted(request, result);
  }

  private void onCompleted(NbdRequest request, int result) {
    meters.recordImmediateReply(request, result);
    spare = request;
  }

  private void onDeferred(NbdRequest request) {
    flowControl.onDeferred(request);
    served.onDeferred();
  }

  private void handleRead(NbdRequest request) {
    int bytes = (int) request.lengthBytes;
    int head = replies.headerBytes();
    ByteBuf buffer = replies.bufferFor(head + bytes);
    ByteBuffer into = buffer.nioBuffer(buffer.writerIndex() + head, bytes);
    int result = export.read(request.offset, into, request);
    if (result == Export.DEFERRED) {
      request.reply = replies.reserve(buffer, head + bytes);
      onDeferred(request);
      return;
    }
    if (result == Export.DONE) {
      replies.writeReadReply(request, buffer, head + bytes);
    } else {
      if (replies.isLarge(head + bytes)) buffer.release();
      replies.writeResult(request.cookie, result);
    }
    onCompleted(request, result);
  }

  private void handleBlockStatus(NbdRequest request) {
    ExtentList list = ExtentList.of(request);
    int result = export.extents(request.offset, request.lengthBytes, list, request);
    if (result == Export.DEFERRED) {
      request.extents = list;
      onDeferred(request);
      return;
    }
    replies.writeExtents(request.cookie, result, list);
    onCompleted(request, result);
  }

  // ---- output

  /** The end of a batch. */
  @Override
  public void channelReadComplete(ChannelHandlerContext from) {
    notifyBatchEnd();
    flushReplies();
  }

  private void notifyBatchEnd() {
    if (dispatched) export.onBatchEnd();
    dispatched = false;
    meters.onBatchEnd();
  }

  void flushReplies() {
    replies.flush();
    flowControl.barrier().runReadyTasks();
    if (closed) return;
    if (closing && flowControl.hasNoDeferred()) flushAndClose();
    else flowControl.updateAutoRead();
  }

  /** Called by the request, from any thread. */
  void enqueueCompletion(NbdRequest request) {
    served.completions().put(request);
  }

  /** Returns false if there is nothing to send because the connection is closed. */
  boolean sendDeferredReply(NbdRequest request) {
    flowControl.onDeferredCompleted(request);
    meters.recordDeferredReply(request);
    if (request.error == Errno.ESHUTDOWN) suspend();
    boolean sends = !closed;
    if (sends) replies.writeDeferred(request);
    request.release();
    served.onDeferredCompleted();
    return sends;
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext from) {
    if (!closed) flowControl.updateAutoRead();
  }

  // ---- opening and closing

  @Override
  public void handlerAdded(ChannelHandlerContext added) {
    context = added;
    replies.attach(added);
    flowControl.attach(added.channel(), this);
  }

  /** Stops accepting requests, and closes the connection after the last reply. */
  void closeGracefully() {
    if (closed || closing) return;
    closing = true;
    flushReplies();
  }

  private void flushAndClose() {
    markClosed();
    context.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
    // Limits the wait for a client that does not read its last replies.
    context.executor().schedule(() -> context.close(), LINGER_SECONDS, TimeUnit.SECONDS);
  }

  /**
   * Closes the connection after a short delay, without answering pending requests. A client that
   * reconnects then resends them, whereas an error reply would reach the application.
   */
  private void suspend() {
    if (closed) return;
    LOG.info("{} is unavailable; {} must reconnect", export.name(), client.name());
    markClosed();
    replies.flush();
    context.executor().schedule(() -> context.close(), SUSPEND_SECONDS, TimeUnit.SECONDS);
  }

  /** Closes the connection immediately, discarding requests not yet passed to the export. */
  void abort(String reason) {
    if (closed) return;
    LOG.warn("connection from {} to {} closed: {}", client.name(), export.name(), reason);
    markClosed();
    replies.flush();
    context.close();
  }

  @Override
  public void channelInactive(ChannelHandlerContext from) {
    if (isMidRequest()) abort("the client disconnected in the middle of a request");
    markClosed();
  }

  private boolean isMidRequest() {
    return writing != null || rejectedWrite.isInProgress() || partialHeader.isReadable();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext from, Throwable cause) {
    boolean ours = cause instanceof RuntimeException && !(cause instanceof DecoderException);
    if (ours) LOG.error("error while serving {} to {}", export.name(), client.name(), cause);
    abort(DisconnectFormatter.describe(cause));
  }

  private void markClosed() {
    if (closed) return;
    closed = true;
    notifyBatchEnd();
    if (writing != null) {
      flowControl.onWriteReceived(writing);
      writing.release();
      writing = null;
    }
    held.release();
    held = Unpooled.EMPTY_BUFFER;
    flowControl.close();
    served.onDisconnected(this);
  }

  NbdPeer client() {
    return client;
  }

  FlowControl flowControl() {
    return flowControl;
  }
}
