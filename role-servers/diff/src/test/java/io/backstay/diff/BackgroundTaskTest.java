package io.backstay.diff;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.platform.BackgroundTask;
import io.backstay.platform.Env;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class BackgroundTaskTest {
  private static BackgroundTask newTask(BackgroundTask.Body body) {
    return new BackgroundTask("reading f", body, Env.system());
  }

  @Test
  void aWaiterReceivesTheTasksFailure() {
    assertThatThrownBy(
            newTask(() -> {
              throw new IOException("a disk");
            })
                ::await)
        .isExactlyInstanceOf(IOException.class)
        .hasMessage("a disk");
    for (Throwable bug : new Throwable[] {new IllegalArgumentException(), new OutOfMemoryError()})
      assertThatThrownBy(
              newTask(() -> {
                if (bug instanceof Error error) throw error;
                throw (RuntimeException) bug;
              })
                  ::await)
          .isInstanceOf(IllegalStateException.class)
          .hasMessage("reading f")
          .hasCause(bug);
  }

  @Test
  void anInterruptEndsTheWaitButNotTheWork() throws IOException {
    CountDownLatch go = new CountDownLatch(1);
    AtomicBoolean done = new AtomicBoolean();
    BackgroundTask task =
        newTask(() -> {
          try {
            go.await();
          } catch (InterruptedException e) {
            throw new InterruptedIOException("the work was interrupted");
          }
          done.set(true);
        });
    Thread.currentThread().interrupt();
    assertThatThrownBy(task::await)
        .isInstanceOf(InterruptedIOException.class)
        .hasMessage("reading f");
    go.countDown();
    task.awaitQuietly();
    assertThat(done).isTrue();
    assertThat(Thread.interrupted()).isTrue();
    task.await();
  }
}
