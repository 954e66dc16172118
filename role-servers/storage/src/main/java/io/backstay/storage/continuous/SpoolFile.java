package io.backstay.storage.continuous;

import io.backstay.chain.Snap;
import io.backstay.diff.DiffDraft;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.PlainVolumeCutFactory;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One captured diff, named {@code VOLUME.GID.diff}. The file holds the wdiff, its encoded sidecar,
 * and the sidecar's length as a big-endian 32-bit integer.
 */
record SpoolFile(String volume, long gid) {
  private static final int OUTPUT_BYTES = 256 << 10;
  static final int MEMORY_BYTES =
      (1 + Math.ceilDiv(SortedDiffWriter.MEMORY_BYTES, OUTPUT_BYTES)) * OUTPUT_BYTES;

  private static final Pattern NAME = Pattern.compile("(.+)\\.(\\d{1,18})\\.diff");
  private static final String DRAFT = "draft";

  static Optional<SpoolFile> parse(String name) {
    Matcher parts = NAME.matcher(name);
    return parts.matches()
        ? Optional.of(new SpoolFile(parts.group(1), Long.parseLong(parts.group(2))))
        : Optional.empty();
  }

  String name() {
    return volume + "." + gid + ".diff";
  }

  /**
   * Writes and flushes the file. Its name is durable once the directory is synced.
   *
   * @param memory an aligned buffer of {@link #MEMORY_BYTES}
   */
  DiffSidecar write(
      Directory directory,
      VolumeRecord record,
      CaptureSpool.Head head,
      Instant time,
      ChangeCapture.BlockSource changes,
      ByteBuffer memory)
      throws IOException {
    try (DiffDraft draft = new DiffDraft(directory, DRAFT, memory.slice(0, OUTPUT_BYTES));
        var writer =
            new SortedDiffWriter(
                draft,
                head.session().uuid(),
                Compression.DEFAULT,
                memory.slice(OUTPUT_BYTES, SortedDiffWriter.MEMORY_BYTES))) {
      writer.enableChecksumTable(SortedDiffWriter.LISTED_BYTES_MAX);
      CountingSink sink = new CountingSink(writer);
      changes.writeTo(sink);
      writer.finish(draft);
      Cut end = PlainVolumeCutFactory.next(head.cut(), time, sink.blocks, head.unchangedUntil());
      var sidecar =
          new DiffSidecar(
              volume,
              head.session(),
              Snap.clean(head.cut().gid()),
              Snap.clean(gid),
              head.cut(),
              List.of(end),
              true,
              head.sizeBytes(),
              record.version(),
              record.archives(),
              writer.bytesWritten(),
              writer.packStartSectors(),
              writer.checksums(),
              Optional.empty(),
              Point.ConsistencyProof.CONTINUOUS,
              writer.checksumTable());
      byte[] encoded = sidecar.encode();
      draft.write(
          ByteBuffer.allocate(encoded.length + Integer.BYTES)
              .put(encoded)
              .putInt(encoded.length)
              .flip());
      draft.finishAndFlush();
      draft.rename(name());
      return sidecar;
    }
  }

  /**
   * @throws IOException if the file is missing or damaged
   */
  DiffSidecar readSidecar(Directory directory, ByteBuffer memory) throws IOException {
    try (BlockDevice file = directory.openDevice(name())) {
      long end = file.sizeBytes() - Integer.BYTES;
      int length = end < 0 ? -1 : ByteBuffer.wrap(read(file, memory, end, Integer.BYTES)).getInt();
      if (length < 0 || length > Math.min(end, memory.capacity() / 2))
        throw new IOException(name() + " has no sidecar");
      return DiffSidecar.decode(name(), read(file, memory, end - length, length));
    }
  }

  private static byte[] read(BlockDevice file, ByteBuffer memory, long offset, int length)
      throws IOException {
    // Direct IO needs an aligned start.
    int skipped = (int) (offset % BufferPool.ALIGNMENT_BYTES);
    int tailBytes = (int) (file.sizeBytes() - offset) + skipped;
    ByteBuffer tail = memory.clear().limit(tailBytes);
    file.read(offset - skipped, tail);
    byte[] bytes = new byte[length];
    tail.get(skipped, bytes);
    return bytes;
  }

  private static final class CountingSink implements ChangeCapture.BlockSink {
    private final SortedDiffWriter writer;
    private long blocks;

    CountingSink(SortedDiffWriter writer) {
      this.writer = writer;
    }

    @Override
    public void write(long offset, ByteBuffer data) throws IOException {
      add(offset, data.remaining(), DiffRecord.Kind.NORMAL, data);
    }

    @Override
    public void zero(long offset, long lengthBytes) throws IOException {
      add(offset, lengthBytes, DiffRecord.Kind.ALLZERO, ByteBuffer.allocate(0));
    }

    private void add(long offset, long bytes, DiffRecord.Kind kind, ByteBuffer data)
        throws IOException {
      blocks += Math.ceilDiv(bytes, LogLayout.LARGE_BLOCK_BYTES);
      writer.add(offset / LogLayout.SECTOR_BYTES, bytes / LogLayout.SECTOR_BYTES, kind, data);
    }
  }
}
