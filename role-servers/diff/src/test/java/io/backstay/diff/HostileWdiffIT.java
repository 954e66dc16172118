package io.backstay.diff;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.Compression;
import io.backstay.wdiff.DiffHeader;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wdiff.IndexFooter;
import io.backstay.wdiff.IndexRecord;
import io.backstay.wdiff.IndexRecord.PayloadSlice;
import io.backstay.wdiff.MalformedDiffException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Damaged files are either refused or yield their original content. They never yield different data
 * or cause an endless loop.
 */
@Tag("campaign")
class HostileWdiffIT {
  private static final int SEEDS = 1500;
  private static final int IMAGE_BYTES = 65536;
  private static final ByteBuffer NO_DATA = ByteBuffer.allocateDirect(0);

  @ParameterizedTest
  @ValueSource(
      strings = {
        "s512.sorted.snappy.wdiff",
        "s512.sorted.gzip.wdiff",
        "s512.sorted.lz4.wdiff",
        "s4096.sorted.zstd.wdiff",
        "r512.sorted.snappy.wdiff"
      })
  void aSortedWdiffWithAFlippedBitIsRefused(String name) {
    byte[] sample = WdiffFixtures.sample(name);
    for (int seed = 0; seed < SEEDS; seed++) {
      byte[] damaged = flipped(sample, new Random(seed));
      assertThatThrownBy(() -> WdiffFixtures.image(IMAGE_BYTES, 0, WdiffFixtures.merge(damaged)))
          .as("seed %d", seed)
          .isInstanceOf(MalformedDiffException.class);
    }
  }

  @Test
  void aSortedWdiffTruncatedAnywhereIsRefused() throws IOException {
    byte[] wdiff = WdiffFixtures.writeSorted(Compression.DEFAULT, new ManyPacks()::writeTo);
    // Including the ends of all packs.
    for (int length = 0; length < wdiff.length; length++)
      refused(Arrays.copyOf(wdiff, length), "cut to " + length);
  }

  @Test
  void bytesAfterTheEndAreRefused() throws IOException {
    byte[] wdiff = WdiffFixtures.writeSorted(Compression.DEFAULT, new ManyPacks()::writeTo);
    refused(Arrays.copyOf(wdiff, wdiff.length + 1), "one byte more");
  }

  private static void refused(byte[] wdiff, String reason) {
    assertThatThrownBy(() -> WdiffFixtures.image(IMAGE_BYTES, 0, WdiffFixtures.merge(wdiff)))
        .as(reason)
        .isInstanceOf(MalformedDiffException.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "s512.indexed.snappy.wdiff",
        "s512.indexed.gzip.lib.wdiff",
        "s4096.indexed.zstd.lib.wdiff",
        "20231114221420-M--17-18.wdiff"
      })
  void anIndexedWdiffWithAFlippedBitIsRefusedOrReadsTheSame(String name) throws IOException {
    byte[] sample = WdiffFixtures.sample(name);
    byte[] image = WdiffFixtures.image(IMAGE_BYTES, 0, WdiffFixtures.indexedReader(sample));
    int refused = 0;
    for (int seed = 0; seed < SEEDS; seed++) {
      byte[] damaged = flipped(sample, new Random(seed));
      try {
        byte[] found = WdiffFixtures.image(IMAGE_BYTES, 0, WdiffFixtures.indexedReader(damaged));
        assertThat(Arrays.equals(found, image)).as("seed %d", seed).isTrue();
      } catch (MalformedDiffException e) {
        refused++;
      }
    }
    assertThat(refused).isGreaterThan(SEEDS / 2);
  }

  @Test
  void anIndexedWdiffTruncatedAnywhereIsRefused() {
    byte[] sample = WdiffFixtures.sample("s512.indexed.snappy.wdiff");
    for (int length = 0; length < sample.length; length++) {
      byte[] cut = Arrays.copyOf(sample, length);
      assertThatThrownBy(
              () -> WdiffFixtures.image(IMAGE_BYTES, 0, WdiffFixtures.indexedReader(cut)))
          .as("cut to %d", length)
          .isInstanceOf(MalformedDiffException.class);
    }
  }

