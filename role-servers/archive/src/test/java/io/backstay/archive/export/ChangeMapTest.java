package io.backstay.archive.export;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ChangeMapTest {
  private static final int BLOCKS = 2 * ChangeMap.BLOCKS_PER_PAGE + 1000;
  private static final int PAGES_MAX = 2;

  private final Map<Integer, long[]> files = new HashMap<>();
  private final ChangeMapCache recent = new ChangeMapCache(PAGES_MAX);
  private final ChangeMap map =
      new ChangeMap(
          new ChangeMap.PageStore() {
            @Override
            public Optional<long[]> read(int number) {
              return Optional.ofNullable(files.get(number));
            }

            @Override
            public void write(int number, long[] blocks) {
              files.put(number, blocks);
            }
          },
          recent,
          new BitSet());
  private final BitSet model = new BitSet(BLOCKS);

  private void change(int from, int to) throws IOException {
    map.markChanged(from, to);
    model.set(from, to);
  }

  @Test
  void theMapKnowsWhichBlocksChangedAndWhereUnchangedOnesBegin() throws IOException {
    Random random = new Random(1);
    assertThat(ChangeMap.pageCount((long) BLOCKS * ChangeMap.BLOCK_BYTES - 512)).isEqualTo(3);
    for (int i = 0; i < 400; i++) {
      int from = random.nextInt(BLOCKS);
      change(from, Math.min(BLOCKS, from + 1 + random.nextInt(i % 40 == 0 ? 40_000 : 70)));
      for (int j = 0; j < 50; j++) {
        int at = random.nextInt(BLOCKS);
        int to = at + 1 + random.nextInt(BLOCKS - at);
        int changed = model.nextSetBit(at);
        ChangedBlocks found = map.changedBlocks(at, to);
        assertThat(found.isChanged(at)).isEqualTo(model.get(at));
        assertThat(found.nextChanged(at, to)).isEqualTo(changed < 0 ? to : Math.min(to, changed));
        assertThat(found.nextUnchanged(at, to)).isEqualTo(Math.min(to, model.nextClearBit(at)));
      }
    }
  }

  @Test
  void memoryUseDoesNotGrowWithTheChanges() throws IOException {
    int pages = 17_000; // enough for 2 TiB
    change(0, 100);
    map.markChanged(0, (long) pages * ChangeMap.BLOCKS_PER_PAGE);
    assertThat(recent.size()).isEqualTo(PAGES_MAX);
    assertThat(map.changedBlocksIfCached(0, 1)).isEmpty();
    assertThat(map.isChanged(5)).isTrue();
    assertThat(map.changedBlocksIfCached(0, 1)).isPresent();
  }

  @Test
  void aBlockAlreadyMarkedAsChangedIsNotWrittenAgain() throws IOException {
    change(100, 200);
    long[] before = files.get(0);
    map.markChanged(100, 200);
    assertThat(files.get(0)).isSameAs(before);
    map.markChanged(199, 201);
    assertThat(files.get(0)).isNotSameAs(before);
  }

  @Test
  void aPageIsFlushedOncePerChange() throws IOException {
    change(0, 1);
    change(2 * ChangeMap.BLOCKS_PER_PAGE, BLOCKS);
    BitSet taken = map.takeUnflushed();
    assertThat(taken).hasToString("{0, 2}");
    assertThat(map.takeUnflushed().isEmpty()).isTrue();
    change(ChangeMap.BLOCKS_PER_PAGE, ChangeMap.BLOCKS_PER_PAGE + 1);
    map.restoreUnflushed(taken);
    assertThat(map.takeUnflushed()).hasToString("{0, 1, 2}");
  }
}
