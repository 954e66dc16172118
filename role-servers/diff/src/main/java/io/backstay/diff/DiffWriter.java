package io.backstay.diff;

import io.backstay.model.Compression;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.DiffRecord.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Writes a wdiff from extents, which must be in address order and disjoint. Not thread-safe. */
public sealed interface DiffWriter extends AutoCloseable
    permits SortedDiffWriter, IndexedDiffWriter {
  /**
   * Adds an extent, split into records of at most {@link DiffRecord#WRITTEN_SECTORS_MAX}. A long
   * extent without data gets larger records.
   *
   * @param raw the data of a normal extent, from position to limit; ignored for other kinds
   */
  void add(long offsetSectors, long sectors, Kind kind, ByteBuffer raw) throws IOException;

  /** Like {@link #add}, but may skip copying: the data must not change before {@link #finish}. */
  default void addNoCopy(long offsetSectors, long sectors, Kind kind, ByteBuffer raw)
      throws IOException {
    add(offsetSectors, sectors, kind, raw);
  }

  /**
   * Adds a normal record from another wdiff, without splitting or recompressing it.
   *
   * @param stored the stored payload from position to limit, with its checksum already verified
   */
  void addEncodedRecord(DiffRecord record, ByteBuffer stored) throws IOException;

  /** Writes any buffered data, followed by the end of the file. */
  void finish() throws IOException;

  /** The compression method. A payload that would not shrink is stored uncompressed. */
  Compression.Type compression();

  /** Number of bytes written so far. */
  long bytesWritten();

  /** Releases the memory of the codecs. Does not finish the file. */
  @Override
  void close();
}
