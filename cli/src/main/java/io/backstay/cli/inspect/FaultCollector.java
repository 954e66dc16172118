package io.backstay.cli.inspect;

import java.util.ArrayList;
import java.util.List;

/** Counts all errors, but keeps only the first ones for the report. */
final class FaultCollector {
  private static final int REPORTED_MAX = 1000;
  private final List<FormatFault> reportedFaults = new ArrayList<>();
  private long count;

  void add(long offsetBytes, Long lsid, String found) {
    count++;
    if (reportedFaults.size() < REPORTED_MAX)
      reportedFaults.add(new FormatFault(offsetBytes, lsid, found));
  }

  long count() {
    return count;
  }

  List<FormatFault> reportedFaults() {
    return List.copyOf(reportedFaults);
  }
}
