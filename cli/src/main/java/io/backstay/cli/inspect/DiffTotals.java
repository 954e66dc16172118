package io.backstay.cli.inspect;

import io.backstay.diff.DiffExtent;
import io.backstay.wdiff.DiffRecord.Kind;

/**
 * Summary statistics of a wdiff.
 *
 * @param normalBytes bytes of uncompressed data
 * @param dataBytes bytes of stored payloads; in an indexed wdiff, a payload counts once for each
 *     record that uses it
 * @param endSector first sector after the last record, and therefore the minimum size of the volume
 */
record DiffTotals(
    long normal,
    long normalBytes,
    long allzero,
    long allzeroBytes,
    long discard,
    long discardBytes,
    long dataBytes,
    long endSector) {
  static final DiffTotals NONE = new DiffTotals(0, 0, 0, 0, 0, 0, 0, 0);

  DiffTotals plus(DiffExtent diffExtent) {
    long bytes = 512L * diffExtent.sectors();
    int normals = diffExtent.kind() == Kind.NORMAL ? 1 : 0;
    int allzeroes = diffExtent.kind() == Kind.ALLZERO ? 1 : 0;
    int discards = diffExtent.kind() == Kind.DISCARD ? 1 : 0;
    return new DiffTotals(
        normal + normals,
        normalBytes + normals * bytes,
        allzero + allzeroes,
        allzeroBytes + allzeroes * bytes,
        discard + discards,
        discardBytes + discards * bytes,
        dataBytes + diffExtent.record().dataBytes(),
        diffExtent.endSectors());
  }
}
