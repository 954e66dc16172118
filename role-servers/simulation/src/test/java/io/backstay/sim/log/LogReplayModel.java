package io.backstay.sim.log;

import io.backstay.model.Cut;
import io.backstay.sim.InvariantViolation;
import io.backstay.wlog.LogRecord;
import io.backstay.wlog.PackHeader;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The log of a session from its first cut on, as far as it has been read: the possible moments of
 * the volume, and the result of applying it to the image at the first cut.
 *
 * <p>The log has exactly the requests in their order, except those that were lost when a process
 * ended. So after one or two records, few possible moments are left, usually one.
 */
final class LogReplayModel {
  /**
   * With more possible moments than this, too little log has been read, and they are not compared
   * with the image.
   */
  private static final int STATES_MAX = 16;

  /** The log between two moments. */
  private record State(long origin, long moment) {}

  private final VolumeHistory history;
  private Set<State> states = new LinkedHashSet<>();
  private final BitSet changed = new BitSet();
  private final long[] contents;

  /** Starts at a moment in this range, inclusive. */
  LogReplayModel(VolumeHistory history, long first, long last) {
    this.history = history;
    this.contents = new long[history.sectorsMax()];
    for (long m = first; m <= last; m++) states.add(new State(m, m));
  }

  private LogReplayModel(LogReplayModel other) {
    this.history = other.history;
    this.contents = other.contents.clone();
    this.changed.or(other.changed);
    this.states = new LinkedHashSet<>(other.states);
  }

  LogReplayModel copy() {
    return new LogReplayModel(this);
  }

  /** The next pack. */
  void applyPack(PackHeader pack, ByteBuffer data) {
    for (LogRecord record : pack.records()) {
      switch (record.kind()) {
        case NORMAL -> {
          int block = (int) (pack.lsidOf(record) - pack.lsid() - 1);
          take(pack, record, Optional.of(data.slice(block * 4096, record.dataBytes())));
        }
        case DISCARD -> take(pack, record, Optional.empty());
        case PADDING -> {}
      }
    }
  }

  private void take(PackHeader pack, LogRecord record, Optional<ByteBuffer> bytes) {
    int from = (int) record.offsetSectors();
    int to = from + (int) record.sizeSectors();
    Set<State> next = new LinkedHashSet<>();
    for (State state : states) {
      for (long moment : history.continuations(state.moment))
        history
            .momentAfter(moment, from, to, bytes)
            .ifPresent(after -> next.add(new State(state.origin, after)));
    }
    if (next.isEmpty())
      throw new InvariantViolation(
          "2",
          "the log has %s in the pack at %d, which was not requested after %s"
              .formatted(record, pack.lsid(), describe()));
    states = next;
    changed.set(from, to);
    for (int s = from; s < to; s++) {
      int sector = s - from;
      contents[s] =
          bytes.map(b -> VolumeHistory.writeNumberIn(b, sector, from + sector)).orElse(0L);
    }
  }

  /**
   * Called at a cut: the log so far must reproduce the volume at one of these moments, and at this
   * time (rules M1, M4).
   */
  void checkAtCut(Cut cut, long floor, long ceiling, OptionalLong nanos) {
    Set<State> fitting = new LinkedHashSet<>();
    for (State state : states) {
      if (isWithin(state, floor, ceiling, nanos)) fitting.add(state);
    }
    if (fitting.isEmpty())
      throw new InvariantViolation(
          "3",
          "%s is not the volume as it was between moments %d and %d: the log has it up to %s; %s"
              .formatted(cut, floor, ceiling, describe(), describeMismatch(floor, ceiling, nanos)));
    states = fitting;
  }

  private boolean isWithin(State state, long floor, long ceiling, OptionalLong nanos) {
    return history.continuations(state.moment).stream()
        .anyMatch(m ->
            m >= floor
                && m <= ceiling
                && (nanos.isEmpty() || history.matchesTime(m, nanos.getAsLong()))
                && isImage(state.origin, m));
  }

  private boolean isImage(long origin, long moment) {
    return states.size() > STATES_MAX || difference(origin, moment) < 0;
  }

  /** The first sector in which the result of the log differs from the image, or -1. */
  private int difference(long origin, long moment) {
    long[] first = history.imageAt(origin);
    long[] last = history.imageAt(moment);
    for (int s = 0; s < last.length; s++) {
      if ((changed.get(s) ? contents[s] : first[s]) != last[s]) return s;
    }
    return -1;
  }

  private String describeMismatch(long floor, long ceiling, OptionalLong nanos) {
    StringBuilder reason = new StringBuilder();
    for (State state : states) {
      for (long m : history.continuations(state.moment)) {
        if (m < floor || m > ceiling || reason.length() > 500) continue;
        boolean fits = nanos.isEmpty() || history.matchesTime(m, nanos.getAsLong());
        reason.append(
            "at %d the first other sector is %d, the time fits: %s; "
                .formatted(m, difference(state.origin, m), fits));
      }
    }
    return reason.isEmpty() ? "which is none of them" : reason.toString();
  }

  private String describe() {
    return states.stream()
        .limit(8)
        .map(state -> state.origin + ".." + state.moment)
        .collect(Collectors.joining(", "));
  }
}
