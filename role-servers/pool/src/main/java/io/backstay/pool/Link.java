package io.backstay.pool;

import io.backstay.seam.Directory;
import io.backstay.space.ReservedDirectory;
import io.backstay.space.SpaceReserve;
import java.io.IOException;

/**
 * A disk while it is mounted and in use. A disk that returns gets a new link, so files that were
 * opened through the old one are opened again.
 *
 * @param directory the pool's directory on the disk; its writes may use the disk's reserve
 */
record Link(Lane lane, Directory directory) {
  private static final String SHARDS = "shards";

  /** Call this only in the lane. */
  static Link over(Lane lane, Directory directory) throws IOException {
    Link link = new Link(lane, ReservedDirectory.over(directory, SpaceReserve.BYTES_MAX).relief());
    link.shards();
    link.directory().sync();
    return link;
  }

  Directory shards() throws IOException {
    return directory.child(SHARDS);
  }
}
