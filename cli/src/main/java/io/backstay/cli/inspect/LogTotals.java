package io.backstay.cli.inspect;

import io.backstay.wlog.LogRecord;
import io.backstay.wlog.PackHeader;

/**
 * Summary statistics of a log.
 *
 * @param normalBytes bytes of data in writes
 * @param logBytes size of all complete packs with their headers
 */
record LogTotals(
    long packs,
    long normal,
    long normalBytes,
    long discard,
    long discardBytes,
    long padding,
    long paddingBytes,
    long logBytes) {

  static final LogTotals NONE = new LogTotals(0, 0, 0, 0, 0, 0, 0, 0);

  LogTotals plus(PackHeader pack) {
    long[] count = new long[LogRecord.Kind.values().length];
    long[] bytes = new long[count.length];
    for (LogRecord record : pack.records()) {
      count[record.kind().ordinal()]++;
      bytes[record.kind().ordinal()] += record.sizeSectors() * 512;
    }
    int normals = LogRecord.Kind.NORMAL.ordinal();
    int discards = LogRecord.Kind.DISCARD.ordinal();
    int paddings = LogRecord.Kind.PADDING.ordinal();
    return new LogTotals(
        packs + 1,
        normal + count[normals],
        normalBytes + bytes[normals],
        discard + count[discards],
        discardBytes + bytes[discards],
        padding + count[paddings],
        paddingBytes + bytes[paddings],
        logBytes + pack.sizeBytes());
  }
}