  @Test
  void oneFormatIsNotMistakenForTheOther() {
    assertThatThrownBy(() -> WdiffFixtures.merge(WdiffFixtures.sample("empty.indexed.wdiff")))
        .hasMessage("a wdiff: expected a sorted wdiff, but found an indexed one");
    assertThatThrownBy(
            () -> WdiffFixtures.indexedReader(WdiffFixtures.sample("empty.sorted.wdiff")))
        .hasMessage("a wdiff: expected an indexed wdiff, but found a sorted one");
  }

  @Test
  void intactPacksOutOfOrderAreRefused() throws IOException {
    byte[] first =
        WdiffFixtures.writeSorted(Compression.NONE, out -> out.add(10, 5, Kind.DISCARD, NO_DATA));
    byte[] second =
        WdiffFixtures.writeSorted(Compression.NONE, out -> out.add(14, 1, Kind.DISCARD, NO_DATA));
    ByteBuffer both = ByteBuffer.allocate(first.length + 4096);
    both.put(first, 0, first.length - 4096).put(second, 32, second.length - 32);
    assertThatThrownBy(() -> WdiffFixtures.image(IMAGE_BYTES, 0, WdiffFixtures.merge(both.array())))
        .isInstanceOf(MalformedDiffException.class)
        .hasMessageEndingWith(
            "a record starts at sector 14, but the previous record extends to sector 15");
  }

  @Test
  void anUnsortedIndexIsRefused() {
    IndexRecord one = new IndexRecord(10, 4, Kind.DISCARD, PayloadSlice.NONE);
    IndexRecord two = new IndexRecord(13, 1, Kind.DISCARD, PayloadSlice.NONE);
    assertThatThrownBy(() ->
            WdiffFixtures.image(IMAGE_BYTES, 0, WdiffFixtures.indexedReader(indexed(one, two))))
        .isInstanceOf(MalformedDiffException.class)
        .hasMessageEndingWith(
            "a record starts at sector 13, but the previous record extends to sector 14");
  }

  @Test
  void aPayloadThatExtendsIntoTheIndexIsRefused() {
    PayloadSlice payloadSlice = new PayloadSlice(Compression.Type.ZSTD, 32, 40, 0, 1, 0);
    IndexRecord record = new IndexRecord(10, 1, Kind.NORMAL, payloadSlice);
    assertThatThrownBy(
            () -> WdiffFixtures.image(IMAGE_BYTES, 0, WdiffFixtures.indexedReader(indexed(record))))
        .isInstanceOf(MalformedDiffException.class)
        .hasMessageEndingWith(
            "a payload of 40 bytes at byte 32 extends into the index, which begins at 32");
  }

  /** Without any payload. */
  private static byte[] indexed(IndexRecord... records) {
    ByteBuffer file = ByteBuffer.allocate(32 + 48 * records.length + 24);
    new DiffHeader(DiffHeader.Format.INDEXED, WdiffFixtures.UUID).write(file);
    for (IndexRecord record : records) record.write(file);
    new IndexFooter(32, records.length, records.length).write(file);
    return file.array();
  }

  @Test
  void anUnrelatedFileIsNotAWdiff() {
    assertThatThrownBy(() -> WdiffFixtures.merge(WdiffFixtures.sample("s512.wlog")))
        .isInstanceOf(MalformedDiffException.class)
        .hasMessageStartingWith("a wdiff: not a wdiff");
  }

  private static byte[] flipped(byte[] sample, Random random) {
    byte[] damaged = sample.clone();
    int bit = random.nextInt(8 * damaged.length);
    damaged[bit / 8] ^= (byte) (1 << bit % 8);
    return damaged;
  }

  /** A few hundred writes, which need several packs. */
  private static final class ManyPacks {
    void writeTo(SortedDiffWriter out) throws IOException {
      byte[] data = new byte[512];
      for (int i = 0; i < 400; i++) {
        Arrays.fill(data, (byte) i);
        out.add(
            2L * i, 1, io.backstay.wdiff.DiffRecord.Kind.NORMAL, java.nio.ByteBuffer.wrap(data));
      }
    }
  }
}
