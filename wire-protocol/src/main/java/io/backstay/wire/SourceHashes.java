package io.backstay.wire;

import io.backstay.model.Bytes;
import java.util.List;
import java.util.Optional;

/**
 * The reply to {@link ComputeSourceHashes}.
 *
 * @param moment id of the current moment; differs from the requested id if that id has expired
 * @param gid the point that contains this moment's data: the cut of a logged volume, or the last
 *     backup of a plain volume that has not been written since; empty if unknown
 * @param sizeBytes size of the volume
 * @param ranges in the order of the request
 * @param zeroesUpTo as of {@code moment}, the source contained only zeroes from the end of the last
 *     range to this position; 0 if unknown
 */
public record SourceHashes(
    String moment, Optional<Long> gid, long sizeBytes, List<HashedRange> ranges, long zeroesUpTo)
    implements Reply.ComparisonReply {
  public SourceHashes {
    ranges = List.copyOf(ranges);
  }

  /**
   * @param hash XXH3-128 of the range
   * @param checksums CRC32C of each 4 KiB block in the range, used to find the blocks that differ
   * @param written whether the range may have been written since the moment, in which case the hash
   *     may reflect later data
   */
  public record HashedRange(Bytes hash, Bytes checksums, boolean written) {}
}
