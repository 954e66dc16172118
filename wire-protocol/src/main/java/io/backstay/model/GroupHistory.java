package io.backstay.model;

import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;

/**
 * One history of a group. Revisions, epochs, versions and gids are comparable only within one
 * history. A group that is restarted from a copy, as in a recovery rehearsal, gets a new history,
 * because the original may keep running. Only the catalog starts a new history.
 *
 * @param id random, 8 hexadecimal digits
 * @param forks this history's ancestors, parent first
 */
public record GroupHistory(String id, List<Fork> forks) {
  /**
   * The gap between a parent history's numbers and those of a new history. Issuing a number takes
   * one catalog change, so the parent cannot have issued this many since the copy was made. Gids
   * and epochs are therefore unique along a line of histories.
   */
  public static final long ABOVE_PARENT = 1L << 32;

  private static final Pattern ID = Pattern.compile("[0-9a-f]{8}");

  /** Maximum number of ancestors. Copies from older histories are quarantined, not overwritten. */
  private static final int FORKS_MAX = 64;

  /**
   * The point at which this history branched off from another one.
   *
   * @param revision last common revision
   */
  public record Fork(String parent, long revision) {}

  public GroupHistory {
    if (id == null || !ID.matcher(id).matches())
      throw new IllegalArgumentException("'%s' is not a history id".formatted(id));
    forks = List.copyOf(forks);
  }

  /** The history of a new group. */
  public static GroupHistory initial(RandomGenerator random) {
    return new GroupHistory(randomId(random), List.of());
  }

  /** The history of a group that is restarted from a copy at this revision. */
  public GroupHistory fork(long revision, RandomGenerator random) {
    List<Fork> all = new ArrayList<>(List.of(new Fork(id, revision)));
    all.addAll(forks);
    return new GroupHistory(randomId(random), all.subList(0, Math.min(FORKS_MAX, all.size())));
  }

  private static String randomId(RandomGenerator random) {
    return HexFormat.of().toHexDigits(random.nextInt());
  }

  /** Whether this history is the given one or descends from it. */
  public boolean descendsFrom(String history) {
    return id.equals(history) || forkRevision(history).isPresent();
  }

  /** The last revision shared with the given history, if this history descends from it. */
  Optional<Long> forkRevision(String history) {
    return forks.stream()
        .filter(fork -> fork.parent().equals(history))
        .map(Fork::revision)
        .findFirst();
  }
}
