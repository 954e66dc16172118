package io.backstay.proxy;

import io.backstay.chain.Diff;
import io.backstay.chain.Snap;
import io.backstay.diff.DiffBuilder;
import io.backstay.diff.DiffDraft;
import io.backstay.diff.DiffWriter;
import io.backstay.diff.MergingDiffReader;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.Compression;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.LogRecord;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.PackHeader;
import io.backstay.wlog.PackHeaderReader;
import io.backstay.wlog.PackReadResult;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * Converts an interval of the log to a diff. The converter verifies the checksums of all packs and
 * writes, keeps only the newest data, and sorts it. Several threads compress the data while the
 * diff is written.
 *
 * <p>Memory use is bounded. The data stays in its receive buffer. However, 32 MiB of log may
 * contain a million discards, so after {@link #EXTENTS_MAX} entries the sorted part is written to a
 * temporary file. At the end, these files are merged.
 */
final class IntervalConverter {
  /** Maximum number of extents in memory. Each takes about 100 bytes of heap. */
  static final int EXTENTS_MAX = 1 << 16;

  private final VolumeRecord record;
  private final Spool spool;
  private final Env env;
  private final int extentsMax;

  IntervalConverter(VolumeRecord record, Spool spool, Env env) {
    this(record, spool, env, EXTENTS_MAX);
  }

  IntervalConverter(VolumeRecord record, Spool spool, Env env, int extentsMax) {
    this.record = record;
    this.spool = spool;
    this.env = env;
    this.extentsMax = extentsMax;
  }

  /**
   * @param diff the gids in the file name
   * @param draft the diff's complete data, not durable yet
   */
  record ConvertedDiff(DiffSidecar sidecar, Diff diff, DiffDraft draft) implements AutoCloseable {
    /** Deletes the draft, unless it already has its final name. */
    @Override
    public void close() throws IOException {
      draft.close();
    }
  }

  /**
   * Converts an interval. On return, the interval's log and {@code memory} are no longer in use.
   *
   * @throws MalformedLogException if the interval differs from the log that the storage server
   *     wrote
   */
  ConvertedDiff convert(LogInterval interval, ConversionBuffers memory) throws IOException {
    try (SpillFiles runs = new SpillFiles()) {
      DiffBuilder builder = new DiffBuilder();
      PackHeaderReader packs =
          new PackHeaderReader(
              LogLayout.LOG_BLOCK, interval.salt(), PackHeaderReader.EmptyPaddingPolicy.FILLED);
      for (long lsid = interval.begin().lsid(); lsid < interval.end().lsid(); ) {
        PackHeader pack = pack(interval, packs, lsid);
        ByteBuffer data = blocks(interval, lsid + 1, pack.dataBlockCount());
        for (LogRecord log : pack.records()) verifyChecksums(interval, pack, log, data);
        builder.add(pack, data);
        if (builder.extentCount() > extentsMax) spill(interval, memory, builder, runs);
        lsid = pack.nextPackLsid();
      }
      if (runs.isEmpty()) return write(interval, memory, builder::writeTo);
      spill(interval, memory, builder, runs);
      try (MergingDiffReader merge = runs.merge()) {
        return write(interval, memory, merge::writeTo);
      }
    }
  }

  private void spill(
      LogInterval interval, ConversionBuffers memory, DiffBuilder builder, SpillFiles runs)
      throws IOException {
    runs.add(write(interval, memory, builder::writeTo));
    builder.clear();
  }

  private interface ContentWriter {
    void writeTo(DiffWriter out) throws IOException;
  }

  private ConvertedDiff write(LogInterval interval, ConversionBuffers memory, ContentWriter content)
      throws IOException {
    DiffDraft draft = spool.files().createDraft(memory.writeBuffer());
    boolean written = false;
    try (SortedDiffWriter writer =
        new SortedDiffWriter(
            draft, interval.session().uuid(), compression(), env, memory.packBuffers())) {
      content.writeTo(writer);
      writer.finish();
      draft.finish();
      DiffSidecar sidecar = sidecar(interval, writer);
      written = true;
      return new ConvertedDiff(sidecar, sidecar.toDiff(!interval.begin().explicit()), draft);
    } finally {
      if (!written) draft.close();
    }
  }

  private Compression compression() {
    return record.shipping().orElse(ShippingSettings.NONE).compression();
  }

  private DiffSidecar sidecar(LogInterval interval, SortedDiffWriter writer) {
    Snap from = Snap.clean(interval.begin().gid());
    Snap to = Snap.clean(interval.end().gid());
    return new DiffSidecar(
        record.volume(),
        interval.session(),
        from,
        to,
        interval.begin(),
        List.of(interval.end()),
        false,
        interval.end().volumeBytes().orElse(record.sizeBytes()),
        record.version(),
        record.archives(),
        writer.bytesWritten(),
        writer.packStartSectors(),
        writer.checksums());
  }

  private static PackHeader pack(LogInterval interval, PackHeaderReader packs, long lsid)
      throws MalformedLogException {
    PackReadResult reading = packs.read(blocks(interval, lsid, 1), lsid);
    if (!(reading instanceof PackReadResult.Pack(PackHeader pack)))
      throw damagedError(interval, lsid, reading.toString());
    if (pack.nextPackLsid() > interval.end().lsid())
      throw damagedError(interval, lsid, "a pack that ends at " + pack.nextPackLsid());
    return pack;
  }

  private static void verifyChecksums(
      LogInterval interval, PackHeader pack, LogRecord record, ByteBuffer data)
      throws MalformedLogException {
    int at = (record.lsidLocal() - 1) * LogLayout.LOG_BLOCK;
    if (!record.matchesChecksum(data.slice(at, record.dataBytes()), interval.salt()))
      throw damagedError(interval, pack.lsidOf(record), record + " has damaged data");
  }

  private static ByteBuffer blocks(LogInterval interval, long lsid, int count) {
    return interval
        .log()
        .slice(
            (int) (lsid - interval.begin().lsid()) * LogLayout.LOG_BLOCK,
            count * LogLayout.LOG_BLOCK);
  }

  private static MalformedLogException damagedError(LogInterval interval, long lsid, String found) {
    return new MalformedLogException(
        "the log from %s to %s, lsid %d: %s"
            .formatted(interval.begin(), interval.end(), lsid, found));
  }
}
