package io.backstay.nbd;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import java.nio.charset.StandardCharsets;

/**
 * Encodes the replies of one connection: as chunks if the client supports structured replies,
 * otherwise as simple replies. They are collected in the {@link ReplyMemory} of the event loop and
 * sent by {@link #flush}.
 */
final class Answers {
  private static final int OFFSET_BYTES = 8;
  private static final int ERROR_BYTES = 6;
  private static final int CONTEXT_BYTES = 4;

  private final ReplyMemory memory;
  private final InFlight inFlight;
  private final boolean structured;
  private ChannelHandlerContext context;
  private boolean unflushed;

  Answers(ReplyMemory memory, InFlight inFlight, boolean structured) {
    this.memory = memory;
    this.inFlight = inFlight;
    this.structured = structured;
  }

  void begin(ChannelHandlerContext to) {
    context = to;
  }

  // ---- replies without volume data

  /** Sends the reply to any request other than a read or an extent query. */
  void result(long cookie, int errno) {
    if (errno == Export.DONE) simple(0, cookie);
    else failed(cookie, errno, "the volume could not execute the request");
  }

  private void simple(int errno, long cookie) {
    ByteBuf out = memory.room(this, NbdProtocol.SIMPLE_BYTES);
    out.writeInt(NbdProtocol.SIMPLE_MAGIC).writeInt(errno).writeLong(cookie);
  }

  void failed(long cookie, int errno, String text) {
    if (!structured) {
      simple(errno, cookie);
      return;
    }
    byte[] message = text.getBytes(StandardCharsets.UTF_8);
    int bytes = ERROR_BYTES + message.length;
    ByteBuf out = memory.room(this, NbdProtocol.CHUNK_BYTES + bytes);
    chunk(out, NbdProtocol.CHUNK_ERROR, cookie, bytes);
    out.writeInt(errno).writeShort(message.length).writeBytes(message);
  }

  void extents(long cookie, int errno, ExtentList extents) {
    if (errno != Export.DONE) {
      result(cookie, errno);
      return;
    }
    extents.end();
    int bytes = CONTEXT_BYTES + extents.sizeBytes();
    ByteBuf out = memory.room(this, NbdProtocol.CHUNK_BYTES + bytes);
    chunk(out, NbdProtocol.CHUNK_BLOCK_STATUS, cookie, bytes);
    out.writeInt(NbdProtocol.BASE_ALLOCATION_ID);
    extents.write(out);
  }

  private static void chunk(ByteBuf out, int type, long cookie, int bytes) {
    out.writeInt(NbdProtocol.CHUNK_MAGIC).writeShort(NbdProtocol.CHUNK_DONE).writeShort(type);
    out.writeLong(cookie).writeInt(bytes);
  }

  // ---- replies with volume data

  int headBytes() {
    return structured ? NbdProtocol.CHUNK_BYTES + OFFSET_BYTES : NbdProtocol.SIMPLE_BYTES;
  }

  /** Whether the reply is large enough to need its own buffer. */
  boolean isLarge(int answerBytes) {
    return answerBytes > ReplyMemory.ANSWER_BYTES_MAX;
  }

  /** Returns a buffer with space for a reply after its writer index. */
  ByteBuf room(int answerBytes) {
    return isLarge(answerBytes)
        ? context.alloc().directBuffer(answerBytes)
        : memory.room(this, answerBytes);
  }

  /** Reserves this memory for a deferred reply. */
  ByteBuf keep(ByteBuf room, int answerBytes) {
    return isLarge(answerBytes) ? room.writerIndex(answerBytes) : memory.keep(answerBytes);
  }

  /** Answers a read whose data is already in the buffer. */
  void read(Request request, ByteBuf room, int answerBytes) {
    int end = room.writerIndex() + answerBytes;
    writeReadHead(room, request);
    room.writerIndex(end);
    if (!isLarge(answerBytes)) return;
    writeLarge(room);
    // Flush now, while the data is still in the CPU cache, so that the client can process this
    // reply during the next read.
    flush();
  }

  /** Answers a read whose data is in memory reserved by {@link #keep}. */
  void read(Request request, ByteBuf kept) {
    int end = kept.writerIndex();
    writeReadHead(kept.writerIndex(0), request);
    kept.writerIndex(end);
    if (isLarge(end)) writeLarge(kept);
    else writeBehindOthers(kept);
  }

  private void writeReadHead(ByteBuf out, Request request) {
    if (structured) {
      int bytes = OFFSET_BYTES + (int) request.lengthBytes;
      chunk(out, NbdProtocol.CHUNK_OFFSET_DATA, request.cookie, bytes);
      out.writeLong(request.offset);
    } else {
      out.writeInt(NbdProtocol.SIMPLE_MAGIC).writeInt(0).writeLong(request.cookie);
    }
  }

  /** Large buffers count against the limit until sent: just a few could exhaust memory. */
  private void writeLarge(ByteBuf answer) {
    int bytes = answer.readableBytes();
    memory.cut();
    unflushed = true;
    inFlight.add(bytes);
    context.write(answer).addListener(sent -> inFlight.subtract(bytes));
  }

  private void writeBehindOthers(ByteBuf answer) {
    memory.cut();
    write(answer);
  }

  /** Sends a deferred reply to any kind of request. */
  void late(Request request) {
    if (request.command == NbdProtocol.BLOCK_STATUS) {
      extents(request.cookie, request.error, request.extents);
    } else if (request.command == NbdProtocol.READ && request.error == Export.DONE) {
      read(request, request.reply);
      request.reply = null;
    } else {
      result(request.cookie, request.error);
    }
  }

  // ---- sending

  /** Adds the replies to the socket's queue. Also used by {@link ReplyMemory}. */
  void write(ByteBuf answers) {
    unflushed = true;
    context.write(answers, context.voidPromise());
  }

  void flush() {
    memory.cut();
    if (unflushed) context.flush();
    unflushed = false;
    memory.flushed();
  }
}
