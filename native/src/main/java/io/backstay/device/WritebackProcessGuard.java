package io.backstay.device;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Protects a process that the kernel needs in order to write back dirty pages. Both measures need
 * CAP_SYS_RESOURCE, and child processes inherit them.
 */
public final class WritebackProcessGuard {
  private static final int PR_SET_IO_FLUSHER = 57;

  /** Not -1000, so that the kernel can still kill a runaway child, such as a backup hook. */
  private static final String OOM_SCORE_ADJUSTMENT = "-900";

  private WritebackProcessGuard() {}

  /** Starts a process. */
  public interface ProcessStarter {
    Process start() throws IOException;
  }

  /**
   * Starts a process as an I/O flusher, if permitted: its allocations never wait for writeback, and
   * its writes are not throttled because of other devices' dirty pages. The flag belongs to a
   * thread, so a JVM can get it for all its threads only from its parent.
   */
  public static Process startProcessAsIoFlusher(ProcessStarter starter) throws IOException {
    return NativeCallExecutor.call(() -> {
      Syscalls.prctl(PR_SET_IO_FLUSHER, 1);
      try {
        return starter.start();
      } finally {
        Syscalls.prctl(PR_SET_IO_FLUSHER, 0);
      }
    });
  }

  /** Makes this process the OOM killer's last choice. */
  public static void avoidOomKiller() throws IOException {
    Files.writeString(Path.of("/proc/self/oom_score_adj"), OOM_SCORE_ADJUSTMENT);
  }
}
