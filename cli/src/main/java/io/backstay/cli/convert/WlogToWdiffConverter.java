package io.backstay.cli.convert;

import io.backstay.diff.DiffBuilder;
import io.backstay.diff.MergingDiffReader;
import io.backstay.model.BackstayException;
import io.backstay.wlog.LogRecord;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.PackHeaderReader.EmptyPaddingPolicy;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.WlogFault;
import io.backstay.wlog.WlogItem;
import io.backstay.wlog.WlogReader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;

/**
 * Converts a wlog, or several consecutive wlogs of one session, to a wdiff. Holds {@link
 * #HELD_BYTES} of data in memory, plus a list of addresses. A longer log is split into sorted
 * pieces, which are merged at the end.
 */
public final class WlogToWdiffConverter {
  /** Larger than the longest record of a log. */
  private static final int HELD_BYTES = 64 << 20;

  /** A separate limit, because records without data also use memory. */
  private static final int HELD_EXTENTS_MAX = 250_000;

  private static final long PROGRESS_INTERVAL_BYTES = 4 << 20;

  private final ByteBuffer held = ByteBuffer.allocateDirect(HELD_BYTES);
  private final DiffBuilder builder = new DiffBuilder();
  private final String name;
  private final ProgressListener progress;
  private final long wlogBytes;
  private TieredMerger runs;
  private SessionUuid uuid;
  private long reportedBytes;
  private long records;

  /**
   * The result.
   *
   * @param wlogBytes number of bytes read
   * @param records number of records in the log
   */
  public record Result(
      String file,
      String format,
      String compression,
      SessionUuid uuid,
      long wlogBytes,
      long records,
      long fileBytes) {}

  private WlogToWdiffConverter(String name, long wlogBytes, ProgressListener progress) {
    this.name = name;
    this.wlogBytes = wlogBytes;
    this.progress = progress;
  }

  /**
   * @param name name of the wlog, for messages
   * @param wlogBytes 0 if unknown
   * @throws MalformedLogException if the wlog is damaged; in that case no file is created
   * @throws BackstayException if the new file already exists
   */
  public static Result convert(
      String name,
      ReadableByteChannel wlog,
      long wlogBytes,
      Path to,
      DiffEncoder encoder,
      ProgressListener progress)
      throws IOException, BackstayException {
    try (AtomicOutputFile file = AtomicOutputFile.create(to)) {
      WlogToWdiffConverter conversion = new WlogToWdiffConverter(name, wlogBytes, progress);
      try {
        Result result = conversion.run(wlog, file, to, encoder);
        file.publish();
        return result;
      } finally {
        if (conversion.runs != null) conversion.runs.close();
      }
    }
  }

  private Result run(ReadableByteChannel wlog, AtomicOutputFile file, Path to, DiffEncoder encoder)
      throws IOException, BackstayException {
    long read = readAll(wlog, file, encoder);
    long fileBytes;
    if (runs.isEmpty()) {
      fileBytes = encoder.write(file, uuid, builder::writeTo);
    } else {
      spill();
      try (MergingDiffReader merge = runs.openMerged()) {
        ProgressReportingMerge merging =
            new ProgressReportingMerge(merge, "writing " + to, progress);
        fileBytes = encoder.write(file, uuid, merging::writeTo);
      }
    }
    return new Result(
        to.toString(),
        encoder.format().name().toLowerCase(Locale.ROOT),
        encoder.compression().toString(),
        uuid,
        read,
        records,
        fileBytes);
  }

  private long readAll(ReadableByteChannel wlog, AtomicOutputFile file, DiffEncoder encoder)
      throws IOException, BackstayException {
    WlogReader reader =
        new WlogReader(wlog, EmptyPaddingPolicy.MAY_BE_EMPTY, WlogFault.Sink.failFast());
    long end = 0;
    for (Optional<WlogItem> next = reader.next(); next.isPresent(); next = reader.next()) {
      switch (next.get()) {
        case WlogItem.Begin begin -> {
          if (runs == null) {
            uuid = begin.header().uuid();
            runs = new TieredMerger(file, encoder, uuid);
          }
        }
        case WlogItem.Pack pack -> reportProgress(pack.offsetBytes());
        case WlogItem.IoRecord io -> hold(io.record(), io.blocks());
        case WlogItem.End last -> end = last.offsetBytes();
      }
    }
    return end;
  }

  private void reportProgress(long offset) {
    if (offset - reportedBytes < PROGRESS_INTERVAL_BYTES) return;
    reportedBytes = offset;
    progress.onProgress("reading " + name, offset, wlogBytes);
  }

  private void hold(LogRecord record, ByteBuffer blocks) throws IOException, BackstayException {
    if (record.dataBytes() > held.remaining() || builder.extentCount() >= HELD_EXTENTS_MAX) spill();
    ByteBuffer data = held.slice(held.position(), record.dataBytes());
    held.put(blocks.slice(0, record.dataBytes()));
    builder.add(record, data);
    records++;
  }

  private void spill() throws IOException, BackstayException {
    runs.add(builder::writeTo);
    builder.clear();
    held.clear();
  }
}
