package io.backstay.archive.diffs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.Compression;
import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Rule X8: many diffs as one sorted list, with the newest data for each sector. */
class ExtentIndexTest {
  private static final long IDENTITY = 7;
  private static final int SECTORS = 20_000;
  private final MemoryDisk disk = new MemoryDisk();
  private final Directory directory = disk.directory("/diffs");

  private static ChainExtent data(long at, int sectors, int rank, int payloadSectors, int skip) {
    ChainExtent.PayloadRef payload =
        new ChainExtent.PayloadRef(
            at * 7 + rank, payloadSectors, (int) at, Compression.Type.ZSTD, payloadSectors);
    return new ChainExtent(at, sectors, rank, new ChainExtent.PayloadSlice(payload, skip));
  }

  private static ExtentStream stream(List<ChainExtent> extents) {
    return ExtentStream.of(extents);
  }

  private static List<ChainExtent> all(ExtentStream stream) throws IOException {
    List<ChainExtent> all = new ArrayList<>();
    for (Optional<ChainExtent> next; (next = stream.next()).isPresent(); ) all.add(next.get());
    return all;
  }

  private ExtentIndex index(ExtentStream stream) throws IOException {
    directory.delete("index.tmp");
    ExtentIndex.write(directory, "index.tmp", IDENTITY, stream);
    return ExtentIndex.open(directory, "index.tmp", IDENTITY, new ChainReadCache());
  }

  /** The owner and content of each sector: the simplest possible merge. */
  private static final class Model {
    final ChainExtent[] owner = new ChainExtent[SECTORS];

    void put(ChainExtent extent) {
      for (long at = extent.offsetSectors(); at < extent.end(); at++)
        owner[(int) at] = extent.clip(at, at + 1);
    }
  }

  private static List<ChainExtent> randomDiff(Random random, int rank) {
    List<ChainExtent> extents = new ArrayList<>();
    for (long at = random.nextInt(200); at < SECTORS - 64; ) {
      int sectors = 1 + random.nextInt(64);
      extents.add(
          random.nextInt(4) == 0
              ? new ChainExtent(at, sectors, rank, new ChainExtent.Zeroes())
              : data(at, sectors, rank, sectors, 0));
      at += sectors + (random.nextBoolean() ? 0 : random.nextInt(300));
    }
    return extents;
  }

  @Test
  void theNewestDiffWinsWhereDiffsOverlap() throws IOException {
    for (long seed = 0; seed < 40; seed++) {
      Random random = new Random(seed);
      Model model = new Model();
      List<ExtentStream> streams = new ArrayList<>();
      for (int rank = 0; rank < 1 + random.nextInt(12); rank++) {
        List<ChainExtent> diff = randomDiff(random, rank);
        diff.forEach(model::put);
        streams.add(stream(diff));
      }
      List<ChainExtent> merged = all(new MergingExtentStream(streams));
      Model found = new Model();
      long end = 0;
      for (ChainExtent extent : merged) {
        assertThat(extent.offsetSectors()).as("seed %d", seed).isGreaterThanOrEqualTo(end);
        end = extent.end();
        found.put(extent);
      }
      for (int at = 0; at < SECTORS; at++) {
        ChainExtent expected = model.owner[at];
        ChainExtent actual = found.owner[at];
        assertThat(actual == null).as("seed %d sector %d", seed, at).isEqualTo(expected == null);
        if (expected != null)
          assertThat(actual.content()).as("seed %d, %d", seed, at).isEqualTo(expected.content());
      }
    }
  }

  @Test
  void adjacentPartsOfOnePayloadFormOneExtent() throws IOException {
    ChainExtent whole = data(100, 50, 1, 50, 0);
    List<ChainExtent> older = List.of(data(90, 20, 0, 20, 0), data(120, 5, 0, 5, 0));
    assertThat(all(new MergingExtentStream(List.of(stream(older), stream(List.of(whole))))))
        .containsExactly(older.getFirst().clip(90, 100), whole);
  }

  @Test
  void anUnsortedDiffIsRefused() {
    List<ChainExtent> crooked = List.of(data(100, 50, 0, 50, 0), data(120, 5, 0, 5, 0));
    assertThatThrownBy(() -> all(new MergingExtentStream(List.of(stream(crooked)))))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("not sorted");
  }

  @Test
  void anIndexReturnsOverlappingExtentsClippedToTheRange() throws IOException {
    Random random = new Random(5);
    List<ChainExtent> diff = randomDiff(random, 3);
    try (ExtentIndex index = index(stream(diff))) {
      for (int i = 0; i < 500; i++) {
        long from = random.nextInt(SECTORS);
        long to = from + 1 + random.nextInt(400);
        List<ChainExtent> expected =
            diff.stream()
                .filter(extent -> extent.end() > from && extent.offsetSectors() < to)
                .map(extent -> extent.clip(from, to))
                .toList();
        assertThat(index.extentsWithin(from, to)).isEqualTo(expected);
        Optional<Long> next =
            diff.stream()
                .filter(extent -> extent.end() > from)
                .map(extent -> Math.max(from, extent.offsetSectors()))
                .findFirst();
        assertThat(index.nextCovered(from)).isEqualTo(next);
      }
    }
  }

  @Test
  void anIndexWithMorePagesThanFencesFindsEverything() throws IOException {
    int count = 400_000;
    List<ChainExtent> many = new ArrayList<>();
    for (int i = 0; i < count; i++) many.add(data(2L * i, 1, i % 5, 1, 0));
    try (ExtentIndex index = index(stream(many))) {
      Random random = new Random(1);
      for (int i = 0; i < 2000; i++) {
        long at = 2L * random.nextInt(count);
        assertThat(index.extentsWithin(at, at + 2)).containsExactly(many.get((int) at / 2));
        assertThat(index.nextCovered(at + 1))
            .isEqualTo(at + 2 < 2L * count ? Optional.of(at + 2) : Optional.empty());
      }
    }
  }

  @Test
  void aCorruptPageIsDetected() throws IOException {
    try (ExtentIndex index = index(stream(List.of(data(1, 1, 0, 1, 0))))) {
      disk.flipBit("/diffs/index.tmp", 24, 3);
      assertThatThrownBy(() -> index.extentsWithin(0, 10))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("is damaged");
    }
  }

  @Test
  void aTruncatedIndexAndAnIndexOfOtherDiffsAreRefused() throws IOException {
    List<ChainExtent> twoPages = new ArrayList<>();
    for (int i = 0; i < 2 * ExtentIndex.EXTENTS_IN_PAGE; i++)
      twoPages.add(data(2L * i, 1, 0, 1, 0));
    index(stream(twoPages)).close();
    assertThatThrownBy(() -> ExtentIndex.open(directory, "index.tmp", 8, new ChainReadCache()))
        .isInstanceOf(ExtentIndex.UnreadableException.class);
    try (AppendFile file = directory.openForAppend("index.tmp")) {
      file.truncate(2L * ExtentIndex.PAGE_BYTES);
    }
    assertThatThrownBy(
            () -> ExtentIndex.open(directory, "index.tmp", IDENTITY, new ChainReadCache()))
        .hasMessageContaining("truncated");
  }
}
