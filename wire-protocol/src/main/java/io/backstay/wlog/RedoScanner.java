package io.backstay.wlog;

import io.backstay.wlog.LogRecord.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Reads a log from an lsid to its end. Used by a storage server after a crash, and by {@code tool
 * inspect}.
 *
 * <p>The log ends where there is no valid header with exactly the expected lsid and this log's
 * salt: headers of an earlier lap have lower lsids, and those of an earlier session have a
 * different salt. It also ends before the first record whose data does not match its checksum.
 * Later records in that pack do not count, even if they are valid. So the result is always a prefix
 * of the written log.
 *
 * <p>The scan is read-only. The caller decides whether a torn pack is completed, truncated or
 * overwritten.
 */
public final class RedoScanner {
  /** Reads the log device, for example {@code BlockDevice::read}. */
  @FunctionalInterface
  public interface RingReader {
    /**
     * Fills the buffer from its position to its limit. The buffer is direct and aligned to 4096
     * bytes.
     *
     * @param offsetBytes position on the log device
     */
    void read(long offsetBytes, ByteBuffer into) throws IOException;
  }

  /** Receives the valid part of the log, in order. */
  public interface Sink {
    /**
     * A write, padding or discard.
     *
     * @param pack the record's pack as it was written; the pack's later records may have been lost
     * @param blocks the record's blocks, whose first {@link LogRecord#dataBytes()} bytes are the
     *     data of the write; empty for a discard; valid only during the call
     */
    void onRecord(PackHeader pack, LogRecord record, ByteBuffer blocks) throws IOException;

    /** Called after all records of a pack have been delivered. Not called for a torn pack. */
    default void onPackEnd(PackHeader pack) throws IOException {}
  }

  /**
   * The end of the log.
   *
   * @param lsid position for the next pack
   * @param packs number of complete packs that were read
   * @param torn the incomplete pack at the end, if there is one
   * @param found reason why the log ends here
   */
  public record Result(long lsid, long packs, Optional<TornPack> torn, String found) {}

  /**
   * A pack with a valid header, but incomplete data.
   *
   * @param written the header as it was written
   * @param validRecords number of valid records at its beginning
   */
  public record TornPack(PackHeader written, int validRecords) {
    /** The header of the valid part; empty if even the first record is lost. */
    public Optional<PackHeader> validPrefix() {
      return validRecords == 0 ? Optional.empty() : Optional.of(written.truncatedTo(validRecords));
    }
  }

  private final LogLayout layout;
  private final PackHeaderReader reader;
  private final RingReadBuffer window;

  public RedoScanner(LogLayout layout, PackHeaderReader reader, RingReader ring) {
    if (layout.blockBytes() != reader.blockBytes()) {
      throw new IllegalArgumentException(
          "the log has blocks of %d bytes, but the reader expects %d"
              .formatted(layout.blockBytes(), reader.blockBytes()));
    }
    this.layout = layout;
    this.reader = reader;
    this.window = new RingReadBuffer(layout, ring);
  }

  /** Reads to the end of the log, which is at most one lap away. */
  public Result scan(long fromLsid, Sink sink) throws IOException {
    long lap = Math.min(layout.ringBlocks(), Long.MAX_VALUE - fromLsid);
    return scan(fromLsid, fromLsid + lap, sink);
  }

  /**
   * Reads to the end of the log, or to the first pack that extends beyond {@code limitLsid}.
   *
   * @param limitLsid at most one lap after {@code fromLsid}
   */
  public Result scan(long fromLsid, long limitLsid, Sink sink) throws IOException {
    if (fromLsid < 0 || limitLsid < fromLsid || limitLsid - fromLsid > layout.ringBlocks()) {
      throw new IllegalArgumentException(
          "lsids %d to %d are not a valid range in a ring of %d blocks"
              .formatted(fromLsid, limitLsid, layout.ringBlocks()));
    }
    window.invalidate();
    long lsid = fromLsid;
    for (long packs = 0; ; packs++) {
      if (lsid == limitLsid) return new Result(lsid, packs, Optional.empty(), "the scan limit");
      switch (reader.read(window.read(lsid, 1), lsid)) {
        case PackReadResult.Invalid(String found) -> {
          return new Result(lsid, packs, Optional.empty(), found);
        }
        case PackReadResult.End() -> {
          return new Result(lsid, packs, Optional.empty(), "a header without records");
        }
        case PackReadResult.Pack(PackHeader pack) -> {
          Optional<String> misplaced = misplaced(pack, limitLsid);
          if (misplaced.isPresent()) {
            return new Result(lsid, packs, Optional.empty(), misplaced.get());
          }
          int kept = deliverRecords(pack, sink);
          if (kept < pack.records().size()) return tornResult(pack, kept, packs);
          sink.onPackEnd(pack);
          lsid = pack.nextPackLsid();
        }
      }
    }
  }

  /** Delivers the records before the first invalid one, and returns their count. */
  private int deliverRecords(PackHeader pack, Sink sink) throws IOException {
    int kept = 0;
    for (LogRecord record : pack.records()) {
      int blocks = record.dataBlockCount(layout.blockBytes());
      ByteBuffer content = window.read(pack.lsidOf(record), blocks);
      if (!record.matchesChecksum(content.slice(0, record.dataBytes()), reader.salt())) break;
      sink.onRecord(pack, record, content);
      kept++;
    }
    return kept;
  }

  private static Result tornResult(PackHeader pack, int kept, long packs) {
    LogRecord lost = pack.records().get(kept);
    TornPack torn = new TornPack(pack, kept);
    return new Result(
        torn.validPrefix().map(PackHeader::nextPackLsid).orElse(pack.lsid()),
        packs,
        Optional.of(torn),
        "record %d of the pack at lsid %d (%d sectors at sector %d): its data at lsid %d does not match checksum %08x"
            .formatted(
                kept,
                pack.lsid(),
                lost.sizeSectors(),
                lost.offsetSectors(),
                pack.lsidOf(lost),
                lost.checksum()));
  }

  private Optional<String> misplaced(PackHeader pack, long limitLsid) {
    if (pack.nextPackLsid() > limitLsid) {
      return Optional.of(
          "a pack that extends to lsid %d, beyond the scan limit at %d"
              .formatted(pack.nextPackLsid(), limitLsid));
    }
    for (LogRecord record : pack.records()) {
      int blocks = record.dataBlockCount(layout.blockBytes());
      if (record.kind() != Kind.DISCARD && blocks > layout.blocksToRingEnd(pack.lsidOf(record))) {
        return Optional.of(
            "a pack with %d blocks at lsid %d, extending past the end of the ring"
                .formatted(blocks, pack.lsidOf(record)));
      }
    }
    return Optional.empty();
  }
}
