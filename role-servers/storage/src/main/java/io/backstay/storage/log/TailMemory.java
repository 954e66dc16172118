package io.backstay.storage.log;

import io.backstay.platform.SharedMemory;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.SessionUuid;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.zip.CRC32C;

/**
 * The layout of the tail: a window of the log, in memory that survives the process. Integers are
 * little-endian.
 *
 * <pre>
 *  off  size  header, one page
 *    0     8  magic "BKSTAIL1"
 *    8     4  format version, 1
 *   12     4  blocks W of the window
 *   16    16  uuid of the log
 *   32     8  lsid at which this tail began, that of a pack
 *   40     8  blocks of the ring
 *   48     4  CRC32C of bytes 0 .. 47
 *   64     8  applied: number of the first entry that is not yet durable in the log and applied to
 *             the data device; earlier entries may be overwritten
 *  128     8  durable: number of the first entry that is not yet durable in the log
 *  192     8  1: the log is in doubt, see {@link UnconfirmedFlushFlag}
 *  256     8  1: the data device is in doubt
 *  320     8  lsid up to which the super sector says that the data device has everything
 *  384     8  1: the last entry of the cuts file may be incomplete
 *
 *  off  size  W entries of 64 bytes from 4096 on; entry n is at n mod W
 *    0     8  commit word n + 1, written last: without it, the entry does not exist
 *    8     8  offset on the volume, bytes
 *   16     8  length, bytes
 *   24     8  lsid
 *   32     8  lsid of the pack
 *   40     4  kind: 1 write, 2 discard, 3 padding
 *   44     4  CRC32C of the data
 *   48     4  CRC32C of the number and bytes 8 .. 47
 *   52    12  zero
 *
 *  off  size  W blocks of 4096 bytes after the entries; block lsid is at lsid mod W
 * </pre>
 *
 * <p>The blocks are exactly those of the log, including the headers. The log can therefore be
 * written from this memory without copying. A write that a crash interrupted is repeated after the
 * restart, with the same result: a pack's header is computed from its entries, and no entry is
 * added to the pack of a crashed process.
 */
final class TailMemory {
  private static final long MAGIC = 0x314c494154534b42L;
  private static final int VERSION = 1;
  private static final int HEADER_BYTES = 4096;
  private static final int HEADER_CHECKED_BYTES = 48;
  private static final int APPLIED = 64;
  private static final int DURABLE = 128;
  private static final int LOG_FLUSH_MARK = 192;
  private static final int DATA_FLUSH_MARK = 256;
  private static final int WRITTEN = 320;
  private static final int CUTS_FLUSH_MARK = 384;
  private static final int ENTRY_BYTES = 64;
  private static final int ENTRY_CHECKED_BYTES = 48;

  /**
   * Marks a device or file with an unfinished or failed flush. After a restart, the next flush may
   * succeed even though the earlier one lost data. A restarted process cannot see the earlier
   * error, so the mark is set before each flush.
   */
  enum UnconfirmedFlushFlag {
    /** All entries that might not be durable are rewritten and verified. */
    LOG(LOG_FLUSH_MARK),
    /** The log is replayed from the stored position. */
    DATA(DATA_FLUSH_MARK),
    /** An incomplete entry at the end of the cuts file is an interrupted write, not damage. */
    CUTS(CUTS_FLUSH_MARK);

    private final int at;

    UnconfirmedFlushFlag(int at) {
      this.at = at;
    }
  }

  /**
   * The content of a tail when it is opened after a restart.
   *
   * @param entries entries that may still need to be flushed or applied, in order
   * @param next number of the next entry
   * @param endLsid the position where the log continues
   */
  record RecoveredState(
      List<TailEntry> entries,
      long durable,
      long next,
      long endLsid,
      Set<UnconfirmedFlushFlag> flushMarks) {}

  private final SharedMemory memory;
  private final int blocks;
  private final int dataOffset;
  private final CRC32C crc = new CRC32C();
  private final ByteBuffer scratch =
      ByteBuffer.allocateDirect(ENTRY_BYTES).order(ByteOrder.LITTLE_ENDIAN);

  private TailMemory(SharedMemory memory, int blocks) {
    this.memory = memory;
    this.blocks = blocks;
    this.dataOffset = HEADER_BYTES + roundUp(blocks * ENTRY_BYTES);
  }

  private static int roundUp(int bytes) {
    return (bytes + LogLayout.LOG_BLOCK - 1) & -LogLayout.LOG_BLOCK;
  }

  static int sizeBytes(int blocks) {
    return Math.addExact(
        HEADER_BYTES + roundUp(blocks * ENTRY_BYTES),
        Math.multiplyExact(blocks, LogLayout.LOG_BLOCK));
  }

