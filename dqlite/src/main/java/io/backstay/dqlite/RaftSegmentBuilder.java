package io.backstay.dqlite;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Builds a {@link RaftSegment}. Each entry gets a batch of its own. */
final class RaftSegmentBuilder {
  /** Nodes start a new segment after this many bytes. */
  static final int SIZE_BYTES = 8 << 20;

  private static final int HEADS_BYTES =
      RaftSegment.BATCH_HEAD_BYTES + RaftSegment.ENTRY_HEAD_BYTES;
  private final ByteArrayOutputStream content = new ByteArrayOutputStream();

  RaftSegmentBuilder() {
    byte[] format = new byte[RaftSegment.FORMAT_BYTES];
    littleEndian(format).putLong(RaftSegment.FORMAT);
    content.writeBytes(format);
  }

  /** Whether an entry must go into the next segment. An oversized entry gets its own segment. */
  boolean isFullFor(int dataBytes) {
    return content.size() > RaftSegment.FORMAT_BYTES
        && content.size() + HEADS_BYTES + dataBytes > SIZE_BYTES;
  }

  RaftSegmentBuilder add(long term, int type, byte[] data) {
    byte[] head = new byte[HEADS_BYTES];
    ByteBuffer heads = littleEndian(head);
    heads.putInt(0).putInt(DqliteCrc.of(ByteBuffer.wrap(data))).putLong(1);
    heads.putLong(term).put((byte) type).put(new byte[3]).putInt(data.length);
    heads.putInt(0, DqliteCrc.of(heads.slice(8, HEADS_BYTES - 8)));
    content.writeBytes(head);
    content.writeBytes(data);
    return this;
  }

  byte[] toBytes() {
    return content.toByteArray();
  }

  private static ByteBuffer littleEndian(byte[] bytes) {
    return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }
}
