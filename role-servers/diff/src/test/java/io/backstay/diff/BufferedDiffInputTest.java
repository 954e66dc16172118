package io.backstay.diff;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.chain.Snap;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Bytes;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** A stored wdiff with its sidecar (rule X3). */
class BufferedDiffInputTest {
  private final MemoryDisk disk = new MemoryDisk();
  private final Directory directory = disk.directory("/diffs");

  @Test
  void writtenDataIsReadBackAccordingToItsSidecar() throws IOException {
    DiffSidecar sidecar = write();
    try (MergingDiffReader diffs = stored(sidecar)) {
      int extents = 0;
      while (diffs.next()) {
        assertThat(diffs.decompressedData().remaining())
            .isEqualTo(512 * diffs.extentLengthSectors());
        extents++;
      }
      assertThat(extents).isEqualTo(300);
    }
  }

  @Test
  void aFlippedBitIsDetectedByItsBlockEvenInAnUnreadPayload() throws IOException {
    DiffSidecar sidecar = write();
    disk.flipBit("/diffs/d.wdiff", 280_000, 3);
    try (MergingDiffReader diffs = stored(sidecar)) {
      assertThatThrownBy(
              () -> {
                while (diffs.next()) {}
              })
          .isInstanceOf(CorruptDiffException.class)
          .hasMessageStartingWith(
              "d.wdiff: %d bytes at offset 262144 have CRC32C "
                  .formatted(sidecar.fileBytes() - 262144));
    }
  }

  @Test
  void aFileOfTheWrongLengthIsRefused() throws IOException {
    DiffSidecar sidecar = write();
    try (AppendFile file = directory.openForAppend("d.wdiff")) {
      file.append(ByteBuffer.allocate(1));
    }
    assertThatThrownBy(() -> stored(sidecar))
        .isInstanceOf(CorruptDiffException.class)
        .hasMessage(
            "d.wdiff has %d bytes, but its sidecar says %d"
                .formatted(sidecar.fileBytes() + 1, sidecar.fileBytes()));
  }

  private MergingDiffReader stored(DiffSidecar sidecar) throws IOException {
    BufferedDiffInput input =
        BufferedDiffInput.of("d.wdiff", directory.openDevice("d.wdiff"), sidecar);
    return new MergingDiffReader(List.of(new SortedDiffReader(input)));
  }

  private DiffSidecar write() throws IOException {
    try (AppendFile file = directory.openForAppend("d.wdiff");
        SortedDiffWriter writer =
            new SortedDiffWriter(DiffOutput.to(file), WdiffFixtures.UUID, Compression.DEFAULT)) {
      byte[] data = new byte[1024];
      Random random = new Random(1);
      for (int i = 0; i < 300; i++) {
        random.nextBytes(data);
        writer.add(3L * i, 2, Kind.NORMAL, ByteBuffer.wrap(data));
      }
      writer.finish();
      file.sync();
      return sidecar(writer.bytesWritten(), writer.packStartSectors(), writer.checksums());
    }
  }

  private static DiffSidecar sidecar(long fileBytes, Bytes packs, Bytes checksums) {
    Cut begin =
        RecordFixtures.cut(1, 0, 10, Instant.EPOCH, Optional.empty(), false, Optional.empty());
    Cut end =
        RecordFixtures.cut(1, 99, 11, Instant.EPOCH, Optional.empty(), false, Optional.empty());
    return new DiffSidecar(
        "vol0",
        new LogSession(1, WdiffFixtures.UUID, Optional.of(10L), 0),
        Snap.clean(10),
        Snap.clean(11),
        begin,
        List.of(end),
        false,
        1 << 20,
        1,
        List.of("a0"),
        fileBytes,
        packs,
        checksums);
  }
}
