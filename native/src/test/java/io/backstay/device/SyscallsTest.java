package io.backstay.device;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;

class SyscallsTest {
  private static final int EBADF = 9;

  /**
   * Virtual threads share a few system threads, and the next call on the same system thread
   * overwrites errno.
   */
  @Test
  void aFailedCallReportsItsOwnErrnoOnVirtualThreads() throws Exception {
    List<Future<Integer>> wrong = new ArrayList<>();
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int thread = 0; thread < 64; thread++) {
        int kind = thread % 3;
        wrong.add(threads.submit(() -> wrongAnswers(kind)));
      }
    }
    for (Future<Integer> count : wrong) assertThat(count.get()).isZero();
  }

  private static int wrongAnswers(int kind) {
    int wrong = 0;
    for (int i = 0; i < 200; i++) {
      boolean right =
          switch (kind) {
            case 0 -> Syscalls.open("/nonexistent/file", Syscalls.O_RDONLY, 0) == -Syscalls.ENOENT;
            case 1 -> Syscalls.close(-1) == -EBADF;
            default ->
                Syscalls.open("/proc/self/stat/none", Syscalls.O_RDONLY, 0) == -Syscalls.ENOTDIR;
          };
      if (!right) wrong++;
      if (i % 16 == 0) Thread.yield();
    }
    return wrong;
  }

  @Test
  void nonAsciiNamesAreFound() {
    assertThat(Syscalls.open("/proc/größe-名前", Syscalls.O_RDONLY, 0)).isEqualTo(-Syscalls.ENOENT);
  }

  @Test
  void aBufferIsReadFromItsPosition() throws Exception {
    int fd = Syscalls.open("/proc/self/stat", Syscalls.O_RDONLY, 0);
    for (ByteBuffer into : List.of(ByteBuffer.allocateDirect(4), ByteBuffer.allocate(4))) {
      into.position(3);
      assertThat(Syscalls.pread(fd, into, 0)).isEqualTo(1);
      assertThat(into.get(0)).isZero();
      assertThat(into.get(3)).isBetween((byte) '1', (byte) '9');
    }
    assertThat(Syscalls.close(fd)).isZero();
  }
}
