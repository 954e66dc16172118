package io.backstay.vm;

import io.backstay.storage.continuous.ChangeCapture;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.LongBuffer;
import java.nio.channels.FileChannel;
import java.util.BitSet;

/**
 * A temporary qcow2 file that QEMU fills and we read afterwards. QEMU may be compromised, so every
 * offset is checked, and no name in the file is used. The format is specified in QEMU's {@code
 * docs/interop/qcow2.txt}; only version 3 with 64 KiB clusters is supported. Not thread-safe.
 *
 * <pre>
 *   cluster 0    header
 *   cluster 1    refcount table
 *   cluster 2    first refcount block
 *   cluster 3..  L1 table, followed by whatever QEMU allocates
 * </pre>
 */
final class ScratchImage implements Closeable {
  private static final int CLUSTER_BITS = 16;
  static final int CLUSTER_BYTES = 1 << CLUSTER_BITS;

  private static final int TABLE_ENTRIES = CLUSTER_BYTES / Long.BYTES;
  private static final long BYTES_PER_L2_TABLE = (long) TABLE_ENTRIES * CLUSTER_BYTES;
  private static final int BITS_PER_CLUSTER = CLUSTER_BYTES * Byte.SIZE;
  private static final int L1_CLUSTER = 3;
  private static final int MAGIC = 0x514649fb;
  private static final int HEADER_BYTES = 104;
  private static final int HEADER_LENGTH_AT = 100;
  private static final int BITMAPS_EXTENSION = 0x23852875;
  private static final int BITMAP_IN_USE = 1;

  // The parts of a table entry. The lowest bit means zeroes in an L2 table, and ones in a bitmap's
  // table.
  private static final long OFFSET_MASK = 0x00fffffffffffe00L;
  private static final long CONSTANT = 1;
  private static final long COPIED = 1L << 63;

  private final FileChannel file;
  private final long diskBytes;
  private long cachedIndex = -1;
  private LongBuffer cachedTable;

  /** Takes ownership of the file. */
  ScratchImage(FileChannel file, long diskBytes) {
    this.file = file;
    this.diskBytes = diskBytes;
  }

  /** The most space that the tables for this much data, and one bitmap, can take. */
  static long metadataBytes(long diskBytes, long dataBytes) {
    long tables = Math.min(Math.ceilDiv(dataBytes, CLUSTER_BYTES), l1Entries(diskBytes));
    return (2L * headClusters(diskBytes) + tables + Math.ceilDiv(tables, 4)) * CLUSTER_BYTES;
  }

  private static int l1Entries(long diskBytes) {
    return Math.toIntExact(Math.ceilDiv(diskBytes, BYTES_PER_L2_TABLE));
  }

  private static int headClusters(long diskBytes) {
    return L1_CLUSTER + Math.ceilDiv(l1Entries(diskBytes), TABLE_ENTRIES);
  }

  /** Turns the zero-filled file into an empty image. */
  void format() throws IOException {
    write(
        0,
        ByteBuffer.allocate(HEADER_BYTES)
            .putInt(0, MAGIC)
            .putInt(4, 3) // version
            .putInt(20, CLUSTER_BITS)
            .putLong(24, diskBytes)
            .putInt(36, l1Entries(diskBytes))
            .putLong(40, (long) L1_CLUSTER * CLUSTER_BYTES)
            .putLong(48, CLUSTER_BYTES) // offset of the refcount table
            .putInt(56, 1) // its clusters
            .putInt(96, 4) // refcounts have 2^4 bits
            .putInt(HEADER_LENGTH_AT, HEADER_BYTES));
    write(CLUSTER_BYTES, ByteBuffer.allocate(Long.BYTES).putLong(0, 2L * CLUSTER_BYTES));
    ByteBuffer refcounts = ByteBuffer.allocate(headClusters(diskBytes) * Short.BYTES);
    while (refcounts.hasRemaining()) refcounts.putShort((short) 1);
    write(2L * CLUSTER_BYTES, refcounts.flip());
  }

  /**
   * Checks that the image has as much data as its job has copied. QEMU may have hidden write
   * errors.
   */
  void requireDataBytes(long copiedBytes) throws IOException {
    long clusters = 0;
    LongBuffer l1 = readTable((long) L1_CLUSTER * CLUSTER_BYTES, l1Entries(diskBytes));
    while (l1.hasRemaining())
      for (LongBuffer l2 = readL2Table(l1.get()); l2.hasRemaining(); )
        if (l2.get() != 0) clusters++;
    if (clusters != Math.ceilDiv(copiedBytes, CLUSTER_BYTES))
      throw invalid(
          "it has %d clusters, but QEMU copied %d bytes".formatted(clusters, copiedBytes));
  }

