package io.backstay.cli.harness;

import io.backstay.seam.Guard;
import io.backstay.seam.Time;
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
public final class SteadyClient<W> implements AutoCloseable {
  private final String name;
  private final Time time;
  private final Writing<W> next;
  private final Guard lock = new Guard();
  private final List<Write<W>> writes = new ArrayList<>();
  private volatile Duration rest;
  private volatile boolean running;
  private volatile long longestWaitNanos;
  private volatile Optional<Exception> failure = Optional.empty();
  private Optional<Thread> thread = Optional.empty();

  /** Performs a write and returns once it is durable. */
  public interface Writing<W> {
    /**
     * @param number sequence number of this write, starting at 1
     */
    W write(int number) throws IOException, InterruptedException;
  }

  /** An acknowledged write. */
  public record Write<W>(W what, Instant sent, Instant answered) {}

  /**
   * @param rest pause between two writes
   */
  public SteadyClient(String name, Time time, Duration rest, Writing<W> next) {
    this.name = name;
    this.time = time;
    this.rest = rest;
    this.next = next;
  }

  /** Starts writing, or resumes after {@link #pause}. */
  public void start() {
    running = true;
    thread = Optional.of(time.fork(name, this::writeAllTheTime));
  }

  private void writeAllTheTime() {
    try {
      while (running) {
        write(next);
        time.sleep(rest);
      }
    } catch (IOException | InterruptedException | RuntimeException e) {
      failure = Optional.of(e);
    }
  }

  /** Performs one write now. The client must be paused. */
  public void write(Writing<W> writing) throws IOException, InterruptedException {
    Instant sent = time.now();
    long begun = time.nanos();
    W what = writing.write(count() + 1);
    longestWaitNanos = Math.max(longestWaitNanos, time.nanos() - begun);
    try (var _ = lock.hold()) {
      writes.add(new Write<>(what, sent, time.now()));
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
  public void awaitMore(int more) throws IOException, InterruptedException {
    int wanted = count() + more;
    while (count() < wanted) {
      requireNoFailure();
      time.sleep(rest);
    }
  }

  /** False if the client is paused or has stopped with an error. */
  public boolean isWriting() {
    return running && failure.isEmpty();
  }

  /** Sets the pause between two writes. */
  public void rest(Duration between) {
    rest = between;
  }

  public int count() {
    try (var _ = lock.hold()) {
      return writes.size();
    }
  }

  /** All writes so far, in order. */
  public List<Write<W>> writes() {
    try (var _ = lock.hold()) {
      return List.copyOf(writes);
    }
  }

  /** Counts the writes that a point at this moment must contain: those acknowledged earlier. */
  public int answeredBefore(Instant moment) {
    return (int) writes().stream().filter(write -> write.answered().isBefore(moment)).count();
  }

  /** Counts the writes that a point at this moment can contain: those already sent. */
  public int sentUntil(Instant moment) {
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
