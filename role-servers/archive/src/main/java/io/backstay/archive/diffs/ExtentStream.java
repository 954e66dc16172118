package io.backstay.archive.diffs;

import java.io.IOException;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;

/** Extents in ascending order, without overlaps. */
interface ExtentStream {
  Optional<ChainExtent> next() throws IOException;

  static ExtentStream of(List<ChainExtent> sorted) {
    Iterator<ChainExtent> extents = sorted.iterator();
    return () -> extents.hasNext() ? Optional.of(extents.next()) : Optional.empty();
  }

  /** These extents, with ranks shifted as if {@code diffs} diffs were prepended. */
  default ExtentStream withShiftedDiffRanks(int diffs) {
    return () -> next().map(extent -> extent.shiftRank(diffs));
  }
}
