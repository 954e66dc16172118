package io.backstay.diff;

import io.backstay.model.Compression;
import io.backstay.wlog.SessionUuid;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;

/** Wdiffs in memory, and images to which they were applied. */
final class WdiffFixtures {
  static final SessionUuid UUID = new SessionUuid(0x0123456789abcdefL, 0x0f1e2d3c4b5a6978L);

  private WdiffFixtures() {}

  /** A file that walb-tools made; see the README next to it. */
  static byte[] sample(String name) {
    try (InputStream in = WdiffFixtures.class.getResourceAsStream("/walb/" + name)) {
      return in.readAllBytes();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static String sha256(byte[] bytes) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  static BufferedDiffInput input(byte[] wdiff) {
    return BufferedDiffInput.of("a wdiff", Channels.newChannel(new ByteArrayInputStream(wdiff)));
  }

  static SortedDiffReader sortedReader(byte[] wdiff) throws IOException {
    return new SortedDiffReader(input(wdiff));
  }

  static MergingDiffReader merge(byte[]... oldestFirst) throws IOException {
    List<SortedDiffReader> readers = new ArrayList<>();
    for (byte[] wdiff : oldestFirst) readers.add(sortedReader(wdiff));
    return new MergingDiffReader(readers);
  }

  /** Applies the diffs to an image of this size that is filled with one value. */
  static byte[] image(int bytes, int fill, MergingDiffReader diffs) throws IOException {
    byte[] image = new byte[bytes];
    Arrays.fill(image, (byte) fill);
    apply(diffs, image);
    return image;
  }

  static void apply(MergingDiffReader diffs, byte[] image) throws IOException {
    while (diffs.next()) {
      int from = (int) Math.min(512 * diffs.offsetSectors(), image.length);
      int length = (int) Math.min(512L * diffs.extentLengthSectors(), image.length - from);
      switch (diffs.kind()) {
        case NORMAL -> diffs.decompressedData().get(0, image, from, length);
        case ALLZERO, DISCARD -> Arrays.fill(image, from, from + length, (byte) 0);
      }
    }
  }

  static byte[] writeSorted(Compression compression, Content content) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (SortedDiffWriter writer = writer(out, compression)) {
      content.writeTo(writer);
      writer.finish();
    }
    return out.toByteArray();
  }

  static SortedDiffWriter writer(ByteArrayOutputStream out, Compression compression)
      throws IOException {
    return new SortedDiffWriter(DiffOutput.to(Channels.newChannel(out)), UUID, compression);
  }

  static byte[] writeIndexed(Compression compression, IndexedContent content) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (IndexedDiffWriter writer =
        new IndexedDiffWriter(
            DiffOutput.to(Channels.newChannel(out)),
            new MemoryFileChannel(new byte[0]),
            UUID,
            compression)) {
      content.writeTo(writer);
      writer.finish();
    }
    return out.toByteArray();
  }

  static MergingDiffReader indexedReader(byte[] wdiff) throws IOException {
    return new MergingDiffReader(
        List.of(new IndexedDiffReader("a wdiff", new MemoryFileChannel(wdiff))));
  }

  /** The content of a sorted wdiff. */
  interface Content {
    void writeTo(SortedDiffWriter out) throws IOException;
  }

  /** The content of an indexed wdiff. */
  interface IndexedContent {
    void writeTo(IndexedDiffWriter out) throws IOException;
  }
}
