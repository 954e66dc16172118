package io.backstay.chain;

/**
 * A state of a volume, named by two generation ids (gids). If the two are equal, the state is
 * <em>clean</em>: exactly that generation. Otherwise it is <em>dirty</em>, because it was read
 * while the volume changed: each block has a generation between the two. It becomes clean when all
 * diffs up to {@code end} are applied. In walb this is a MetaSnap, written {@code |5|} or {@code
 * |5,9|}.
 */
public record Snap(long begin, long end) {
  public Snap {
    if (begin < 0 || begin > end)
      throw new IllegalArgumentException(
          "a snapshot cannot span from gid %d to %d".formatted(begin, end));
  }

  public static Snap clean(long gid) {
    return new Snap(gid, gid);
  }

  public boolean isClean() {
    return begin == end;
  }

  @Override
  public String toString() {
    return isClean() ? "|%d|".formatted(begin) : "|%d,%d|".formatted(begin, end);
  }
}