  /**
   * Creates an empty tail in zeroed memory.
   *
   * @param lsid the position where the log continues
   */
  static TailMemory create(
      SharedMemory memory, int blocks, SessionUuid log, long lsid, long ringBlocks) {
    if (memory.sizeBytes() != sizeBytes(blocks)) {
      throw new IllegalArgumentException(
          "%s has %d bytes, but a tail of %d blocks needs %d"
              .formatted(memory, memory.sizeBytes(), blocks, sizeBytes(blocks)));
    }
    TailMemory made = new TailMemory(memory, blocks);
    made.putHeader(log, lsid, ringBlocks);
    return made;
  }

  private void putHeader(SessionUuid log, long lsid, long ringBlocks) {
    ByteBuffer header =
        ByteBuffer.allocate(HEADER_CHECKED_BYTES + 4).order(ByteOrder.LITTLE_ENDIAN);
    header.putLong(MAGIC).putInt(VERSION).putInt(blocks);
    header.putLong(log.high()).putLong(log.low());
    header.putLong(lsid).putLong(ringBlocks);
    header.putInt(checksum(header.slice(0, HEADER_CHECKED_BYTES)));
    memory.put(0, header.flip());
  }

  /** Empties the tail and assigns it to this session of the log. Not atomic. */
  void reset(SessionUuid log) {
    ByteBuffer header = memory.slice(0, HEADER_CHECKED_BYTES);
    putHeader(log, header.getLong(32), header.getLong(40));
  }

  /**
   * Opens the tail of an earlier process.
   *
   * @throws TailDamagedException if it is not the tail of this log
   */
  static TailMemory open(SharedMemory memory, SessionUuid log, long ringBlocks)
      throws TailDamagedException {
    TailMemory tail = open(memory);
    ByteBuffer header = memory.slice(0, HEADER_CHECKED_BYTES);
    SessionUuid found = new SessionUuid(header.getLong(16), header.getLong(24));
    if (!found.equals(log))
      throw new TailDamagedException(memory, "it belongs to log " + found + ", not to " + log);
    if (header.getLong(40) != ringBlocks)
      throw new TailDamagedException(memory, "it was created for a different ring");
    return tail;
  }

  /** Opens the tail without its log. Use this when the log is lost. */
  static TailMemory open(SharedMemory memory) throws TailDamagedException {
    if (memory.sizeBytes() < HEADER_BYTES)
      throw new TailDamagedException(memory, "it is too short");
    ByteBuffer header = memory.slice(0, HEADER_CHECKED_BYTES + 4);
    int blocks = header.getInt(12);
    if (header.getLong(0) != MAGIC || header.getInt(8) != VERSION)
      throw new TailDamagedException(memory, "its header is not in this release's tail format");
    if (header.getInt(HEADER_CHECKED_BYTES) != checksum(header.slice(0, HEADER_CHECKED_BYTES)))
      throw new TailDamagedException(memory, "its header checksum is wrong");
    if (memory.sizeBytes() != sizeBytes(blocks))
      throw new TailDamagedException(memory, "it was created for a different size");
    return new TailMemory(memory, blocks);
  }

  int blocks() {
    return blocks;
  }

  // ---- writing, in the required order

  /**
   * Copies a record's data to its blocks. The rest of the last block is zeroed.
   *
   * @return CRC32C of the data
   */
  int copyIn(long lsid, List<ByteBuffer> data, int lengthBytes) {
    long at = lsid * LogLayout.LOG_BLOCK;
    for (ByteBuffer part : data) at = copyIn(at, part);
    int rest = (int) (-at & LogLayout.LOG_BLOCK - 1);
    if (rest > 0) copyIn(at, ByteBuffer.allocate(rest));
    return checksumOf(lsid, lengthBytes);
  }

  private long copyIn(long at, ByteBuffer part) {
    int position = position(at);
    int length = Math.min(part.remaining(), dataOffset + blocks * LogLayout.LOG_BLOCK - position);
    memory.put(position, part.slice(part.position(), length));
    if (length < part.remaining()) {
      memory.put(dataOffset, part.slice(part.position() + length, part.remaining() - length));
    }
    return at + part.remaining();
  }

  void commit(TailEntry entry, int dataChecksum) {
    scratch.clear().putLong(entry.number());
    scratch.putLong(entry.offset()).putLong(entry.lengthBytes());
    scratch.putLong(entry.lsid()).putLong(entry.packLsid());
    scratch.putInt(code(entry.kind())).putInt(dataChecksum);
    scratch.putInt(checksum(scratch.slice(0, ENTRY_CHECKED_BYTES))).flip().position(8);
    int at = entryOffset(entry.number());
    memory.put(at + 8, scratch);
    memory.writeLong(at, entry.number() + 1);
  }

  void markDurable(long number) {
    memory.writeLong(DURABLE, number);
  }

  void markApplied(long number) {
    memory.writeLong(APPLIED, number);
  }

  /** Called when the super sector with this lsid is durable. */
  void setWrittenLsid(long lsid) {
    memory.writeLong(WRITTEN, lsid);
  }

  long writtenLsid() {
    return memory.readLong(WRITTEN);
  }

  /** Called before a flush. */
  void setFlushMark(UnconfirmedFlushFlag flushFlag) {
    memory.writeLong(flushFlag.at, 1);
  }

