package io.backstay.wire;

import io.backstay.model.Names;
import java.util.List;
import java.util.Optional;

/**
 * Archive to storage: ask for hashes of ranges, to prove that the archive has the same bytes.
 * Answered by {@link SourceHashes}.
 *
 * @param ranges range numbers, in units of {@link Message.ImageChunk#RANGE_BYTES}
 * @param moment id of a moment from an earlier reply, to find the ranges written since then. If
 *     empty, the storage server hashes the data as of a new moment and returns that moment's id
 */
public record ComputeSourceHashes(String volume, List<Long> ranges, Optional<String> moment)
    implements Command.ForComparison {
  public static final int RANGES_MAX = 32;

  public ComputeSourceHashes {
    Names.requireValid("volume", volume);
    ranges = List.copyOf(ranges);
    if (ranges.size() > RANGES_MAX || ranges.stream().anyMatch(range -> range < 0))
      throw new IllegalArgumentException(
          "at most %d ranges can be hashed at a time; got %s".formatted(RANGES_MAX, ranges));
  }
}
