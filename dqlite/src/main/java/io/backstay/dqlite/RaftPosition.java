package io.backstay.dqlite;

/**
 * The end of a log. Logs are compared by the term of their last entry first, then by index. A
 * previous leader's log can therefore be longer than its successor's and still be older.
 *
 * @param term treated as signed, because no cluster reaches terms high enough to matter
 */
public record RaftPosition(long term, long index) implements Comparable<RaftPosition> {
  public static final RaftPosition NONE = new RaftPosition(0, 0);

  @Override
  public int compareTo(RaftPosition other) {
    return term == other.term ? Long.compare(index, other.index) : Long.compare(term, other.term);
  }

  boolean isNewerThan(RaftPosition other) {
    return compareTo(other) > 0;
  }

  @Override
  public String toString() {
    return "term %d, index %d".formatted(term, index);
  }
}
