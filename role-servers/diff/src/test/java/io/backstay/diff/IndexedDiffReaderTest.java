package io.backstay.diff;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.luben.zstd.Zstd;
import io.backstay.model.Compression;
import io.backstay.wdiff.DiffHeader;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.IndexFooter;
import io.backstay.wdiff.IndexRecord;
import io.backstay.wdiff.MalformedDiffException;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.WalbChecksum;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

class IndexedDiffReaderTest {
  private static final int PAYLOAD_BYTES = 32 << 20;

  /** Records that alternate between parts of two large payloads. */
  private static byte[] alternating(int records) {
    ByteBuffer file = ByteBuffer.allocate(1 << 20).order(ByteOrder.LITTLE_ENDIAN);
    new DiffHeader(DiffHeader.Format.INDEXED, new SessionUuid(1, 2)).write(file);
    IndexRecord.PayloadSlice[] shown = new IndexRecord.PayloadSlice[2];
    for (int i = 0; i < shown.length; i++) {
      byte[] raw = new byte[PAYLOAD_BYTES];
      Arrays.fill(raw, (byte) (i + 1));
      byte[] packed = Zstd.compress(raw, 3);
      ByteBuffer checked = ByteBuffer.wrap(packed).order(ByteOrder.LITTLE_ENDIAN);
      shown[i] =
          new IndexRecord.PayloadSlice(
              Compression.Type.ZSTD,
              file.position(),
              packed.length,
              0,
              PAYLOAD_BYTES / 512,
              WalbChecksum.of(checked, 0));
      file.put(packed);
    }
    while (file.position() % 8 != 0) file.put((byte) 0);
    long index = file.position();
    for (int i = 0; i < records; i++)
      new IndexRecord(i * 8L, 8, DiffRecord.Kind.NORMAL, shown[i % 2]).write(file);
    new IndexFooter(index, records, records).write(file);
    return Arrays.copyOf(file.array(), file.position());
  }

  private static void readAll(byte[] file) throws IOException {
    try (IndexedDiffReader reader = new IndexedDiffReader("d", new MemoryFileChannel(file));
        CodecSet codecs = new CodecSet()) {
      for (int i = 0; reader.next().isPresent(); i++)
        assertThat(reader.decompressedData(codecs).get(0)).isEqualTo((byte) (1 + i % 2));
    }
  }

  /** Regression test: each additional record took more time, adding up to hours (rule U10). */
  @Test
  void aShortFileCannotTakeHoursToUnpack() throws IOException {
    readAll(alternating(2));
    assertThatThrownBy(() -> readAll(alternating(100)))
        .isInstanceOf(MalformedDiffException.class)
        .hasMessageContaining("the same payloads too many times");
  }
}
