package io.backstay.wlog;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Objects;

/**
 * The checksum used by walb's formats. The data is read as little-endian 32-bit words, which are
 * added to a salt modulo 2<sup>32</sup>, and the sum is negated. An incomplete last word is padded
 * with zeroes. To compute the checksum of a block that has a checksum field, first set the field to
 * zero. To check such a block, sum it unchanged: the result must be 0.
 *
 * <p>The checksum is computed for every logged byte, at 20 GB/s or more. It does not detect words
 * in the wrong order, and a block of zeroes has the checksum {@code -salt}.
 *
 * <p>A sum can be computed in pieces. The length of each piece except the last one must be a
 * multiple of 4 bytes: {@code finishSum(addToSum(addToSum(salt, a), b))}. Buffers are read from
 * position to limit, or in the given absolute range, and never changed. Their byte order does not
 * matter.
 */
public final class WalbChecksum {
  private static final VarHandle LONGS =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private static final VarHandle ARRAY_LONGS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private WalbChecksum() {}

  /** The checksum of the buffer's remaining bytes. */
  public static int of(ByteBuffer bytes, int salt) {
    return finishSum(addToSum(salt, bytes, bytes.position(), bytes.remaining()));
  }

  /** The checksum of {@code length} bytes from the absolute index {@code from}. */
  public static int of(ByteBuffer bytes, int from, int length, int salt) {
    return finishSum(addToSum(salt, bytes, from, length));
  }

  /** Converts a sum, which must include the salt, to a checksum. */
  public static int finishSum(int sum) {
    return -sum;
  }

  /** Adds the buffer's remaining bytes to a sum. */
  public static int addToSum(int before, ByteBuffer bytes) {
    return addToSum(before, bytes, bytes.position(), bytes.remaining());
  }

  /** Adds {@code length} bytes from the absolute index {@code from} to a sum. */
  public static int addToSum(int before, ByteBuffer bytes, int from, int length) {
    Objects.checkFromIndexSize(from, length, bytes.limit());
    int whole = length & -8;
    int sum = before + (bytes.hasArray() ? onHeap(bytes, from, whole) : direct(bytes, from, whole));
    for (int i = whole, shift = 0; i < length; i++, shift += 8) {
      sum += (bytes.get(from + i) & 0xff) << shift; // Java takes the shift modulo 32.
    }
    return sum;
  }

  // The low half of a sum of longs is the sum of their low words; the high words are summed
  // separately. Each kind of memory has its own simple loop, which the compiler can vectorise.

  private static int direct(ByteBuffer bytes, int from, int length) {
    long low = 0;
    long high = 0;
    for (int at = from, end = from + length; at < end; at += 8) {
      long two = (long) LONGS.get(bytes, at);
      low += two;
      high += two >>> 32;
    }
    return (int) low + (int) high;
  }

  private static int onHeap(ByteBuffer bytes, int from, int length) {
    byte[] array = bytes.array();
    long low = 0;
    long high = 0;
    for (int at = bytes.arrayOffset() + from, end = at + length; at < end; at += 8) {
      long two = (long) ARRAY_LONGS.get(array, at);
      low += two;
      high += two >>> 32;
    }
    return (int) low + (int) high;
  }
}
