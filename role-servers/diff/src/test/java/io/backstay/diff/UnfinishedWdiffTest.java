package io.backstay.diff;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.Compression;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wdiff.MalformedDiffException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One process writes the first part of a wdiff, and the next one resumes it (rule H5). */
class UnfinishedWdiffTest {
  private static final int WRITES = 600;

  private final MemoryDisk disk = new MemoryDisk();
  private final Directory directory = disk.directory("/d");

  @ParameterizedTest
  @ValueSource(ints = {1, 9, 500})
  void aResumedWriterProducesTheSameFile(int first) throws IOException {
    try (DiffDraft draft = draft("alone", 0);
        SortedDiffWriter alone = begin(draft)) {
      writeFirst(alone, first);
      write(alone, first, WRITES);
      alone.finish();
      draft.finishAndFlush();
      long bytes = interrupted(first);
      try (DiffDraft left = draft("cut", bytes);
          SortedDiffWriter next =
              SortedDiffWriter.resume(left, left.openFinishedForReading(), Compression.DEFAULT)) {
        write(next, first, WRITES);
        next.finish();
        left.finishAndFlush();
        assertThat(next.bytesWritten()).isEqualTo(alone.bytesWritten()).isEqualTo(left.sizeBytes());
        assertThat(next.packStartSectors()).isEqualTo(alone.packStartSectors());
        assertThat(next.checksums()).isEqualTo(alone.checksums());
      }
    }
    assertThat(directory.read("cut")).isEqualTo(directory.read("alone"));
  }

  @Test
  void damageIsDetected() throws IOException {
    long bytes = interrupted(500);
    try (BlockDevice device = directory.openDevice("cut")) {
      device.write(8192, BufferPool.allocateAligned(4096));
    }
    try (DiffDraft left = draft("cut", bytes)) {
      assertThatThrownBy(() ->
              SortedDiffWriter.resume(left, left.openFinishedForReading(), Compression.DEFAULT))
          .isInstanceOf(MalformedDiffException.class);
    }
  }

  /** After a power loss, data that was not durable may contain anything. */
  private long interrupted(int first) throws IOException {
    try (DiffDraft draft = draft("cut", 0);
        SortedDiffWriter writer = begin(draft)) {
      writeFirst(writer, first);
      draft.writeBuffered();
      draft.flush();
      directory.sync();
      long bytes = writer.bytesWritten();
      write(writer, first, first + 200);
      writer.flush();
      draft.writeBuffered();
      return bytes;
    }
  }

  private DiffDraft draft(String name, long bytes) throws IOException {
    return DiffDraft.openResumable(directory, name, bytes, BufferPool.allocateAligned(16384));
  }

  private static SortedDiffWriter begin(DiffDraft draft) throws IOException {
    return new SortedDiffWriter(draft, WdiffFixtures.UUID, Compression.DEFAULT);
  }

  /** The last write has its own pack. */
  private static void writeFirst(SortedDiffWriter writer, int count) throws IOException {
    write(writer, 0, count - 1);
    writer.flush();
    write(writer, count - 1, count);
    writer.flush();
  }

  /** Every ninth extent has no data. */
  private static void write(SortedDiffWriter writer, int from, int end) throws IOException {
    for (int i = from; i < end; i++) {
      byte[] data = new byte[512 * (1 + i % 8)];
      new Random(i).nextBytes(data);
      Kind kind = i % 9 == 8 ? Kind.ALLZERO : Kind.NORMAL;
      writer.add(10L * i, data.length / 512, kind, ByteBuffer.wrap(data));
    }
  }
}
