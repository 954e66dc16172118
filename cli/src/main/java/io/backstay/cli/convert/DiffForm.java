package io.backstay.cli.convert;

import io.backstay.diff.DiffOutput;
import io.backstay.diff.DiffWriter;
import io.backstay.diff.IndexedDiffWriter;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.Compression;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import io.backstay.wdiff.DiffHeader;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.ArrayList;
import java.util.List;

/**
 * The format and compression of a new wdiff.
 *
 * @param time used to start the compression threads
 */
public record DiffForm(DiffHeader.Format format, Compression compression, Time time) {
  /** One buffer for each compression thread, plus one more. */
  private static final int PACKS = 1 + Runtime.getRuntime().availableProcessors();

  interface Content {
    void writeTo(DiffWriter out) throws IOException, RefusedException;
  }

  /** Writes a complete wdiff to a new, unpublished file and returns its size. */
  long write(NewFile file, SessionUuid uuid, Content content) throws IOException, RefusedException {
    DiffOutput out = file.output();
    return switch (format) {
      case SORTED -> write(sorted(out, uuid), content);
      case INDEXED -> {
        try (FileChannel spool = file.spool()) {
          yield write(new IndexedDiffWriter(out, spool, uuid, compression), content);
        }
      }
    };
  }

  SortedDiffWriter sorted(DiffOutput out, SessionUuid uuid) throws IOException {
    List<ByteBuffer> memory = new ArrayList<>();
    for (int i = 0; i < PACKS; i++)
      memory.add(ByteBuffer.allocateDirect(SortedDiffWriter.MEMORY_BYTES));
    return new SortedDiffWriter(out, uuid, compression, time, memory);
  }

  private static long write(DiffWriter writer, Content content)
      throws IOException, RefusedException {
    try (writer) {
      content.writeTo(writer);
      writer.finish();
      return writer.fileBytes();
    }
  }
}
