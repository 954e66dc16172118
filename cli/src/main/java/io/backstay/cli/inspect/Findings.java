package io.backstay.cli.inspect;

import java.util.ArrayList;
import java.util.List;

/** Counts all errors, but keeps only the first ones for the report. */
final class Findings {
  private static final int TOLD_MAX = 1000;
  private final List<FormatFault> told = new ArrayList<>();
  private long count;

  void add(long offsetBytes, Long lsid, String found) {
    count++;
    if (told.size() < TOLD_MAX) told.add(new FormatFault(offsetBytes, lsid, found));
  }

  long count() {
    return count;
  }

  List<FormatFault> told() {
    return List.copyOf(told);
  }
}