  /** Clears the mark after a successful flush. The caller must rewrite any lost data first. */
  void clearFlushMark(UnconfirmedFlushFlag flushFlag) {
    memory.writeLong(flushFlag.at, 0);
  }

  // ---- the blocks

  ByteBuffer block(long lsid) {
    return memory.slice(position(lsid * LogLayout.LOG_BLOCK), LogLayout.LOG_BLOCK);
  }

  void putBlock(long lsid, ByteBuffer block) {
    memory.put(position(lsid * LogLayout.LOG_BLOCK), block);
  }

  /** Delivers a record's data, starting at an offset. If the window wraps, there are two parts. */
  void forEachSlice(long lsid, long from, int lengthBytes, SliceVisitor into) {
    int position = position(lsid * LogLayout.LOG_BLOCK + from);
    int first = Math.min(lengthBytes, dataOffset + blocks * LogLayout.LOG_BLOCK - position);
    into.visit(0, memory.slice(position, first));
    if (first < lengthBytes) into.visit(first, memory.slice(dataOffset, lengthBytes - first));
  }

  /** Receives parts of the data, each with its offset from the start. */
  interface SliceVisitor {
    void visit(int from, ByteBuffer part);
  }

  /** Number of blocks that are contiguous in memory, starting at this lsid. */
  int contiguousBlocks(long lsid) {
    return (int) (blocks - lsid % blocks);
  }

  ByteBuffer blocks(long lsid, int count) {
    return memory.slice(position(lsid * LogLayout.LOG_BLOCK), count * LogLayout.LOG_BLOCK);
  }

  // ---- reading what a crashed process left behind

  /**
   * The committed entries.
   *
   * @throws TailDamagedException if a committed entry is damaged, which means that acknowledged
   *     data is lost
   */
  RecoveredState recover() throws TailDamagedException {
    long applied = memory.readLong(APPLIED);
    List<TailEntry> entries = new ArrayList<>();
    long number = applied;
    while (number - applied < blocks && isCommitted(number)) entries.add(readChecked(number++));
    long end = memory.slice(32, 8).getLong(0);
    if (number > 0) end = readChecked(number - 1).endLsid();
    EnumSet<UnconfirmedFlushFlag> flushMarks = EnumSet.noneOf(UnconfirmedFlushFlag.class);
    for (UnconfirmedFlushFlag flushFlag : UnconfirmedFlushFlag.values()) {
      if (memory.readLong(flushFlag.at) != 0) flushMarks.add(flushFlag);
    }
    return new RecoveredState(entries, memory.readLong(DURABLE), number, end, flushMarks);
  }

  private boolean isCommitted(long number) {
    return memory.readLong(entryOffset(number)) == number + 1;
  }

  private TailEntry readChecked(long number) throws TailDamagedException {
    ByteBuffer slot = ByteBuffer.allocate(ENTRY_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    slot.put(memory.slice(entryOffset(number), ENTRY_BYTES)).flip().putLong(0, number);
    if (!isCommitted(number)
        || slot.getInt(ENTRY_CHECKED_BYTES) != checksum(slot.slice(0, ENTRY_CHECKED_BYTES))) {
      throw new TailDamagedException(memory, "the checksum of entry %d is wrong".formatted(number));
    }
    return new TailEntry(
        number,
        kind(slot.getInt(40)),
        slot.getLong(8),
        slot.getLong(16),
        slot.getLong(24),
        slot.getLong(32));
  }

  void checkData(TailEntry entry) throws TailDamagedException {
    if (entry.kind() != TailEntry.Kind.WRITE) return;
    int stored = memory.slice(entryOffset(entry.number()) + 44, 4).getInt(0);
    if (checksumOf(entry.lsid(), (int) entry.lengthBytes()) != stored) {
      throw new TailDamagedException(
          memory, "the data of entry %d does not match its checksum".formatted(entry.number()));
    }
  }

  // ---- positions and checksums

  private int position(long byteOfLog) {
    return dataOffset + (int) (byteOfLog % ((long) blocks * LogLayout.LOG_BLOCK));
  }

  private int entryOffset(long number) {
    return HEADER_BYTES + (int) (number % blocks) * ENTRY_BYTES;
  }

  private int checksumOf(long lsid, int lengthBytes) {
    crc.reset();
    forEachSlice(lsid, 0, lengthBytes, (from, part) -> crc.update(part));
    return (int) crc.getValue();
  }

  private static int checksum(ByteBuffer bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes);
    return (int) crc.getValue();
  }

  private static int code(TailEntry.Kind kind) {
    return switch (kind) {
      case WRITE -> 1;
      case DISCARD -> 2;
      case PADDING -> 3;
    };
  }

  private TailEntry.Kind kind(int code) throws TailDamagedException {
    return switch (code) {
      case 1 -> TailEntry.Kind.WRITE;
      case 2 -> TailEntry.Kind.DISCARD;
      case 3 -> TailEntry.Kind.PADDING;
      default -> throw new TailDamagedException(memory, "unknown entry kind " + code);
    };
  }
}
