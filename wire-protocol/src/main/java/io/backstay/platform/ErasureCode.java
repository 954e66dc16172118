package io.backstay.platform;

import java.nio.ByteBuffer;

/**
 * A systematic Reed-Solomon code over GF(2^8) with ISA-L's Cauchy matrix: from any k of k+m shards,
 * it computes the others. Thread-safe.
 */
public interface ErasureCode {
  /**
   * Computes shards from others. To encode, compute positions k and above from those below k.
   *
   * @param shards direct buffers, by position, data first; their positions and limits are ignored
   *     and not changed
   * @param sources k different positions, in ascending order
   * @param targets the positions to compute, at most m; none is a source; may be empty
   * @param offset start of the bytes to use in each shard, a multiple of 64 like {@code length}
   */
  void computeShards(ByteBuffer[] shards, int[] sources, int[] targets, int offset, int length);
}
