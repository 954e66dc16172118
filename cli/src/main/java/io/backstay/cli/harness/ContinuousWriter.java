package io.backstay.cli.harness;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A client that writes continuously, one write at a time. It records when each write was sent and
 * acknowledged, so it knows which writes a given point must contain and which it may contain.
 *
 * @param <W> describes a write
 */
public final class ContinuousWriter<W> implements AutoCloseable {
  private final String name;
  private final Env env;
  private final WriteAction<W> next;
  private final CloseableLock lock = new CloseableLock();
  private final List<AcknowledgedWrite<W>> writes = new ArrayList<>();
  private volatile Duration writeInterval;
  private volatile boolean running;
  private volatile long longestWaitNanos;
  private volatile Optional<Exception> failure = Optional.empty();
  private Optional<Thread> thread = Optional.empty();

  /** Performs a write and returns once it is durable. */
  public interface WriteAction<W> {
    /**
     * @param number sequence number of this write, starting at 1
     */
    W write(int number) throws IOException, InterruptedException;
  }

  /** An acknowledged write. */
  public record AcknowledgedWrite<W>(W content, Instant sent, Instant acknowledged) {}

  /**
   * @param writeInterval pause between two writes
   */
  public ContinuousWriter(String name, Env env, Duration writeInterval, WriteAction<W> next) {
    this.name = name;
    this.env = env;
    this.writeInterval = writeInterval;
    this.next = next;
  }

  /** Starts writing, or resumes after {@link #pause}. */
  public void start() {
    running = true;
    thread = Optional.of(env.startVirtualThread(name, this::writeLoop));
  }

  private void writeLoop() {
    try {
      while (running) {
        write(next);
        env.sleep(writeInterval);
      }
    } catch (IOException | InterruptedException | RuntimeException e) {
      failure = Optional.of(e);
    }
  }

  /** Performs one write now. The client must be paused. */
  public void write(WriteAction<W> writing) throws IOException, InterruptedException {
    Instant sent = env.now();
    long startedAt = env.nanoTime();
    W what = writing.write(count() + 1);
    longestWaitNanos = Math.max(longestWaitNanos, env.nanoTime() - startedAt);
    try (var _ = lock.acquire()) {
      writes.add(new AcknowledgedWrite<>(what, sent, env.now()));
    }
  }

  /**
   * Returns once the last write has been acknowledged.
   *
   * @throws IOException if a write failed
   */
  public void pause() throws IOException, InterruptedException {
    running = false;
    if (thread.isPresent()) thread.get().join();
    requireNoFailure();
  }

  private void requireNoFailure() throws IOException {
    if (failure.isPresent()) throw new IOException("a write failed: " + name, failure.get());
  }

  /** Waits for the given number of additional writes. */
  public void awaitMoreWrites(int more) throws IOException, InterruptedException {
    int wanted = count() + more;
    while (count() < wanted) {
      requireNoFailure();
      env.sleep(writeInterval);
    }
  }

  /** False if the client is paused or has stopped with an error. */
  public boolean isWriting() {
    return running && failure.isEmpty();
  }

  /** Sets the pause between two writes. */
  public void setWriteInterval(Duration between) {
    writeInterval = between;
  }

  public int count() {
    try (var _ = lock.acquire()) {
      return writes.size();
    }
  }

  /** All writes so far, in order. */
  public List<AcknowledgedWrite<W>> writes() {
    try (var _ = lock.acquire()) {
      return List.copyOf(writes);
    }
  }

  /** Counts the writes that a point at this moment must contain: those acknowledged earlier. */
  public int countAcknowledgedBefore(Instant moment) {
    return (int) writes().stream().filter(write -> write.acknowledged().isBefore(moment)).count();
  }

  /** Counts the writes that a point at this moment can contain: those already sent. */
  public int countSentUntil(Instant moment) {
    return (int) writes().stream().filter(write -> !write.sent().isAfter(moment)).count();
  }

  public double longestWaitSeconds() {
    return longestWaitNanos / 1e9;
  }

  /** Also aborts a write in progress. */
  @Override
  public void close() {
    running = false;
    thread.ifPresent(Thread::interrupt);
  }
}
