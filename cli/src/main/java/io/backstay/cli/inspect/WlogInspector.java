package io.backstay.cli.inspect;

import io.backstay.wlog.PackHeader;
import io.backstay.wlog.PackHeaderReader.EmptyPaddingPolicy;
import io.backstay.wlog.WlogItem;
import io.backstay.wlog.WlogReader;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Reads a whole stream of wlogs and verifies every checksum. */
final class WlogInspector {
  private final FaultCollector faultCollector = new FaultCollector();
  private final List<WlogView> wlogs = new ArrayList<>();
  private LogTotals totals = LogTotals.NONE;
  private WlogView current;

  /**
   * The result.
   *
   * @param findingsCount total number of errors; at most the first 1000 are listed
   */
  record Report(
      String file,
      List<WlogView> wlogs,
      LogTotals totals,
      long findingsCount,
      List<FormatFault> findings) {}

  private WlogInspector() {}

  /**
   * @param packs receives each pack with a valid header
   * @throws io.backstay.wlog.MalformedLogException if the stream is not a wlog
   */
  static Report inspect(String file, ReadableByteChannel in, LogpackView.Sink packs)
      throws IOException {
    return new WlogInspector().run(file, in, packs);
  }

  private Report run(String file, ReadableByteChannel in, LogpackView.Sink packs)
      throws IOException {
    WlogReader reader =
        new WlogReader(
            in,
            EmptyPaddingPolicy.MAY_BE_EMPTY,
            fault -> faultCollector.add(fault.offsetBytes(), fault.lsid(), fault.found()));
    for (Optional<WlogItem> next = reader.next(); next.isPresent(); next = reader.next()) {
      switch (next.get()) {
        case WlogItem.Begin begin -> begin(begin);
        case WlogItem.Pack(long at, PackHeader header) -> {
          totals = totals.plus(header);
          packs.accept(LogpackView.of(at, header));
        }
        case WlogItem.IoRecord _ -> {} // The reader has already verified the checksum.
        case WlogItem.End end -> current = current.withEnd(end);
      }
    }
    wlogs.add(current);
    return new Report(
        file, List.copyOf(wlogs), totals, faultCollector.count(), faultCollector.reportedFaults());
  }

  private void begin(WlogItem.Begin begin) {
    if (current != null) wlogs.add(current);
    current = WlogView.of(begin);
  }
}
