package io.backstay.wire;

import io.backstay.model.Bytes;
import java.util.List;

/**
 * The reply to {@link ReadBlocks}.
 *
 * @param blocks in the order of the request; a block is empty if the archive has no intact copy of
 *     it
 * @param zeroesUpTo the point has only zeroes from the end of the last block to this position; 0 if
 *     this is not known
 */
public record StoredBlocks(List<Bytes> blocks, long zeroesUpTo) implements Reply.ComparisonReply {
  public StoredBlocks {
    blocks = List.copyOf(blocks);
  }
}
