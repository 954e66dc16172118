package io.backstay.nbd;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import java.nio.charset.StandardCharsets;

/**
 * Encodes the replies of one connection: as chunks if the client supports structured replies,
 * otherwise as simple replies. They are collected in the {@link ReplyBuffers} of the event loop and
 * sent by {@link #flush}.
 */
final class ReplyWriter {
  private static final int OFFSET_BYTES = 8;
  private static final int ERROR_BYTES = 6;
  private static final int CONTEXT_BYTES = 4;

  private final ReplyBuffers memory;
  private final InFlightLimiter inFlight;
  private final boolean structured;
  private ChannelHandlerContext context;
  private boolean unflushed;

  ReplyWriter(ReplyBuffers memory, InFlightLimiter inFlight, boolean structured) {
    this.memory = memory;
    this.inFlight = inFlight;
    this.structured = structured;
  }

  void attach(ChannelHandlerContext to) {
    context = to;
  }

  // ---- replies without volume data

  /** Sends the reply to any request other than a read or an extent query. */
  void writeResult(long cookie, int errno) {
    if (errno == Export.DONE) writeSimple(0, cookie);
    else writeError(cookie, errno, "the volume could not execute the request");
  }

  private void writeSimple(int errno, long cookie) {
    ByteBuf out = memory.bufferFor(this, NbdProtocol.SIMPLE_BYTES);
    out.writeInt(NbdProtocol.SIMPLE_MAGIC).writeInt(errno).writeLong(cookie);
  }

  void writeError(long cookie, int errno, String text) {
    if (!structured) {
      writeSimple(errno, cookie);
      return;
    }
    byte[] message = text.getBytes(StandardCharsets.UTF_8);
    int bytes = ERROR_BYTES + message.length;
    ByteBuf out = memory.bufferFor(this, NbdProtocol.CHUNK_BYTES + bytes);
    writeChunkHeader(out, NbdProtocol.CHUNK_ERROR, cookie, bytes);
    out.writeInt(errno).writeShort(message.length).writeBytes(message);
  }

  void writeExtents(long cookie, int errno, ExtentList extents) {
    if (errno != Export.DONE) {
      writeResult(cookie, errno);
      return;
    }
    extents.finish();
    int bytes = CONTEXT_BYTES + extents.sizeBytes();
    ByteBuf out = memory.bufferFor(this, NbdProtocol.CHUNK_BYTES + bytes);
    writeChunkHeader(out, NbdProtocol.CHUNK_BLOCK_STATUS, cookie, bytes);
    out.writeInt(NbdProtocol.BASE_ALLOCATION_ID);
    extents.write(out);
  }

  private static void writeChunkHeader(ByteBuf out, int type, long cookie, int bytes) {
    out.writeInt(NbdProtocol.CHUNK_MAGIC).writeShort(NbdProtocol.CHUNK_DONE).writeShort(type);
    out.writeLong(cookie).writeInt(bytes);
  }

  // ---- replies with volume data

  int headerBytes() {
    return structured ? NbdProtocol.CHUNK_BYTES + OFFSET_BYTES : NbdProtocol.SIMPLE_BYTES;
  }

  /** Whether the reply is large enough to need its own buffer. */
  boolean isLarge(int replyBytes) {
    return replyBytes > ReplyBuffers.REPLY_BYTES_MAX;
  }

  /** Returns a buffer with space for a reply after its writer index. */
  ByteBuf bufferFor(int replyBytes) {
    return isLarge(replyBytes)
        ? context.alloc().directBuffer(replyBytes)
        : memory.bufferFor(this, replyBytes);
  }

  /** Reserves this memory for a deferred reply. */
  ByteBuf reserve(ByteBuf buffer, int replyBytes) {
    return isLarge(replyBytes) ? buffer.writerIndex(replyBytes) : memory.reserve(replyBytes);
  }

  /** Answers a read whose data is already in the buffer. */
  void writeReadReply(NbdRequest request, ByteBuf buffer, int replyBytes) {
    int end = buffer.writerIndex() + replyBytes;
    writeReadHeader(buffer, request);
    buffer.writerIndex(end);
    if (!isLarge(replyBytes)) return;
    writeLarge(buffer);
    // Flush now, while the data is still in the CPU cache, so that the client can process this
    // reply during the next read.
    flush();
  }

  /** Answers a read whose data is in memory reserved by {@link #reserve}. */
  void writeReadReply(NbdRequest request, ByteBuf reserved) {
    int end = reserved.writerIndex();
    writeReadHeader(reserved.writerIndex(0), request);
    reserved.writerIndex(end);
    if (isLarge(end)) writeLarge(reserved);
    else writeBehindOthers(reserved);
  }

  private void writeReadHeader(ByteBuf out, NbdRequest request) {
    if (structured) {
      int bytes = OFFSET_BYTES + (int) request.lengthBytes;
      writeChunkHeader(out, NbdProtocol.CHUNK_OFFSET_DATA, request.cookie, bytes);
      out.writeLong(request.offset);
    } else {
      out.writeInt(NbdProtocol.SIMPLE_MAGIC).writeInt(0).writeLong(request.cookie);
    }
  }

  /** Large buffers count against the limit until sent: just a few could exhaust memory. */
  private void writeLarge(ByteBuf reply) {
    int bytes = reply.readableBytes();
    memory.enqueuePending();
    unflushed = true;
    inFlight.add(bytes);
    context.write(reply).addListener(sent -> inFlight.subtract(bytes));
  }

  private void writeBehindOthers(ByteBuf reply) {
    memory.enqueuePending();
    write(reply);
  }

  /** Sends a deferred reply to any kind of request. */
  void writeDeferred(NbdRequest request) {
    if (request.command == NbdProtocol.BLOCK_STATUS) {
      writeExtents(request.cookie, request.error, request.extents);
    } else if (request.command == NbdProtocol.READ && request.error == Export.DONE) {
      writeReadReply(request, request.reply);
      request.reply = null;
    } else {
      writeResult(request.cookie, request.error);
    }
  }

  // ---- sending

  /** Adds the replies to the socket's queue. Also used by {@link ReplyBuffers}. */
  void write(ByteBuf replies) {
    unflushed = true;
    context.write(replies, context.voidPromise());
  }

  void flush() {
    memory.enqueuePending();
    if (unflushed) context.flush();
    unflushed = false;
    memory.onFlushed();
  }
}
