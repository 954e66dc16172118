package io.backstay.device;

import java.util.List;

/**
 * QEMU's locks on single bytes of a disk image ({@code block/file-posix.c}). All locks are shared,
 * so that each program can see those of the others:
 *
 * <pre>
 *   100 + n   this program uses permission n
 *   200 + n   no other program may use permission n
 *   n         0 read consistent data, 1 write, 2 write unchanged data, 3 change the size
 * </pre>
 */
final class QemuImageLocks {
  private static final long USED = 100;
  private static final long FORBIDDEN = 200;
  private static final int WRITE = 1;
  private static final int REWRITE = 2;
  private static final int RESIZE = 3;

  static final List<Long> TAKEN =
      List.of(
          USED + WRITE, USED + RESIZE, FORBIDDEN + WRITE, FORBIDDEN + REWRITE, FORBIDDEN + RESIZE);

  /** If another program has one of these locks, the image must not be written. */
  static final List<Long> EXCLUDED =
      List.of(USED + WRITE, USED + REWRITE, USED + RESIZE, FORBIDDEN + WRITE);

  private QemuImageLocks() {}
}
