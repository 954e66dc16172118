package io.backstay.storage.log;

/**
 * One record of the log, while it is in the tail.
 *
 * @param number sequence number within the tail, starting at 0
 * @param offset first byte on the volume, a multiple of 512; 0 for padding
 * @param lengthBytes a multiple of 512
 * @param lsid the lsid of the first data block; a discard has no blocks and gets the next block's
 *     lsid
 * @param packLsid the lsid of the pack's header
 */
record TailEntry(long number, Kind kind, long offset, long lengthBytes, long lsid, long packLsid) {
  enum Kind {
    /** The record has data. */
    WRITE,
    /** From this record on, the range reads as zeroes. */
    DISCARD,
    /** Unused blocks at the end of the ring, needed because a record's data must not wrap. */
    PADDING
  }

  /** Number of log blocks for the data, without the header. */
  int blocks() {
    return kind == Kind.DISCARD ? 0 : LogRingAllocator.blocksFor(lengthBytes);
  }

  /** The first lsid after the entry's data. */
  long endLsid() {
    return lsid + blocks();
  }

  long endOffset() {
    return offset + lengthBytes;
  }
}
