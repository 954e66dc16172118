package io.backstay.chain;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Random diffs from one history: every way of applying them leads to the same bytes. A volume here
 * has a few blocks, and each generation writes some of them. A block's value is the generation that
 * wrote it last.
 */
class DiffChainPropertyTest {
  private static final int SEEDS = 2000;
  private static final int BLOCKS = 12;

  /** The writes of generation i, from 1 on. */
  private static final class History {
    final Random random;
    final int newest;
    final boolean[][] wrote;

    History(long seed) {
      random = new Random(seed);
      newest = 4 + random.nextInt(20);
      wrote = new boolean[newest + 1][BLOCKS];
      for (boolean[] generation : wrote)
        for (int block = 0; block < BLOCKS; block++) generation[block] = random.nextInt(4) == 0;
    }

    /** The volume at a given generation. */
    int[] at(long gid) {
      int[] blocks = new int[BLOCKS];
      write(blocks, 0, gid);
      return blocks;
    }

    /** An image that was read while the volume changed from one generation to another. */
    int[] readDuring(Snap snap) {
      int[] blocks = new int[BLOCKS];
      for (int block = 0; block < BLOCKS; block++) {
        int seen = (int) snap.begin() + random.nextInt((int) (snap.end() - snap.begin()) + 1);
        blocks[block] = at(seen)[block];
      }
      return blocks;
    }

    void write(int[] blocks, long from, long to) {
      for (int gid = (int) from + 1; gid <= to; gid++)
        for (int block = 0; block < BLOCKS; block++) if (wrote[gid][block]) blocks[block] = gid;
    }

    int[] applied(int[] image, List<Diff> chain) {
      int[] blocks = image.clone();
      for (Diff diff : chain) write(blocks, diff.from().begin(), diff.to().begin());
      return blocks;
    }

    /** Diffs from gid 0 without a gap, partly overlapping, in any order. */
    List<Diff> diffs() {
      List<Diff> diffs = new ArrayList<>();
      for (int from = 0; from < newest; ) {
        int to = Math.min(newest, from + 1 + random.nextInt(3));
        diffs.add(diff(from, to));
        if (random.nextInt(4) == 0)
          diffs.add(diff(random.nextInt(from + 1), Math.min(newest, from + 1 + random.nextInt(4))));
        from = to;
      }
      Map<String, Diff> byGids = new LinkedHashMap<>();
      for (Diff diff : diffs) byGids.putIfAbsent(diff.formatGids(), diff);
      List<Diff> distinct = new ArrayList<>(byGids.values());
      Collections.shuffle(distinct, random);
      return distinct;
    }

    private Diff diff(long from, long to) {
      return new Diff(
          Snap.clean(from), Snap.clean(to), random.nextInt(4) > 0, false, Instant.EPOCH);
    }
  }

  @Test
  void anyChainLeadsToTheGenerationAtItsEnd() {
    for (int seed = 0; seed < SEEDS; seed++) {
      History history = new History(seed);
      List<Diff> diffs = history.diffs();
      int begin = history.random.nextInt(history.newest);
      Snap base = new Snap(begin, begin + history.random.nextInt(history.newest - begin));
      int[] image = history.readDuring(base);
      List<Diff> chain = ReferenceChain.from(base, diffs);
      assertThat(ReferenceChain.end(base, chain))
          .as("seed %d", seed)
          .isEqualTo(Snap.clean(history.newest));
      assertThat(history.applied(image, chain))
          .as("seed %d", seed)
          .isEqualTo(history.at(history.newest));
    }
  }

  @Test
  void aGidThatIsReachedIsExactlyThatGeneration() {
    for (int seed = 0; seed < SEEDS; seed++) {
      History history = new History(seed);
      List<Diff> diffs = history.diffs();
      Snap base = new Snap(0, history.random.nextInt(history.newest));
      int[] image = history.readDuring(base);
      Set<Long> reached = reached(base, diffs);
      assertThat(reached).as("seed %d", seed).contains((long) history.newest);
      for (long gid : reached) {
        List<Diff> chain = ReferenceChain.within(base, diffs, gid);
        assertThat(history.applied(image, chain))
            .as("seed %d, gid %d", seed, gid)
            .isEqualTo(history.at(gid));
      }
    }
  }

  private static Set<Long> reached(Snap base, List<Diff> diffs) {
    return diffs.stream()
        .map(diff -> diff.to().begin())
        .filter(gid -> ReferenceChain.reaches(base, diffs, gid))
        .collect(Collectors.toSet());
  }

  @Test
  void mergesKeepEveryRequestedGidAndTheEnd() {
    for (int seed = 0; seed < SEEDS; seed++) {
      History history = new History(seed);
      Snap base = Snap.clean(0);
      List<Diff> chain = ReferenceChain.from(base, history.diffs());
      List<Diff> merged = merged(chain);
      Set<Long> after = reached(base, merged);
      assertThat(reached(base, chain)).as("seed %d", seed).containsAll(after);
      assertThat(after)
          .as("seed %d", seed)
          .containsAll(askedFor(chain))
          .contains((long) history.newest);
      assertThat(history.applied(history.at(0), merged))
          .as("seed %d", seed)
          .isEqualTo(history.at(history.newest));
    }
  }

  /** Merges every diff that can be merged with the one before it. */
  private static List<Diff> merged(List<Diff> chain) {
    List<Diff> merged = new ArrayList<>();
    for (Diff diff : chain) {
      boolean joins = !merged.isEmpty() && DiffChain.canMerge(merged.getLast(), diff);
      merged.add(joins ? DiffChain.merge(merged.removeLast(), diff) : diff);
    }
    return merged;
  }

  /** The gids at which the next diff must not be merged. */
  private static List<Long> askedFor(List<Diff> chain) {
    return IntStream.range(1, chain.size())
        .filter(i -> !chain.get(i).mergeable())
        .mapToObj(i -> chain.get(i - 1).to().begin())
        .toList();
  }

  @Test
  void diffsDeletedAfterAnApplyAreNeverNeeded() {
    for (int seed = 0; seed < SEEDS; seed++) {
      History history = new History(seed);
      List<Diff> diffs = history.diffs();
      long gid = history.random.nextInt(history.newest + 1);
      Snap base = Snap.clean(0);
      List<Diff> toApply = ReferenceChain.within(base, diffs, gid);
      Snap reached = ReferenceChain.end(base, toApply);
      int[] image = history.applied(history.at(0), toApply);
      List<Diff> kept = new ArrayList<>(diffs);
      kept.removeIf(diff -> diff.to().begin() <= reached.begin());
      List<Diff> rest = ReferenceChain.from(reached, kept);
      assertThat(reached.begin()).as("seed %d", seed).isLessThanOrEqualTo(gid);
      assertThat(Arrays.equals(history.applied(image, rest), history.at(history.newest)))
          .as("seed %d", seed)
          .isTrue();
    }
  }

  @Test
  void theFurthestChainIsFoundAmongManyDiffsInAnyOrder() {
    for (int seed = 0; seed < SEEDS; seed++) {
      History history = new History(seed);
      List<Diff> diffs = history.diffs();
      List<Diff> otherwise = new ArrayList<>(diffs);
      Collections.shuffle(otherwise, new Random(~seed));
      assertThat(ReferenceChain.from(Snap.clean(0), otherwise))
          .as("seed %d", seed)
          .isEqualTo(ReferenceChain.from(Snap.clean(0), diffs));
    }
  }
}
