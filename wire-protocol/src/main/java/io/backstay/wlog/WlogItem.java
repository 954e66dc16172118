package io.backstay.wlog;

import java.nio.ByteBuffer;

/** The parts of a wlog that {@link WlogReader} returns, in the order of the stream. */
public sealed interface WlogItem {
  /** The item's position in the stream. */
  long offsetBytes();

  /** The beginning of a wlog. */
  record Begin(long offsetBytes, WlogHeader header) implements WlogItem {}

  /** A pack's header; its records follow. */
  record Pack(long offsetBytes, PackHeader header) implements WlogItem {}

  /**
   * A record whose data matches its checksum.
   *
   * @param offsetBytes position of its data
   * @param blocks the record's blocks, whose first {@link LogRecord#dataBytes()} bytes are the data
   *     of the write; empty for a discard; valid until the next item is read
   */
  record IoRecord(long offsetBytes, PackHeader pack, LogRecord record, ByteBuffer blocks)
      implements WlogItem {}

  /**
   * The end of a wlog.
   *
   * @param lsid position after its last pack
   */
  record End(long offsetBytes, long lsid, EndReason reason) implements WlogItem {}

  /** The reason why a wlog ends. */
  enum EndReason {
    END_BLOCK,
    END_OF_STREAM,
    NEXT_WLOG
  }
}
