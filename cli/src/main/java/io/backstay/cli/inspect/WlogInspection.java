package io.backstay.cli.inspect;

import io.backstay.wlog.PackHeader;
import io.backstay.wlog.PackReader.Paddings;
import io.backstay.wlog.WlogItem;
import io.backstay.wlog.WlogReader;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Reads a whole stream of wlogs and verifies every checksum. */
final class WlogInspection {
  private final Findings findings = new Findings();
  private final List<WlogShown> wlogs = new ArrayList<>();
  private Totals totals = Totals.NONE;
  private WlogShown current;

  /**
   * The result.
   *
   * @param findingsCount total number of errors; at most the first 1000 are listed
   */
  record Report(
      String file,
      List<WlogShown> wlogs,
      Totals totals,
      long findingsCount,
      List<FormatFault> findings) {}

  private WlogInspection() {}

  /**
   * @param packs receives each pack with a valid header
   * @throws io.backstay.wlog.MalformedLogException if the stream is not a wlog
   */
  static Report of(String file, ReadableByteChannel in, PackShown.Sink packs) throws IOException {
    return new WlogInspection().run(file, in, packs);
  }

  private Report run(String file, ReadableByteChannel in, PackShown.Sink packs) throws IOException {
    WlogReader reader =
        new WlogReader(
            in,
            Paddings.MAY_BE_EMPTY,
            fault -> findings.add(fault.offsetBytes(), fault.lsid(), fault.found()));
    for (Optional<WlogItem> next = reader.next(); next.isPresent(); next = reader.next()) {
      switch (next.get()) {
        case WlogItem.Begin begin -> begin(begin);
        case WlogItem.Pack(long at, PackHeader header) -> {
          totals = totals.plus(header);
          packs.pack(PackShown.of(at, header));
        }
        case WlogItem.Io _ -> {} // The reader has already verified the checksum.
        case WlogItem.End end -> current = current.ended(end);
      }
    }
    wlogs.add(current);
    return new Report(file, List.copyOf(wlogs), totals, findings.count(), findings.told());
  }

  private void begin(WlogItem.Begin begin) {
    if (current != null) wlogs.add(current);
    current = WlogShown.of(begin);
  }
}
