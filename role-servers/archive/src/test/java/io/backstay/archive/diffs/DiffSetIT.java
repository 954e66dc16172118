package io.backstay.archive.diffs;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.points.TestDiffs;
import io.backstay.chain.Diff;
import io.backstay.chain.ReferenceChain;
import io.backstay.chain.Snap;
import io.backstay.fake.MemoryDisk;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The segmented list of diffs gives the same answers as a plain list (rule G1). */
class DiffSetIT {
  private final MemoryDisk disk = new MemoryDisk();
  private final DiffListSegmentStore files =
      new DiffListSegmentStore(
          new DiffFiles(disk.directory("/diffs"), new ChainReadCache()),
          disk.directory("/index"),
          new ChainReadCache());
  private final DiffSet set = new DiffSet(files::create);
  private final Map<String, StoredDiff> model = new TreeMap<>();

  private void add(StoredDiff diff) {
    if (model.putIfAbsent(diff.diff().formatGids(), diff) == null) set.add(List.of(diff));
  }

  private void remove(List<StoredDiff> diffs) {
    diffs.forEach(diff -> model.remove(diff.diff().formatGids()));
    set.replace(diffs, List.of());
  }

  /**
   * Long sequences of short diffs, with gaps, and with merged diffs and hash backups that overlap
   * them.
   */
  private void changeAtRandom(Random random) {
    long from = random.nextInt(400);
    switch (random.nextInt(8)) {
      case 0 -> add(TestDiffs.diff(from, from + 1 + random.nextInt(60), random.nextBoolean()));
      case 1 ->
          add(TestDiffs.dirtyHashBackup(from, from + 1 + random.nextInt(9), random.nextInt(40)));
      case 2 -> remove(List.copyOf(set.all().withinGidRange(from, from + random.nextInt(5))));
      default -> {
        int step = random.nextInt(6) == 0 ? 3 : 1;
        long end = from + random.nextInt(150);
        for (long gid = from; gid < end; gid += step) add(TestDiffs.diff(gid, gid + step, false));
      }
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6})
  void selectionsAndChainsMatchThoseOfAPlainList(int seed) {
    Random random = new Random(seed);
    for (int change = 0; change < 40; change++) {
      changeAtRandom(random);
      assertThat(Set.copyOf(set.all())).isEqualTo(Set.copyOf(model.values()));
      long from = random.nextInt(400);
      long to = from + random.nextInt(200);
      assertSelects(
          set.all().touchingGidRange(from, to),
          diff -> diff.begin().gid() <= to && diff.end().gid() >= from);
      assertSelects(
          set.all().withinGidRange(from, to), diff -> diff.fromGid() >= from && diff.toGid() <= to);
      Snap base = new Snap(from, from + (random.nextBoolean() ? 0 : random.nextInt(30)));
      List<Diff> expected =
          ReferenceChain.within(base, model.values().stream().map(StoredDiff::diff).toList(), to);
      DiffList chain = set.all().longestChain(base, to);
      assertThat(chain.stream().map(StoredDiff::diff).toList()).isEqualTo(expected);
      assertThat(chain.snapAfterApplying(base)).isEqualTo(ReferenceChain.end(base, expected));
    }
  }

  private void assertSelects(DiffList found, Predicate<StoredDiff> which) {
    assertThat(found).hasSameSizeAs(Set.copyOf(found));
    assertThat(Set.copyOf(found))
        .isEqualTo(model.values().stream().filter(which).collect(Collectors.toSet()));
  }

  @Test
  void aLongHistoryNeedsOneSegmentForEachThousandDiffs() {
    for (long gid = 0; gid < 5000; gid++) add(TestDiffs.diff(gid, gid + 1, false));
    assertThat(set.segments()).hasSize(6);
    assertThat(set.segments().subList(0, 5)).allMatch(segment -> segment.file().isPresent());
  }

  @Test
  void segmentsAreJoinedAgainAfterTheirDiffsWereMerged() {
    for (long gid = 0; gid < 3000; gid++) add(TestDiffs.diff(gid, gid + 1, false));
    for (long gid = 0; gid < 3000; gid += 50) {
      List<StoredDiff> parts = List.copyOf(set.all().withinGidRange(gid, gid + 50));
      add(TestDiffs.diff(gid, gid + 50, false));
      remove(parts);
    }
    assertThat(set.all()).hasSize(60);
    assertThat(set.segments()).hasSizeLessThanOrEqualTo(2);
  }

  @Test
  void anotherSessionTouchesNothing() {
    add(TestDiffs.diff(5, 6, false));
    assertThat(set.touching(1, 5, 6)).hasSize(1);
    assertThat(set.touching(2, 5, 6)).isEmpty();
  }

  @Test
  void gidsAreFreeAgainWhenTheirDiffWasRemoved() {
    StoredDiff stored = TestDiffs.diff(5, 6, false);
    add(stored);
    assertThat(set.hasGids(stored.diff())).isTrue();
    remove(List.of(stored));
    assertThat(set.hasGids(stored.diff())).isFalse();
  }
}
