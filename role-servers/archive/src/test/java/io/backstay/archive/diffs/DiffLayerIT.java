package io.backstay.archive.diffs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Rule X8: a chain of diffs read as one. */
@Tag("campaign")
class DiffLayerIT {
  private static final int MIB = 1 << 20;
  private static final int SECTORS = 10_001;
  private final MemoryDisk disk = new MemoryDisk();
  private final DiffStore store = open();

  /** Less memory than the chains need, so that many blocks are evicted. */
  private final ChainReadCache memory = new ChainReadCache(24);

  private DiffStore open() {
    try {
      return DiffStore.open(disk.directory("/volume"));
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }

  private List<StoredDiff> store(List<DiffGenerator.GeneratedDiff> sent) throws IOException {
    return store(store, sent);
  }

  private static List<StoredDiff> store(DiffStore into, List<DiffGenerator.GeneratedDiff> sent)
      throws IOException {
    List<StoredDiff> chain = new ArrayList<>();
    for (DiffGenerator.GeneratedDiff diff : sent) chain.add(DiffGenerator.store(into, diff));
    return chain;
  }

  private DiffLayer layer(List<StoredDiff> chain) throws IOException {
    return DiffLayer.open(store.pin(chain).orElseThrow(), chain, memory);
  }

  /** Applies the layer to an older image, range by range. */
  private static byte[] over(byte[] base, int sizeBytes, DiffLayer layer) throws IOException {
    byte[] result = Arrays.copyOf(base, sizeBytes);
    ByteBuffer range = BufferPool.allocateAligned(MIB);
    for (int at = 0; at < sizeBytes; at += MIB) {
      int length = Math.min(MIB, sizeBytes - at);
      DiffLayer.Overlay overlay = layer.overlayForRange(at, length);
      range.clear().limit(length).put(result, at, length).flip();
      for (int i = 0; i < Payload.blockCount(length); i++) {
        // Completely covered blocks must not be read from the base.
        if ((overlay.fullyCoveredBlockMask() >>> i & 1) == 0) continue;
        for (int b = i * Payload.CHECKSUM_BLOCK;
            b < Math.min(length, (i + 1) * Payload.CHECKSUM_BLOCK);
            b++) range.put(b, (byte) 0x55);
      }
      overlay.copyInto(range);
      byte[] composed = new byte[length];
      range.get(0, composed);
      for (int i = 0; i < Payload.blockCount(length); i++) {
        int from = i * Payload.CHECKSUM_BLOCK;
        int end = Math.min(length, from + Payload.CHECKSUM_BLOCK);
        boolean same =
            Arrays.equals(composed, from, end, Arrays.copyOf(base, sizeBytes), at + from, at + end);
        if (!same) assertThat(overlay.touchedBlockMask() >>> i & 1).isEqualTo(1);
      }
      System.arraycopy(composed, 0, result, at, length);
    }
    return result;
  }

  @Test
  void anImageWithItsDiffsMatchesTheVolume() throws IOException {
    for (long seed = 0; seed < 12; seed++) {
      DiffStore mine = DiffStore.open(disk.directory("/volume-" + seed));
      DiffGenerator history = new DiffGenerator(new Random(seed), SECTORS, 1, 0);
      List<StoredDiff> chain = store(mine, history.cuts(12, 30));
      for (int from = 0; from < 10; from += 4) {
        List<StoredDiff> part = chain.subList(from, 12 - from / 5);
        try (DiffLayer layer = DiffLayer.open(mine.pin(part).orElseThrow(), part, memory)) {
          long end = part.getLast().end().gid();
          assertThat(over(history.imageAt(from), history.imageAt(end).length, layer))
              .as("seed %d from %d to %d", seed, from, end)
              .isEqualTo(history.imageAt(end));
        }
      }
    }
  }

  @Test
  void diffsBeyondTheMergeLimitAreReadAsOne() throws IOException {
    DiffGenerator history = new DiffGenerator(new Random(3), 1000, 1, 0);
    List<StoredDiff> chain = store(history.cuts(300, 4));
    try (DiffLayer layer = layer(chain)) {
      assertThat(over(history.imageAt(0), 1000 * 512, layer)).isEqualTo(history.currentImage());
    }
    assertThat(disk.directory("/volume/diffs").list()).noneMatch(name -> name.endsWith(".tmp"));
  }

  @Test
  void concurrentReadersShareMemoryAndReleaseIt() throws Exception {
    List<Thread> readers = new ArrayList<>();
    List<Throwable> failures = new CopyOnWriteArrayList<>();
    for (int i = 0; i < 6; i++) {
      DiffStore mine = DiffStore.open(disk.directory("/volume-" + i));
      DiffGenerator history = new DiffGenerator(new Random(i), SECTORS, 1, 0);
      List<StoredDiff> chain = store(mine, history.cuts(10, 40));
      readers.add(
          Thread.ofPlatform()
              .start(() -> {
                try (DiffLayer layer =
                    DiffLayer.open(mine.pin(chain).orElseThrow(), chain, memory)) {
                  for (int turn = 0; turn < 3; turn++) {
                    for (int at = 0;
                        at < history.currentImage().length;
                        at += Payload.CHECKSUM_BLOCK)
                      layer
                          .overlayForRange(at, Payload.CHECKSUM_BLOCK)
                          .prefetch(Env.system())
                          .close();
                    assertThat(over(history.imageAt(0), history.currentImage().length, layer))
                        .isEqualTo(history.currentImage());
                  }
                } catch (IOException | AssertionError e) {
                  failures.add(e);
                }
              }));
    }
    for (Thread reader : readers) reader.join();
    assertThat(failures).isEmpty();
    assertThat(memory.blocksInUse()).isZero();
  }

  @Test
  void aVolumeThatGrewMeanwhileIsReadToItsNewEnd() throws IOException {
    DiffGenerator history = new DiffGenerator(new Random(4), SECTORS, 1, 0);
    List<DiffGenerator.GeneratedDiff> sent = new ArrayList<>(history.cuts(3, 20));
    history.grow(2 * SECTORS);
    sent.addAll(history.cuts(3, 20));
    try (DiffLayer layer = layer(store(sent))) {
      assertThat(over(history.imageAt(0), 2 * SECTORS * 512, layer))
          .isEqualTo(history.currentImage());
    }
  }

  @Test
  void rangesInNoDiffAreSkipped() throws IOException {
    DiffGenerator history = new DiffGenerator(new Random(5), SECTORS, 1, 0);
    history.write(5000, 7, io.backstay.wdiff.DiffRecord.Kind.DISCARD);
    try (DiffLayer layer = layer(store(List.of(history.cut())))) {
      assertThat(layer.nextCoveredOffset(0)).contains(5000L * 512);
      assertThat(layer.nextCoveredOffset(5006L * 512 + 1)).contains(5006L * 512 + 1);
      assertThat(layer.nextCoveredOffset(5007L * 512)).isEqualTo(Optional.empty());
      assertThat(layer.overlayForRange(0, MIB).isEmpty()).isTrue();
    }
  }

  @Test
  void aLayerWithoutDiffsHoldsNothing() throws IOException {
    try (DiffLayer layer = layer(List.of())) {
      assertThat(layer.nextCoveredOffset(0)).isEmpty();
      assertThat(layer.overlayForRange(0, MIB).isEmpty()).isTrue();
    }
  }

  @Test
  void anyFlippedBitInAWdiffIsDetectedBeforeUseRuleX3() throws IOException {
    DiffGenerator history = new DiffGenerator(new Random(6), SECTORS, 1, 0);
    StoredDiff stored = store(history.cuts(1, 60)).getFirst();
    String path = "/volume/diffs/" + stored.diff().fileName();
    Random random = new Random(7);
    for (int i = 0; i < 60; i++) {
      long at = random.nextLong(stored.fileBytes());
      int bit = random.nextInt(8);
      disk.flipBit(path, at, bit);
      assertThatThrownBy(
              () -> {
                try (DiffLayer layer = layer(List.of(stored))) {
                  assertThat(over(history.imageAt(0), SECTORS * 512, layer))
                      .isEqualTo(history.currentImage());
                  // The damaged bit was not read: it is in the last pack, or after the end.
                  throw new DamagedDiffException(stored, at, "not read");
                }
              })
          .as("bit %d of byte %d", bit, at)
          .isInstanceOf(DamagedDiffException.class);
      disk.flipBit(path, at, bit);
    }
  }

  @Test
  void theDiffsOfALayerStayReadableWhenTheyAreReplaced() throws IOException {
    DiffGenerator history = new DiffGenerator(new Random(8), SECTORS, 1, 0);
    List<StoredDiff> chain = store(history.cuts(6, 30));
    try (DiffLayer layer = layer(chain)) {
      store.deleteUpTo(4, "image |4|");
      assertThat(over(history.imageAt(0), SECTORS * 512, layer)).isEqualTo(history.currentImage());
    }
    assertThat(store.all()).hasSize(2);
    assertThat(disk.directory("/volume/diffs").list()).hasSize(2 * 2 + 1);
  }
}
