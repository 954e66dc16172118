package io.backstay.pool;

import io.backstay.platform.BufferPool;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/** The units of one position for several stripes, in memory, with their tags. */
final class StripeUnitBuffer {
  static final int BYTES = 16 << 10;

  /** The write number of a unit that was never written, or was zeroed. Its checksum is 0. */
  static final long HOLE = 0;

  /** The write number of a unit that is unreadable, or could not be rebuilt. */
  static final long INVALID = -1;

  private static final byte[] ZEROES = new byte[BYTES];

  final ByteBuffer bytes;
  final long[] writeNumbers;
  final int[] checksums;

  /** After a read: whether each unit matches its tag. */
  final boolean[] intact;

  /** After a read: the checksum of what was read. */
  final int[] actualChecksums;

  StripeUnitBuffer(int slots) {
    this.actualChecksums = new int[slots];
    this.bytes = BufferPool.allocateAligned(slots * BYTES);
    this.writeNumbers = new long[slots];
    this.checksums = new int[slots];
    this.intact = new boolean[slots];
  }

  StripeUnitBuffer copy() {
    StripeUnitBuffer copy = new StripeUnitBuffer(writeNumbers.length);
    copy.bytes.put(0, bytes, 0, bytes.capacity());
    System.arraycopy(writeNumbers, 0, copy.writeNumbers, 0, writeNumbers.length);
    System.arraycopy(checksums, 0, copy.checksums, 0, writeNumbers.length);
    return copy;
  }

  ByteBuffer slice(int slot, int count) {
    return bytes.slice(slot * BYTES, count * BYTES);
  }

  /** The checksum covers the unit's place too, so a misdirected write is never taken for data. */
  private int checksum(int slot, long file, int position, long stripe, long number) {
    if (number == HOLE) return 0;
    CRC32C crc = new CRC32C();
    ByteBuffer place = ByteBuffer.allocate(28);
    crc.update(place.putLong(file).putInt(position).putLong(stripe).putLong(number).flip());
    crc.update(slice(slot, 1));
    return (int) crc.getValue();
  }

  void seal(int slot, long file, int position, long stripe, long number) {
    writeNumbers[slot] = number;
    checksums[slot] = checksum(slot, file, position, stripe, number);
  }

  void verify(int slot, long file, int position, long stripe) {
    actualChecksums[slot] = checksum(slot, file, position, stripe, writeNumbers[slot]);
    intact[slot] = writeNumbers[slot] >= HOLE && checksums[slot] == actualChecksums[slot];
  }

  /** Fills the buffer from its position to its limit. */
  static void zero(ByteBuffer buffer) {
    while (buffer.hasRemaining()) buffer.put(ZEROES, 0, Math.min(BYTES, buffer.remaining()));
  }

  /** The length of the buffer without its trailing zero blocks of 4 KiB. */
  static int usedBytes(ByteBuffer buffer) {
    int block = BufferPool.ALIGNMENT_BYTES;
    ByteBuffer zeroes = ByteBuffer.wrap(ZEROES, 0, block);
    int end = buffer.limit();
    while (end > 0 && buffer.slice(end - block, block).equals(zeroes)) end -= block;
    return end;
  }
}
