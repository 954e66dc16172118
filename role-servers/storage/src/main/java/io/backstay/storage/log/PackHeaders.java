package io.backstay.storage.log;

import io.backstay.seam.BufferPool;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.PackHeader;
import io.backstay.wlog.PackReader;
import io.backstay.wlog.PackReading;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

final class PackHeaders {
  private final LogDevice log;
  private final PackReader reader;
  private final ByteBuffer block = BufferPool.aligned(LogLayout.LOG_BLOCK);

  PackHeaders(LogDevice log) {
    this.log = log;
    this.reader =
        new PackReader(LogLayout.LOG_BLOCK, log.stored().salt(), PackReader.Paddings.FILLED);
  }

  /** Empty if no pack of this log begins at this lsid. */
  Optional<PackHeader> at(long lsid) throws IOException {
    log.read(lsid, block.clear());
    return reader.read(block.flip(), lsid) instanceof PackReading.Pack(PackHeader header)
        ? Optional.of(header)
        : Optional.empty();
  }

  /**
   * @param from lsid at which a pack begins
   * @return the lsid after the last consecutive pack; the scan stops once it reaches {@code until}
   */
  long endOf(long from, long until) throws IOException {
    long lsid = from;
    while (lsid < until) {
      Optional<PackHeader> pack = at(lsid);
      if (pack.isEmpty()) return lsid;
      lsid = pack.get().nextLsid();
    }
    return lsid;
  }
}
