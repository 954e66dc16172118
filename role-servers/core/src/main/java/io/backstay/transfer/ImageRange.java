package io.backstay.transfer;

import io.backstay.platform.BufferPool;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;

/** A range of an image on its way from the source to the sink. */
public sealed interface ImageRange {
  long offset();

  long lengthBytes();

  default long end() {
    return offset() + lengthBytes();
  }

  /**
   * Makes a range from its data: finds zero blocks, and computes the hash of the range and the
   * CRC32C of each block.
   *
   * @param bytes the data, from position to limit; the non-zero blocks are compacted in place
   * @param lease the buffer's lease; the range takes ownership, unless it is all zeroes or this
   *     method throws
   */
  static ImageRange of(long offset, ByteBuffer bytes, BufferPool.Lease lease) {
    int length = bytes.remaining();
    int dataBlocks = BlockMasks.nonZeroMask(bytes);
    if (dataBlocks == 0) return new Zeroes(offset, length);
    Message.ImageChunk chunk =
        new Message.ImageChunk(offset, length, dataBlocks, RangeHash.of(bytes));
    BlockMasks.compact(bytes, dataBlocks);
    bytes.limit(bytes.position() + chunk.payloadBytes());
    return new Chunk(chunk, Payload.of(bytes, lease::close));
  }

  /** A range of zeroes. */
  record Zeroes(long offset, long lengthBytes) implements ImageRange {}

  /** A range that the receiver already has. */
  record Unchanged(long offset, long lengthBytes) implements ImageRange {}

  /**
   * A range with data, of at most 1 MiB.
   *
   * @param payload the blocks whose bits are set in the chunk, packed without gaps; belongs to the
   *     owner of the range
   */
  record Chunk(Message.ImageChunk chunk, Payload payload) implements ImageRange {
    public Chunk {
      if (payload.sizeBytes() != chunk.payloadBytes()) {
        throw new IllegalArgumentException(
            "the chunk at %d declares %d payload bytes but has %d"
                .formatted(chunk.offset(), chunk.payloadBytes(), payload.sizeBytes()));
      }
    }

    /**
     * Returns this chunk without the blocks that the receiver already has. At least one block
     * remains. The result owns the payload.
     *
     * @param same bit i is set if the receiver has block i of the range
     */
    Chunk withoutBlocks(int same) {
      int sent = chunk.dataBlocks() & ~same;
      if (sent == 0) sent = Integer.lowestOneBit(chunk.dataBlocks());
      if (sent == chunk.dataBlocks()) return this;
      int places = 0;
      int[] checksums = new int[Integer.bitCount(sent)];
      for (int i = 0, from = 0, to = 0; i < Integer.SIZE; i++) {
        if ((chunk.dataBlocks() >>> i & 1) == 0) continue;
        if ((sent >>> i & 1) == 1) {
          checksums[to++] = payload.checksums()[from];
          places |= 1 << from;
        }
        from++;
      }
      Message.ImageChunk less =
          new Message.ImageChunk(
              chunk.offset(),
              chunk.lengthBytes(),
              sent,
              chunk.sourceHash(),
              chunk.dataBlocks() & ~sent);
      ByteBuffer bytes = payload.bytes();
      BlockMasks.compact(bytes, places);
      bytes.limit(bytes.position() + less.payloadBytes());
      return new Chunk(less, Payload.wrap(bytes, checksums, payload::close));
    }

    @Override
    public long offset() {
      return chunk.offset();
    }

    @Override
    public long lengthBytes() {
      return chunk.lengthBytes();
    }
  }
}
