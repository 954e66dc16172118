package io.backstay.storage.log;

import io.backstay.nbd.Export.Answer;
import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.List;

/**
 * A client's write or discard, split into log records (rule L7). Records that do not fit yet wait
 * here. Not thread-safe: {@link Tail} guards it.
 */
final class ClientWrite {
  private static final ByteBuffer ZEROES = ByteBuffer.allocateDirect(1 << 20);

  private final Entry.Kind kind;
  private final List<ByteBuffer> data;
  private final boolean durable;
  private final Answer answer;
  private long offset;
  private long lengthLeft;

  /** The index of the buffer that holds the next record's data, and the offset within it. */
  private int buffer;

  private int takenOfBuffer;

  private ClientWrite(
      Entry.Kind kind,
      long offset,
      long lengthBytes,
      List<ByteBuffer> data,
      boolean durable,
      Answer answer) {
    this.kind = kind;
    this.offset = offset;
    this.lengthLeft = lengthBytes;
    this.data = data;
    this.durable = durable;
    this.answer = answer;
  }

  /** The buffers must not change until the request is answered. */
  static ClientWrite write(
      long offset, long lengthBytes, List<ByteBuffer> data, boolean durable, Answer answer) {
    return new ClientWrite(Entry.Kind.WRITE, offset, lengthBytes, data, durable, answer);
  }

  static ClientWrite zeroes(long offset, long lengthBytes, boolean durable, Answer answer) {
    return write(offset, lengthBytes, new Zeroes(lengthBytes), durable, answer);
  }

  /**
   * Represents any number of zeroes without allocating memory for them. A 28-byte request may ask
   * for 4 GiB, and thousands of such requests may be pending.
   */
  private static final class Zeroes extends AbstractList<ByteBuffer> {
    private final long bytes;

    Zeroes(long bytes) {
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

  static ClientWrite discard(long offset, long lengthBytes, boolean durable, Answer answer) {
    return new ClientWrite(Entry.Kind.DISCARD, offset, lengthBytes, List.of(), durable, answer);
  }

  Entry.Kind kind() {
    return kind;
  }

  boolean durable() {
    return durable;
  }

  Answer answer() {
    return answer;
  }

  long lengthLeft() {
    return lengthLeft;
  }

  long nextOffset() {
    return offset;
  }

  long nextLength(int recordBytesMax) {
    return Math.min(
        lengthLeft, kind == Entry.Kind.DISCARD ? LogRing.DISCARD_BYTES_MAX : recordBytesMax);
  }

  /** The next record's data. The positions and limits of the client's buffers do not change. */
  List<ByteBuffer> nextData(int length) {
    if (length == lengthLeft && buffer == 0 && takenOfBuffer == 0) return data;
    List<ByteBuffer> parts = new ArrayList<>();
    int skip = takenOfBuffer;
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
    lengthLeft -= length;
    long left = kind == Entry.Kind.DISCARD ? 0 : length;
    while (left > 0) {
      int rest = data.get(buffer).remaining() - takenOfBuffer;
      if (left < rest) {
        takenOfBuffer += (int) left;
        return;
      }
      left -= rest;
      buffer++;
      takenOfBuffer = 0;
    }
  }
}
