package io.backstay.cli.inspect;

import io.backstay.cli.terminal.UnitFormat;
import java.util.ArrayList;
import java.util.List;

final class InspectFormatter {
  private InspectFormatter() {}

  static String format(WlogInspector.Report report) {
    List<String> lines = new ArrayList<>(report.wlogs().stream().map(WlogView::toString).toList());
    return endText(lines, report.totals(), report.findingsCount(), report.findings());
  }

  static String format(LogDeviceInspector.Report report) {
    List<String> lines = new ArrayList<>();
    lines.add(report.superSector().toString());
    lines.add(
        "log from lsid %d to lsid %d; found at its end: %s"
            .formatted(report.superSector().oldestLsid(), report.endLsid(), report.endFound()));
    return endText(lines, report.totals(), report.findingsCount(), report.findings());
  }

  private static String endText(
      List<String> lines, LogTotals totals, long findingsCount, List<FormatFault> findings) {
    lines.add(
        "%d packs, %s including headers: %d normal (%s), %d discard (%s), %d padding (%s)"
            .formatted(
                totals.packs(),
                UnitFormat.bytes(totals.logBytes()),
                totals.normal(),
                UnitFormat.bytes(totals.normalBytes()),
                totals.discard(),
                UnitFormat.bytes(totals.discardBytes()),
                totals.padding(),
                UnitFormat.bytes(totals.paddingBytes())));
    return findingsText(lines, findingsCount, findings);
  }

  static String format(WdiffInspector.Report report) {
    DiffTotals totals = report.totals();
    List<String> lines = new ArrayList<>();
    lines.add("%s wdiff, uuid %s".formatted(report.format(), report.uuid()));
    if (report.packs() != null) lines.add("%d packs".formatted(report.packs()));
    if (report.indexOffset() != null)
      lines.add(
          "index at byte %d, built from %d writes, zeroes and discards"
              .formatted(report.indexOffset(), report.ios()));
    lines.add(
        "%d normal (%s, stored in %s), %d allzero (%s), %d discard (%s), up to sector %d"
            .formatted(
                totals.normal(),
                UnitFormat.bytes(totals.normalBytes()),
                UnitFormat.bytes(totals.dataBytes()),
                totals.allzero(),
                UnitFormat.bytes(totals.allzeroBytes()),
                totals.discard(),
                UnitFormat.bytes(totals.discardBytes()),
                totals.endSector()));
    return findingsText(lines, report.findingsCount(), report.findings());
  }

  private static String findingsText(
      List<String> lines, long findingsCount, List<FormatFault> findings) {
    lines.add(findingsCount == 0 ? "nothing is wrong" : findingsCount + " findings:");
    for (FormatFault finding : findings) lines.add("  " + finding);
    if (findingsCount > findings.size()) lines.add("  and more");
    return String.join(System.lineSeparator(), lines);
  }
}
