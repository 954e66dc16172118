package io.backstay.diff;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.backstay.model.Compression;
import io.backstay.wdiff.DiffRecord.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Extents are split as in walb: into powers of two, at addresses that are multiples of them. */
class IndexedDiffWriterTest {
  @Test
  void aDiscardOf5000SectorsAtSector100IsSplitAsWalbSplitsIt() throws IOException {
    assertThat(pieces(100, 5000, Kind.DISCARD))
        .containsExactly(
            "100/4",
            "104/8",
            "112/16",
            "128/128",
            "256/256",
            "512/512",
            "1024/1024",
            "2048/2048",
            "4096/512",
            "4608/256",
            "4864/128",
            "4992/64",
            "5056/32",
            "5088/8",
            "5096/4");
  }

  @Test
  void piecesStartingAtSectorZeroHaveTheMaximumLength() throws IOException {
    assertThat(pieces(0, 5001, Kind.ALLZERO))
        .containsExactly(
            "0/2048", "2048/2048", "4096/512", "4608/256", "4864/128", "4992/8", "5000/1");
  }

  @Test
  void piecesOfAWriteReferToTheirPartOfOnePayload() throws IOException {
    ByteBuffer data = ByteBuffer.allocateDirect(3 * 512);
    for (int i = 0; i < data.capacity(); i++) data.put(i, (byte) (1 + i / 512));
    byte[] file =
        WdiffFixtures.writeIndexed(Compression.DEFAULT, out -> out.add(201, 3, Kind.NORMAL, data));
    try (IndexedDiffReader reader = new IndexedDiffReader("d", new MemoryFileChannel(file));
        CodecSet codecs = new CodecSet()) {
      DiffExtent first = reader.next().orElseThrow();
      assertThat(first.sectors()).isOne();
      assertThat(reader.decompressedData(codecs).get(0)).isEqualTo((byte) 1);
      DiffExtent second = reader.next().orElseThrow();
      assertThat(second.fromSector()).isOne();
      assertThat(reader.decompressedData(codecs).get(512)).isEqualTo((byte) 3);
      assertThat(second.record().checksum()).isEqualTo(first.record().checksum());
      assertThat(reader.next()).isEmpty();
      assertThat(reader.indexFooter().ios()).isOne();
    }
  }

  @Test
  void aRangeThatOverlapsThePreviousOneIsRefused() {
    assertThatIllegalArgumentException()
        .isThrownBy(() ->
            WdiffFixtures.writeIndexed(
                Compression.NONE,
                out -> {
                  out.add(10, 5, Kind.DISCARD, ByteBuffer.allocateDirect(0));
                  out.add(14, 1, Kind.ALLZERO, ByteBuffer.allocateDirect(0));
                }));
  }

  private static List<String> pieces(long sector, long sectors, Kind kind) throws IOException {
    byte[] file =
        WdiffFixtures.writeIndexed(
            Compression.NONE, out -> out.add(sector, sectors, kind, ByteBuffer.allocateDirect(0)));
    List<String> pieces = new ArrayList<>();
    try (IndexedDiffReader reader = new IndexedDiffReader("d", new MemoryFileChannel(file))) {
      for (Optional<DiffExtent> next = reader.next(); next.isPresent(); next = reader.next())
        pieces.add(next.get().offsetSectors() + "/" + next.get().sectors());
    }
    return pieces;
  }
}
