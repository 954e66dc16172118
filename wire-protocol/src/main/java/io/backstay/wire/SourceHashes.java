package io.backstay.wire;

import io.backstay.model.Bytes;
import java.util.List;
import java.util.Optional;

/**
 * Answers {@link HashSource}.
 *
 * @param moment name of the current moment, which is not the requested one if that has ended
 * @param gid of the point with the data of that moment. For a logged volume, that of the cut. For a
 *     plain volume, that of the last backup, if nobody has written to the source since; empty if
 *     this is not known
 * @param sizeBytes of the volume
 * @param ranges in the order of the request
 * @param zeroesUpTo from the end of the last of these ranges to this position, the source had only
 *     zeroes at that moment; 0 if this is not known
 */
public record SourceHashes(
    String moment, Optional<Long> gid, long sizeBytes, List<Hashed> ranges, long zeroesUpTo)
    implements Reply.Compared {
  public SourceHashes {
    ranges = List.copyOf(ranges);
  }

  /**
   * @param hash XXH3-128 of the range
   * @param checksums CRC32C of each of its blocks of 4 KiB, to find out which of them differ
   * @param written whether it was, or may have been, written since the moment, so that the hash may
   *     be that of later data
   */
  public record Hashed(Bytes hash, Bytes checksums, boolean written) {}
}
