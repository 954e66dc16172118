package io.backstay.wire;

import io.backstay.model.Point;
import java.util.List;
import java.util.Optional;

/**
 * Answers {@link SampleLastArchivedWrites}.
 *
 * @param newest the archive's newest point; empty if it has none
 * @param blocks some of the last blocks written before that point; empty if the archive does not
 *     know them
 */
public record LastArchivedWrites(Optional<Point> newest, List<Block> blocks)
    implements Reply.ComparisonReply {
  /** Enough blocks to decide whether the source is older than the backups. */
  public static final int BLOCKS_MAX = 256;

  public static final int BLOCK_BYTES = 4096;

  public LastArchivedWrites {
    blocks = List.copyOf(blocks);
  }

  /**
   * @param offset a multiple of {@link #BLOCK_BYTES}
   * @param now CRC32C of the block at the newest point
   * @param before CRC32C of the block before its last write; differs from {@code now}
   */
  public record Block(long offset, int now, int before) {}
}