  /**
   * Passes a range within one cluster to the sink. Returns false if the image lacks that cluster.
   */
  boolean copyTo(ChangeCapture.BlockSink sink, long offset, ByteBuffer buffer) throws IOException {
    long index = offset / BYTES_PER_L2_TABLE;
    if (index != cachedIndex)
      cachedTable =
          readL2Table(readTable((long) L1_CLUSTER * CLUSTER_BYTES + index * Long.BYTES, 1).get());
    cachedIndex = index;
    long entry =
        cachedTable.hasRemaining()
            ? cachedTable.get((int) (offset / CLUSTER_BYTES % TABLE_ENTRIES))
            : 0;
    if (entry == 0) return false;
    if ((entry & CONSTANT) != 0) sink.zero(offset, buffer.remaining());
    else sink.write(offset, read(clusterOffset(entry) + offset % CLUSTER_BYTES, buffer));
    return true;
  }

  /** Receives ranges of the disk in ascending order. None crosses a cluster boundary. */
  interface RangeVisitor {
    void visit(long offset, int lengthBytes) throws IOException;
  }

  /**
   * Visits the dirty ranges of the image's only bitmap.
   *
   * @param blockBytes its granularity: a power of two up to {@link #CLUSTER_BYTES}
   * @return the end of the last range; 0 if there is none
   */
  long forEachDirtyRange(int blockBytes, RangeVisitor visitor) throws IOException {
    LongBuffer table = readBitmapTable(blockBytes);
    int blocksPerCluster = CLUSTER_BYTES / blockBytes;
    long end = 0;
    for (long first = 0; table.hasRemaining(); first += BITS_PER_CLUSTER) {
      BitSet bits = readBits(table.get());
      for (int from, to = 0;
          (from = bits.nextSetBit(to)) >= 0 && (first + from) * blockBytes < diskBytes; ) {
        to = from + 1;
        while (to % blocksPerCluster != 0 && bits.get(to)) to++;
        long offset = (first + from) * blockBytes;
        end = Math.min(diskBytes, (first + to) * blockBytes);
        visitor.visit(offset, (int) (end - offset));
      }
    }
    return end;
  }

  private LongBuffer readBitmapTable(int blockBytes) throws IOException {
    ByteBuffer entry = read(findBitmapDirectory(), ByteBuffer.allocate(24));
    int clusters = (int) Math.ceilDiv(diskBytes, (long) blockBytes * BITS_PER_CLUSTER);
    if (entry.getInt(8) != clusters
        || (entry.getInt(12) & BITMAP_IN_USE) != 0
        || entry.get(17) != Integer.numberOfTrailingZeros(blockBytes))
      throw invalid("its bitmap is incomplete or has the wrong size");
    return readTable(clusterOffset(entry.getLong(0)), clusters);
  }

  /** Each header extension has a type and a length, and is padded to a multiple of eight bytes. */
  private long findBitmapDirectory() throws IOException {
    ByteBuffer header = read(0, ByteBuffer.allocate(4096));
    long at = Integer.toUnsignedLong(header.getInt(HEADER_LENGTH_AT));
    while (at + 32 <= header.limit() && header.getInt((int) at) != 0) {
      if (header.getInt((int) at) == BITMAPS_EXTENSION)
        return clusterOffset(header.getLong((int) at + 24));
      at += 8 + Math.ceilDiv(Integer.toUnsignedLong(header.getInt((int) at + 4)), 8) * 8;
    }
    throw invalid("it has no bitmap");
  }

  private BitSet readBits(long entry) throws IOException {
    if (entry != 0 && entry != CONSTANT)
      return BitSet.valueOf(read(clusterOffset(entry), ByteBuffer.allocate(CLUSTER_BYTES)));
    BitSet bits = new BitSet();
    bits.set(0, BITS_PER_CLUSTER, entry == CONSTANT);
    return bits;
  }

  private LongBuffer readL2Table(long entry) throws IOException {
    return entry == 0 ? LongBuffer.allocate(0) : readTable(clusterOffset(entry), TABLE_ENTRIES);
  }

  private LongBuffer readTable(long offset, int entries) throws IOException {
    return read(offset, ByteBuffer.allocate(entries * Long.BYTES)).asLongBuffer();
  }

  private static long clusterOffset(long entry) throws IOException {
    long offset = entry & OFFSET_MASK;
    if (offset != (entry & ~COPIED) || offset == 0 || offset % CLUSTER_BYTES != 0)
      throw invalid("it has the unexpected table entry %016x".formatted(entry));
    return offset;
  }

  private ByteBuffer read(long offset, ByteBuffer into) throws IOException {
    while (into.hasRemaining())
      if (file.read(into, offset + into.position()) < 0)
        throw invalid("offset %d is beyond its end".formatted(offset));
    return into.flip();
  }

  private void write(long offset, ByteBuffer from) throws IOException {
    while (from.hasRemaining()) file.write(from, offset + from.position());
  }

  static IOException invalid(String reason) {
    return new IOException("a scratch file was full or is invalid: " + reason);
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
