package io.backstay.cli.convert;

import io.backstay.diff.DiffOutput;
import io.backstay.diff.DiffWriter;
import io.backstay.diff.IndexedDiffWriter;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.BackstayException;
import io.backstay.model.Compression;
import io.backstay.platform.Env;
import io.backstay.wdiff.DiffHeader;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.ArrayList;
import java.util.List;

/** The format and compression of a new wdiff. */
public final class DiffEncoder {
  /** One buffer for each compression thread, plus one more. */
  private static final int PACKS = 1 + Runtime.getRuntime().availableProcessors();

  private final DiffHeader.Format format;
  private final Compression compression;
  private final Env env;

  /**
   * @param env used to start the compression threads
   */
  public DiffEncoder(DiffHeader.Format format, Compression compression, Env env) {
    this.format = format;
    this.compression = compression;
    this.env = env;
  }

  DiffHeader.Format format() {
    return format;
  }

  Compression compression() {
    return compression;
  }

  interface ContentWriter {
    void writeTo(DiffWriter out) throws IOException, BackstayException;
  }

  /** Writes a complete wdiff to a new, unpublished file and returns its size. */
  long write(AtomicOutputFile file, SessionUuid uuid, ContentWriter content)
      throws IOException, BackstayException {
    DiffOutput out = file.output();
    return switch (format) {
      case SORTED -> write(sortedWriter(out, uuid), content);
      case INDEXED -> {
        try (FileChannel spool = file.createTempFile()) {
          yield write(new IndexedDiffWriter(out, spool, uuid, compression), content);
        }
      }
    };
  }

  SortedDiffWriter sortedWriter(DiffOutput out, SessionUuid uuid) throws IOException {
    List<ByteBuffer> memory = new ArrayList<>();
    for (int i = 0; i < PACKS; i++)
      memory.add(ByteBuffer.allocateDirect(SortedDiffWriter.MEMORY_BYTES));
    return new SortedDiffWriter(out, uuid, compression, env, memory);
  }

  private static long write(DiffWriter writer, ContentWriter content)
      throws IOException, BackstayException {
    try (writer) {
      content.writeTo(writer);
      writer.finish();
      return writer.bytesWritten();
    }
  }
}
