package io.backstay.wire;

import io.backstay.model.Names;
import java.util.List;
import java.util.Optional;

/**
 * Archive to archive: ask for intact copies of the sender's damaged 64 KiB blocks. Answered by
 * {@link BlocksForHeal}.
 *
 * @param gid the gid of the damaged image, or the end gid of the damaged diff
 * @param diff name of the sidecar of a damaged diff; empty if an image is damaged
 * @param offsets positions of the blocks in the image or the diff
 */
public record ReadBlocksForHeal(String volume, long gid, Optional<String> diff, List<Long> offsets)
    implements Command.ForComparison {
  /** Maximum number of commands in one reply. */
  public static final int BLOCKS_MAX = 8;

  public ReadBlocksForHeal {
    Names.requireValid("volume", volume);
    offsets = List.copyOf(offsets);
    if (offsets.size() > BLOCKS_MAX
        || offsets.stream().anyMatch(at -> at < 0 || at % Payload.CHECKSUM_BLOCK != 0))
      throw new IllegalArgumentException(
          "at most %d blocks of 64 KiB can be read at a time; got %s"
              .formatted(BLOCKS_MAX, offsets));
  }
}
