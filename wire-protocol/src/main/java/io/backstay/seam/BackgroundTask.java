package io.backstay.seam;

import java.io.IOException;
import java.io.InterruptedIOException;

/** A task that runs in its own thread. The caller can wait for it to finish. */
public final class BackgroundTask {
  private final String name;
  private final Thread thread;
  private Throwable failed;

  public interface Work {
    void run() throws IOException;
  }

  /**
   * Starts the work.
   *
   * @param name describes the work, for messages
   */
  public BackgroundTask(String name, Work work, Time time) {
    this.name = name;
    this.thread = time.fork(name, () -> run(work));
  }

  private void run(Work work) {
    try {
      work.run();
    } catch (IOException | RuntimeException | Error e) {
      // The caller must not mistake failed work for completed work.
      failed = e;
    }
  }

  /**
   * Waits for the work to finish.
   *
   * @throws IOException if the work threw an IOException
   * @throws IllegalStateException if the work failed because of a bug or ran out of memory
   */
  public void await() throws IOException {
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException(name);
    }
    if (failed instanceof IOException io) throw io;
    if (failed != null) throw new IllegalStateException(name, failed);
  }

  /** Waits until the work has finished, successfully or not. */
  public void end() {
    boolean interrupted = false;
    while (true) {
      try {
        thread.join();
        if (interrupted) Thread.currentThread().interrupt();
        return;
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
  }
}
