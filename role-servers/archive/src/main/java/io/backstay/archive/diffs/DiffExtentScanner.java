package io.backstay.archive.diffs;

import io.backstay.wdiff.DiffHeader;
import io.backstay.wdiff.DiffPack;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.MalformedDiffException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;

/** Lists the contents of one wdiff from the headers of its packs. The data is not read. */
final class DiffExtentScanner implements ExtentStream {
  private final DiffBlockReader files;
  private final StoredDiff stored;
  private final int rank;
  private final ByteBuffer header = ByteBuffer.allocate(DiffPack.HEADER_BYTES);
  private long position;
  private long body;
  private Iterator<DiffRecord> records = List.<DiffRecord>of().iterator();

  DiffExtentScanner(DiffBlockReader files, int rank) throws IOException {
    this.files = files;
    this.stored = files.diff(rank);
    this.rank = rank;
    try {
      DiffHeader header =
          DiffHeader.read(files.read(rank, 0, ByteBuffer.allocate(DiffHeader.SIZE_BYTES)));
      if (header.format() != DiffHeader.Format.SORTED)
        throw new DamagedDiffException(stored, 0, "it is not a sorted wdiff");
    } catch (MalformedDiffException e) {
      throw new DamagedDiffException(stored, 0, e.getMessage());
    }
    this.position = DiffHeader.SIZE_BYTES;
  }

  @Override
  public Optional<ChainExtent> next() throws IOException {
    while (!records.hasNext()) {
      if (!nextPack()) return Optional.empty();
    }
    DiffRecord record = records.next();
    return Optional.of(
        new ChainExtent(record.offsetSectors(), record.sectors(), rank, content(record)));
  }

  private boolean nextPack() throws IOException {
    // A wdiff may end without an end pack.
    if (position == stored.fileBytes()) return false;
    switch (DiffPack.read(files.read(rank, position, header.clear()))) {
      case DiffPack.ReadResult.Pack(DiffPack pack) -> {
        body = position + DiffPack.HEADER_BYTES;
        position = body + pack.bodyBytes();
        records = pack.records().iterator();
        return true;
      }
      case DiffPack.ReadResult.End end -> {
        return false;
      }
      case DiffPack.ReadResult.Invalid(String found) ->
          throw new DamagedDiffException(stored, position, found);
    }
  }

  private ChainExtent.Content content(DiffRecord record) {
    return switch (record.kind()) {
      case ALLZERO, DISCARD -> new ChainExtent.Zeroes();
      case NORMAL ->
          new ChainExtent.PayloadSlice(
              new ChainExtent.PayloadRef(
                  body + record.dataOffset(),
                  record.dataBytes(),
                  record.checksum(),
                  record.compression(),
                  record.sectors()),
              0);
    };
  }
}
