package io.backstay.archive.scrub;

import io.backstay.pool.Pool;

/**
 * Where a pass continues.
 *
 * @param number the serial of an image, the last gid of a diff, or the number of a pool's file
 * @param file identifies the diff, because several may end at one gid
 * @param offset in bytes, or in stripes for a pool
 */
record ScrubPosition(Stage stage, long number, String file, long offset) {
  static final ScrubPosition START = new ScrubPosition(Stage.IMAGES, 0, "", 0);

  enum Stage {
    IMAGES,
    DIFFS
  }

  static ScrubPosition of(Pool.ScrubCursor cursor) {
    return new ScrubPosition(Stage.IMAGES, cursor.file(), "", cursor.stripe());
  }

  Pool.ScrubCursor toPoolCursor() {
    return new Pool.ScrubCursor(number, offset);
  }
}
