package io.backstay.sim;

import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The events of a simulation, as a hash and as the last lines. Two simulations with the same hash
 * had the same events in the same order.
 */
public final class Trace {
  private static final int LINES_MAX = 300;
  private static final long PRIME = 0x100000001b3L;

  private record Line(long nanos, String who, String what) {
    @Override
    public String toString() {
      return "%14.6f %-8s %s".formatted(nanos / 1e9, who, what);
    }
  }

  private final ArrayDeque<Line> last = new ArrayDeque<>();
  private final Optional<Consumer<String>> listener;
  private long hash = 0xcbf29ce484222325L;

  /**
   * @param listener receives each line immediately, for debugging a seed
   */
  public Trace(Optional<Consumer<String>> listener) {
    this.listener = listener;
  }

  void addNumber(long value) {
    hash = (Long.rotateLeft(hash, 5) ^ value) * PRIME;
  }

  public void addLine(long nanos, String who, String what) {
    addNumber(nanos);
    addNumber(who.hashCode());
    addNumber(what.hashCode());
    addUnhashedLine(nanos, who, what);
  }

  /** Adds a line that is excluded from the hash, because it may vary in insignificant ways. */
  void addUnhashedLine(long nanos, String who, String what) {
    Line line = new Line(nanos, who, what);
    last.add(line);
    if (last.size() > LINES_MAX) last.remove();
    listener.ifPresent(notified -> notified.accept(line.toString()));
  }

  public long hash() {
    return hash;
  }

  public List<String> lastLines() {
    return last.stream().map(Line::toString).toList();
  }
}
