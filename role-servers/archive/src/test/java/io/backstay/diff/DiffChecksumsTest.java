package io.backstay.diff;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.points.TestDiffs;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.Compression;
import io.backstay.model.Point;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffPack;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A wdiff of any size has a small sidecar, because its checksums are at its end (rule G11). */
class DiffChecksumsTest {
  private static final int RECORDS = 400;
  private static final int RECORD_BYTES = 8192;

  private final MemoryDisk disk = new MemoryDisk();
  private final Directory directory = disk.directory("/diffs");
  private DiffSidecar sidecar;

  @BeforeEach
  void writeALargeDiff() throws IOException {
    try (DiffDraft draft = new DiffDraft(directory, "draft", BufferPool.allocateAligned(8192));
        SortedDiffWriter writer =
            new SortedDiffWriter(draft, TestDiffs.SESSION.uuid(), Compression.DEFAULT)) {
      writer.enableChecksumTable(40);
      for (int i = 0; i < RECORDS; i++)
        writer.add(100L * i, RECORD_BYTES / 512, Kind.NORMAL, content(i));
      writer.finish(draft);
      draft.finish();
      draft.rename("large");
      StoredDiff ends = TestDiffs.diff(1, 2, false);
      sidecar =
          new DiffSidecar(
              "vol0",
              ends.session(),
              ends.diff().from(),
              ends.diff().to(),
              ends.begin(),
              List.of(ends.end()),
              false,
              1 << 30,
              1,
              List.of("a0"),
              writer.bytesWritten(),
              writer.packStartSectors(),
              writer.checksums(),
              Optional.empty(),
              Point.ConsistencyProof.FROZEN,
              writer.checksumTable());
    }
  }

  private static ByteBuffer content(int record) {
    byte[] bytes = new byte[RECORD_BYTES];
    new Random(record).nextBytes(bytes);
    return ByteBuffer.wrap(bytes);
  }

  private int readRecords() throws IOException {
    int records = 0;
    try (SortedDiffReader reader =
        new SortedDiffReader(
            BufferedDiffInput.of("large", directory.openDevice("large"), sidecar))) {
      while (reader.next().isPresent()) records++;
    }
    return records;
  }

  private boolean isAcceptedInOrder() throws IOException {
    int[] checksums = Payload.checksumsOf(ByteBuffer.wrap(directory.read("large")));
    return Arrays.stream(checksums)
        .allMatch(new DiffChecksums(sidecar).new StreamVerifier()::verifyNext);
  }

  @Test
  void theSidecarHasOnlyTheChecksumsOfTheTable() throws IOException {
    assertThat(sidecar.checksums().size() + sidecar.packs().size()).isEqualTo(Integer.BYTES);
    assertThat(sidecar.packCount()).isEqualTo(Math.ceilDiv(RECORDS, DiffPack.RECORDS_MAX));
    assertThat(DiffSidecar.decode("sidecar", sidecar.encode())).isEqualTo(sidecar);
    assertThat(directory.sizeBytes("large")).isEqualTo(sidecar.fileBytes());
    assertThat(readRecords()).isEqualTo(RECORDS);
    assertThat(isAcceptedInOrder()).isTrue();
  }

  @Test
  void damageInTheDataIsDetected() throws IOException {
    assertNoticed(sidecar.checksummedStartOffset() / 2);
  }

  @Test
  void damageInTheTableIsDetected() throws IOException {
    assertNoticed(sidecar.checksummedStartOffset() + 9);
  }

  private void assertNoticed(long position) throws IOException {
    disk.flipBit("/diffs/large", position, 1);
    assertThatThrownBy(this::readRecords).isInstanceOf(CorruptDiffException.class);
    assertThat(isAcceptedInOrder()).isFalse();
  }
}
