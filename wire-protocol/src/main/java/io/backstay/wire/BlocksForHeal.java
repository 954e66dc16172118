package io.backstay.wire;

import io.backstay.model.Bytes;
import java.util.List;

/**
 * The reply to {@link ReadBlocksForHeal}.
 *
 * @param blocks in the order of the request; a block is empty if the archive has no intact copy of
 *     it
 * @param zeroesUpTo the point has only zeroes from the end of the last block to this position; 0 if
 *     this is not known
 */
public record BlocksForHeal(List<Bytes> blocks, long zeroesUpTo) implements Reply.ComparisonReply {
  public BlocksForHeal {
    blocks = List.copyOf(blocks);
  }
}
