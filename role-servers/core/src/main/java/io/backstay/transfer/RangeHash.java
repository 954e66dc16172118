package io.backstay.transfer;

import io.backstay.model.Bytes;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import net.openhft.hashing.LongTupleHashFunction;

/**
 * The XXH3-128 of a range, as {@code xxhsum -H2} prints it, computed at the source. It detects all
 * accidental changes and needs a third of the time of SHA-256.
 *
 * <p>It is not collision-resistant: someone who knows a range's bytes and can write to it can
 * change them without changing the hash. Hash backups and comparisons with the source then miss the
 * change (decision 0006). Never share data between volumes just because their hashes are equal.
 */
public final class RangeHash {
  private static final LongTupleHashFunction XXH3 = LongTupleHashFunction.xx128();

  /** Block size used to locate a difference between two ranges. */
  public static final int PIECE_BYTES = 4096;

  private RangeHash() {}

  /** Hash of the remaining bytes. The buffer's position does not change. */
  public static Bytes of(ByteBuffer bytes) {
    long[] low64AndHigh64 = XXH3.newResultArray();
    if (bytes.isDirect()) {
      // The library needs JDK internals to read a buffer, but not to read memory by address.
      XXH3.hashMemory(MemorySegment.ofBuffer(bytes).address(), bytes.remaining(), low64AndHigh64);
      Reference.reachabilityFence(bytes);
    } else {
      XXH3.hashBytes(
          bytes.array(), bytes.arrayOffset() + bytes.position(), bytes.remaining(), low64AndHigh64);
    }
    ByteBuffer canonical = ByteBuffer.allocate(ImageChunk.HASH_BYTES);
    return Bytes.of(canonical.putLong(low64AndHigh64[1]).putLong(low64AndHigh64[0]).array());
  }

  /** Computes the hash of a whole range from its data blocks. */
  public static Bytes of(ImageChunk chunk, ByteBuffer dataBlocks) {
    return of(rebuildRangeData(chunk, dataBlocks));
  }

  /** Rebuilds the whole range from its data blocks. */
  public static ByteBuffer rebuildRangeData(ImageChunk chunk, ByteBuffer dataBlocks) {
    if (chunk.payloadBytes() == chunk.lengthBytes()) return dataBlocks;
    ByteBuffer whole = ByteBuffer.allocate(chunk.lengthBytes());
    int at = dataBlocks.position();
    for (int from = 0; from < chunk.lengthBytes(); from += Payload.CHECKSUM_BLOCK) {
      if ((chunk.dataBlocks() >>> from / Payload.CHECKSUM_BLOCK & 1) == 0) continue;
      int length = Math.min(Payload.CHECKSUM_BLOCK, chunk.lengthBytes() - from);
      whole.put(from, dataBlocks, at, length);
      at += length;
    }
    return whole;
  }

  /** CRC32C of each {@link #PIECE_BYTES} of the remaining bytes. The last block may be shorter. */
  public static Bytes pieceChecksums(ByteBuffer bytes) {
    int pieces = (bytes.remaining() + PIECE_BYTES - 1) / PIECE_BYTES;
    ByteBuffer checksums = ByteBuffer.allocate(Integer.BYTES * pieces);
    CRC32C crc = new CRC32C();
    for (int at = bytes.position(); at < bytes.limit(); at += PIECE_BYTES) {
      crc.reset();
      crc.update(bytes.slice(at, Math.min(PIECE_BYTES, bytes.limit() - at)));
      checksums.putInt((int) crc.getValue());
    }
    return Bytes.of(checksums.array());
  }
}
