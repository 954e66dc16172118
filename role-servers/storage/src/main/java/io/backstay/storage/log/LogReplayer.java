package io.backstay.storage.log;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.LogRecord;
import io.backstay.wlog.PackHeader;
import io.backstay.wlog.PackHeaderReader;
import io.backstay.wlog.PackReadResult;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Applies the log to the data device, starting at a given lsid and stopping at the first incomplete
 * pack. An incomplete pack was never flushed, so its writes were never acknowledged as durable. It
 * is ignored as a whole.
 */
final class LogReplayer {
  private final LogDevice log;
  private final BlockDevice data;
  private final long volumeBytes;
  private final PackHeaderReader reader;
  private final ByteBuffer headerBlock = BufferPool.allocateAligned(LogLayout.LOG_BLOCK);
  private final ByteBuffer recordBlocks =
      BufferPool.allocateAligned(LogRingAllocator.RECORD_BYTES_MAX);

  LogReplayer(LogDevice log, BlockDevice data) {
    this.log = log;
    this.data = data;
    this.volumeBytes = log.superSector().volumeSectors() * LogLayout.SECTOR_BYTES;
    this.reader =
        new PackHeaderReader(
            LogLayout.LOG_BLOCK,
            log.superSector().salt(),
            PackHeaderReader.EmptyPaddingPolicy.FILLED);
  }

  /**
   * @param until packs at or after this lsid are not applied
   * @return lsid after the last pack; the applied data is not flushed yet
   */
  long replay(long from, long until) throws IOException {
    long lsid = from;
    while (lsid < until) {
      Optional<PackHeader> pack = wholePackAt(lsid, until);
      if (pack.isEmpty()) return lsid;
      for (LogRecord record : pack.get().records()) apply(pack.get(), record);
      lsid = pack.get().nextPackLsid();
    }
    return lsid;
  }

  /**
   * Rewrites all complete packs, starting at an lsid. A flush by an earlier process may have failed
   * since the last boot. Simply flushing again would succeed even though that flush lost data.
   */
  void rewritePacks(long from) throws IOException {
    Optional<PackHeader> pack = wholePackAt(from, Long.MAX_VALUE);
    for (long lsid = from; pack.isPresent(); pack = wholePackAt(lsid, Long.MAX_VALUE)) {
      for (; lsid < pack.get().nextPackLsid(); lsid++) {
        log.read(lsid, headerBlock.clear());
        log.write(lsid, headerBlock.flip());
      }
    }
  }

  private Optional<PackHeader> wholePackAt(long lsid, long until) throws IOException {
    log.read(lsid, headerBlock.clear());
    if (!(reader.read(headerBlock.flip(), lsid) instanceof PackReadResult.Pack(PackHeader header)))
      return Optional.empty();
    if (header.nextPackLsid() > until) return Optional.empty();
    for (LogRecord record : header.records()) {
      if (record.kind() != LogRecord.Kind.NORMAL) continue;
      if (record.dataBytes() > LogRingAllocator.RECORD_BYTES_MAX) {
        throw new IOException(
            "%s has a record of %d bytes at lsid %d, but this release writes at most %d"
                .formatted(
                    log,
                    record.dataBytes(),
                    header.lsidOf(record),
                    LogRingAllocator.RECORD_BYTES_MAX));
      }
      if (!record.matchesChecksum(read(header, record), reader.salt())) return Optional.empty();
    }
    return Optional.of(header);
  }

  private ByteBuffer read(PackHeader header, LogRecord record) throws IOException {
    int blocks = record.dataBlockCount(LogLayout.LOG_BLOCK);
    log.read(header.lsidOf(record), recordBlocks.clear().limit(blocks * LogLayout.LOG_BLOCK));
    return recordBlocks.flip().limit(record.dataBytes());
  }

  private void apply(PackHeader header, LogRecord record) throws IOException {
    long offset = record.offsetSectors() * LogLayout.SECTOR_BYTES;
    long length = record.sizeSectors() * LogLayout.SECTOR_BYTES;
    if (record.kind() == LogRecord.Kind.PADDING) return;
    if (offset + length > volumeBytes) {
      throw new IOException(
          "%s has a record for bytes %d to %d at lsid %d, but the volume has only %d bytes"
              .formatted(log, offset, offset + length, header.lsidOf(record), volumeBytes));
    }
    if (record.kind() == LogRecord.Kind.DISCARD) data.zero(offset, length);
    else data.write(offset, read(header, record));
  }
}
