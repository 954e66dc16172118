package io.backstay.nbd;

import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * An NBD request in progress, and the connection to reply on. Threads other than the event loop may
 * call only {@link #complete}. The object is reused after an immediate reply, but not after a
 * deferred reply, so that a duplicate reply can be detected.
 */
final class NbdRequest implements Export.ReplyCallback {
  /** If a write arrives in more parts than this, the rest is collected in one buffer. */
  private static final int PIECES_MAX = 256;

  final TransmissionHandler connection;
  int command;
  int flags;
  long cookie;
  long offset;

  /** Always less than 2^32. */
  long lengthBytes;

  /** Number of bytes of a write that have not arrived yet. */
  int missingBytes;

  /** The bytes charged to this request for flow control. */
  long countedBytes;

  /** Buffer for a deferred read: space for the header, followed by the data. */
  ByteBuf reply;

  /** Collects the extents of a deferred query. */
  ExtentList extents;

  /** The next request in the queue of deferred replies. */
  NbdRequest next;

  /** Time at which the export received the request, set by {@link ExportMetrics}. */
  long startNanos;

  int error;
  private final AtomicBoolean completed = new AtomicBoolean();
  private final List<ByteBuf> pieces = new ArrayList<>(1);
  private final List<ByteBuffer> payload = new ArrayList<>(1);

  NbdRequest(TransmissionHandler connection) {
    this.connection = connection;
  }

  boolean isMutation() {
    return command == NbdProtocol.WRITE
        || command == NbdProtocol.TRIM
        || command == NbdProtocol.WRITE_ZEROES;
  }

  /** Consumes the part of the payload that has arrived, without copying it if possible. */
  void receivePayload(ByteBuf in) {
    int bytes = Math.min(in.readableBytes(), missingBytes);
    if (pieces.size() < PIECES_MAX) {
      pieces.add(in.readRetainedSlice(bytes));
    } else {
      if (pieces.size() == PIECES_MAX) pieces.add(in.alloc().directBuffer(missingBytes));
      pieces.getLast().writeBytes(in, bytes);
    }
    missingBytes -= bytes;
  }

  List<ByteBuffer> payload() {
    for (ByteBuf piece : pieces) payload.add(piece.nioBuffer());
    return payload;
  }

  void release() {
    for (ByteBuf piece : pieces) piece.release();
    pieces.clear();
    payload.clear();
    if (reply != null) reply.release();
    reply = null;
    extents = null;
  }

  @Override
  public void complete(int error) {
    if (!completed.compareAndSet(false, true)) {
      throw new IllegalStateException("the export replied to command " + command + " twice");
    }
    this.error = error;
    connection.enqueueCompletion(this);
  }
}
