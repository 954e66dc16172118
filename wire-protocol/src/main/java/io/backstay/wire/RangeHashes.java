package io.backstay.wire;

import io.backstay.model.Bytes;
import java.util.List;

/**
 * Answers {@link ComputeRangeHashes}.
 *
 * @param written bit n is set if range n was written since the comparison began
 * @param zeroesUpTo the volume has only zeroes from the end of these ranges to this position
 */
public record RangeHashes(List<Bytes> hashes, long written, long zeroesUpTo)
    implements Reply.ComparisonReply {}
