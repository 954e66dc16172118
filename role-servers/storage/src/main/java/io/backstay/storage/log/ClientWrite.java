package io.backstay.storage.log;

import io.backstay.nbd.Export.ReplyCallback;
import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.List;

/**
 * A client's write or discard, split into log records. Records that do not fit yet wait here. Not
 * thread-safe: {@link LogTail} guards it.
 */
final class ClientWrite {
  private static final ByteBuffer ZEROES = ByteBuffer.allocateDirect(1 << 20);

  private final TailEntry.Kind kind;
  private final List<ByteBuffer> data;
  private final boolean durable;
  private final ReplyCallback callback;
  private long offset;
  private long remainingBytes;

  /** The index of the buffer that holds the next record's data, and the offset within it. */
  private int buffer;

  private int bufferOffset;

  private ClientWrite(
      TailEntry.Kind kind,
      long offset,
      long lengthBytes,
      List<ByteBuffer> data,
      boolean durable,
      ReplyCallback callback) {
    this.kind = kind;
    this.offset = offset;
    this.remainingBytes = lengthBytes;
    this.data = data;
    this.durable = durable;
    this.callback = callback;
  }

  /** The buffers must not change until the request is answered. */
  static ClientWrite write(
      long offset,
      long lengthBytes,
      List<ByteBuffer> data,
      boolean durable,
      ReplyCallback callback) {
    return new ClientWrite(TailEntry.Kind.WRITE, offset, lengthBytes, data, durable, callback);
  }

  static ClientWrite zeroes(
      long offset, long lengthBytes, boolean durable, ReplyCallback callback) {
    return write(offset, lengthBytes, new ZeroBuffers(lengthBytes), durable, callback);
  }

  /**
   * Represents any number of zeroes without allocating memory for them. A 28-byte request may ask
   * for 4 GiB, and thousands of such requests may be pending.
   */
  private static final class ZeroBuffers extends AbstractList<ByteBuffer> {
    private final long bytes;

    ZeroBuffers(long bytes) {
      this.bytes = bytes;
    }

    @Override
    public ByteBuffer get(int index) {
      long left = bytes - (long) index * ZEROES.capacity();
      return left >= ZEROES.capacity() ? ZEROES : ZEROES.slice(0, (int) left);
    }

    @Override
    public int size() {
      return Math.toIntExact(Math.ceilDiv(bytes, ZEROES.capacity()));
    }
  }

  static ClientWrite discard(
      long offset, long lengthBytes, boolean durable, ReplyCallback callback) {
    return new ClientWrite(
        TailEntry.Kind.DISCARD, offset, lengthBytes, List.of(), durable, callback);
  }

  TailEntry.Kind kind() {
    return kind;
  }

  boolean durable() {
    return durable;
  }

  ReplyCallback callback() {
    return callback;
  }

  long remainingBytes() {
    return remainingBytes;
  }

  long nextOffset() {
    return offset;
  }

  long nextLength(int recordBytesMax) {
    return Math.min(
        remainingBytes,
        kind == TailEntry.Kind.DISCARD ? LogRingAllocator.DISCARD_BYTES_MAX : recordBytesMax);
  }

  /** The next record's data. The positions and limits of the client's buffers do not change. */
  List<ByteBuffer> nextData(int length) {
    if (length == remainingBytes && buffer == 0 && bufferOffset == 0) return data;
    List<ByteBuffer> parts = new ArrayList<>();
    int skip = bufferOffset;
    int left = length;
    for (int i = buffer; left > 0; i++) {
      ByteBuffer from = data.get(i);
      int part = Math.min(left, from.remaining() - skip);
      parts.add(from.slice(from.position() + skip, part));
      left -= part;
      skip = 0;
    }
    return parts;
  }

  void advance(long length) {
    offset += length;
    remainingBytes -= length;
    long left = kind == TailEntry.Kind.DISCARD ? 0 : length;
    while (left > 0) {
      int rest = data.get(buffer).remaining() - bufferOffset;
      if (left < rest) {
        bufferOffset += (int) left;
        return;
      }
      left -= rest;
      buffer++;
      bufferOffset = 0;
    }
  }
}
