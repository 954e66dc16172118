package io.backstay.transfer;

import io.backstay.wire.Payload;
import java.nio.ByteBuffer;

/** Operations on the 64 KiB blocks of a range, which are selected by the bits of a mask. */
public final class BlockMasks {
  private static final ByteBuffer ZERO_BLOCK = ByteBuffer.allocateDirect(Payload.CHECKSUM_BLOCK);

  private BlockMasks() {}

  /** Bit i is set if block i of the buffer's remaining bytes is not all zero. */
  public static int nonZeroMask(ByteBuffer bytes) {
    int blocks = 0;
    for (int i = 0; i < Payload.blockCount(bytes.remaining()); i++) {
      if (!isZero(block(bytes, i))) blocks |= 1 << i;
    }
    return blocks;
  }

  /** Moves the blocks whose bits are set to the start of the buffer, in order. */
  public static void compact(ByteBuffer bytes, int dataBlocks) {
    int to = bytes.position();
    for (int i = 0; i < Payload.blockCount(bytes.remaining()); i++) {
      if ((dataBlocks >>> i & 1) == 0) continue;
      ByteBuffer block = block(bytes, i);
      int from = bytes.position() + i * Payload.CHECKSUM_BLOCK;
      if (from != to) bytes.put(to, bytes, from, block.remaining());
      to += block.remaining();
    }
  }

  private static ByteBuffer block(ByteBuffer bytes, int i) {
    int from = i * Payload.CHECKSUM_BLOCK;
    return bytes.slice(
        bytes.position() + from, Math.min(Payload.CHECKSUM_BLOCK, bytes.remaining() - from));
  }

  private static boolean isZero(ByteBuffer block) {
    // Most data blocks have a non-zero first word. Checking it is faster than calling mismatch.
    if (block.remaining() >= Long.BYTES && block.getLong(0) != 0) return false;
    return block.mismatch(ZERO_BLOCK.slice(0, block.remaining())) == -1;
  }
}
