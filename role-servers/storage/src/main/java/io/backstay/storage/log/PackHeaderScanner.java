package io.backstay.storage.log;

import io.backstay.platform.BufferPool;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.PackHeader;
import io.backstay.wlog.PackHeaderReader;
import io.backstay.wlog.PackReadResult;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

final class PackHeaderScanner {
  private final LogDevice log;
  private final PackHeaderReader reader;
  private final ByteBuffer block = BufferPool.allocateAligned(LogLayout.LOG_BLOCK);

  PackHeaderScanner(LogDevice log) {
    this.log = log;
    this.reader =
        new PackHeaderReader(
            LogLayout.LOG_BLOCK,
            log.superSector().salt(),
            PackHeaderReader.EmptyPaddingPolicy.FILLED);
  }

  /** Empty if no pack of this log begins at this lsid. */
  Optional<PackHeader> readAt(long lsid) throws IOException {
    log.read(lsid, block.clear());
    return reader.read(block.flip(), lsid) instanceof PackReadResult.Pack(PackHeader header)
        ? Optional.of(header)
        : Optional.empty();
  }

  /**
   * @param from lsid at which a pack begins
   * @return the lsid after the last consecutive pack; the scan stops once it reaches {@code until}
   */
  long findEnd(long from, long until) throws IOException {
    long lsid = from;
    while (lsid < until) {
      Optional<PackHeader> pack = readAt(lsid);
      if (pack.isEmpty()) return lsid;
      lsid = pack.get().nextPackLsid();
    }
    return lsid;
  }
}
