package io.backstay.history;

import java.io.IOException;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;

/** Extents in ascending order, without overlaps. */
interface ExtentStream {
  Optional<Extent> next() throws IOException;

  static ExtentStream of(List<Extent> sorted) {
    Iterator<Extent> extents = sorted.iterator();
    return () -> extents.hasNext() ? Optional.of(extents.next()) : Optional.empty();
  }

  /** The same extents in a chain that has this many more diffs at its begin. */
  default ExtentStream after(int diffs) {
    return () -> next().map(extent -> extent.after(diffs));
  }
}
