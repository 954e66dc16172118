package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.storage.log.CutStore.CutSpec;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.PackHeader;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds the size-triggered cuts that a crashed process did not make, before the log grows further.
 * The original write times are unknown, so all cuts get the current time. A final cut at the end of
 * the log represents the volume's actual state at the current time. The cuts are recorded
 * atomically.
 */
final class CutBackfiller {
  private static final Logger LOG = LoggerFactory.getLogger(CutBackfiller.class);

  private final String volume;
  private final LogDevice log;
  private final CutStore cuts;
  private final long sizeBlocks;
  private final PackHeaderScanner packs;

  CutBackfiller(String volume, LogDevice log, CutStore cuts, LogSettings settings) {
    this.volume = volume;
    this.log = log;
    this.cuts = cuts;
    this.sizeBlocks = settings.cutBlocks();
    this.packs = new PackHeaderScanner(log);
  }

  /**
   * @param end end of the durable log
   * @param now must not be later than the next write
   * @throws LogTooShortException if a cut lies after {@code end}; in that case nothing is changed
   */
  void backfill(long end, Instant now) throws IOException {
    if (!cuts.isRetainingLog()) return;
    Cut newest = cuts.newest().orElseThrow();
    if (newest.lsid() > end) throw new LogTooShortException(volume, log, end, newest.lsid());
    long oldest = log.superSector().oldestLsid();
    if (newest.lsid() < oldest) {
      // Log is released only up to a cut, so later cuts must have existed and been lost.
      LOG.error(
          "volume {}: its newest cut is at lsid {}, but its log begins at {}: an older copy of its"
              + " cuts file was restored. The volume is not protected until the next hash backup",
          volume,
          newest.lsid(),
          oldest);
      cuts.recordOverflow(oldest, now);
      return;
    }
    List<CutSpec> wanted = new ArrayList<>();
    long last = newest.lsid();
    long lsid = last;
    while (lsid < end) {
      lsid = pack(lsid).nextPackLsid();
      if (lsid - last < sizeBlocks) continue;
      wanted.add(cutSpec(lsid, now));
      last = lsid;
    }
    if (wanted.isEmpty()) return;
    // The rest of the log also predates the current time, so it needs a cut too.
    if (last < end) wanted.add(cutSpec(end, now));
    cuts.record(wanted);
  }

  private CutSpec cutSpec(long lsid, Instant now) {
    return new CutSpec(
        lsid,
        now,
        Optional.empty(),
        false,
        Optional.empty(),
        Optional.empty(),
        log.superSector().volumeSectors() * LogLayout.SECTOR_BYTES);
  }

  private PackHeader pack(long lsid) throws IOException {
    return packs
        .readAt(lsid)
        .orElseThrow(
            () -> new MalformedLogException("%s has no pack at lsid %d".formatted(log, lsid)));
  }
}
