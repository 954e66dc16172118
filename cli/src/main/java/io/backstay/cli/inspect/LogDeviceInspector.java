package io.backstay.cli.inspect;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.LogRecord;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.PackHeader;
import io.backstay.wlog.PackHeaderReader;
import io.backstay.wlog.PackHeaderReader.EmptyPaddingPolicy;
import io.backstay.wlog.RedoScanner;
import io.backstay.wlog.SuperSector;
import io.backstay.wlog.SuperSectorPair;
import io.backstay.wlog.SuperSectorPair.Invalid;
import io.backstay.wlog.SuperSectorPair.Valid;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.List;

/**
 * Reads a log device and verifies all checksums: both copies of the super sector, and the log from
 * its oldest lsid to its end. If the device is in use, it may change during the scan, which can
 * look like an error at the end of the log.
 */
final class LogDeviceInspector {
  private final FileChannel device;
  private final LogpackView.Sink packs;
  private final FaultCollector faultCollector = new FaultCollector();
  private LogTotals totals = LogTotals.NONE;

  /**
   * The result.
   *
   * @param superSector the valid copy
   * @param ringOffsetBytes position of the ring
   * @param endLsid end of the log
   * @param endFound what follows the end of the log
   * @param findingsCount total number of errors; at most the first 1000 are listed
   */
  record Report(
      String file,
      @JsonProperty("super") SuperSectorView superSector,
      long ringOffsetBytes,
      @JsonProperty("end_lsid") long endLsid,
      String endFound,
      LogTotals totals,
      long findingsCount,
      List<FormatFault> findings) {}

  private LogDeviceInspector(FileChannel device, LogpackView.Sink packs) {
    this.device = device;
    this.packs = packs;
  }

  /**
   * @param packs receives each complete pack; if the last pack is incomplete, only its complete
   *     records
   * @throws MalformedLogException if there is no super sector at either position
   */
  static Report inspect(String file, FileChannel device, LogpackView.Sink packs)
      throws IOException {
    return new LogDeviceInspector(device, packs).run(file);
  }

  private Report run(String file) throws IOException {
    SuperSectorPair both = SuperSectorPair.read(readHead());
    SuperSector sector = both.validSector();
    validate(both, sector);
    LogLayout layout = sector.layout();
    if (layout.sizeBytes() > device.size()) {
      faultCollector.add(
          device.size(),
          null,
          "the device ends here, but its ring extends to byte %d".formatted(layout.sizeBytes()));
    }
    PackHeaderReader reader =
        new PackHeaderReader(sector.blockBytes(), sector.salt(), EmptyPaddingPolicy.MAY_BE_EMPTY);
    RedoScanner.Result result =
        new RedoScanner(layout, reader, this::readRing).scan(sector.oldestLsid(), sink(layout));
    validate(layout, sector, result);
    return new Report(
        file,
        SuperSectorView.of(both.validSlot(), sector),
        layout.physicalOffsetBytes(0),
        result.lsid(),
        result.found(),
        totals,
        faultCollector.count(),
        faultCollector.reportedFaults());
  }

  private RedoScanner.Sink sink(LogLayout layout) {
    return new RedoScanner.Sink() {
      @Override
      public void onRecord(PackHeader pack, LogRecord record, ByteBuffer blocks) {
        // The scan has already verified this checksum.
      }

      @Override
      public void onPackEnd(PackHeader pack) {
        emitPack(layout, pack);
      }
    };
  }

  private void emitPack(LogLayout layout, PackHeader pack) {
    totals = totals.plus(pack);
    packs.accept(LogpackView.of(layout.physicalOffsetBytes(pack.lsid()), pack));
  }

  private void validate(SuperSectorPair both, SuperSector chosen) throws IOException {
    long secondBytes = chosen.layout().secondSuperOffsetBytes();
    if (both.first() instanceof Invalid(String found)) {
      faultCollector.add(SuperSectorPair.HEAD_OFFSET_BYTES, null, "first super sector: " + found);
    }
    switch (both.second()) {
      case Invalid(String found) -> {
        // walb never writes the second copy, so zeroes there are not an error.
        if (!isZero(secondBytes, chosen.blockBytes())) {
          faultCollector.add(secondBytes, null, "second super sector: " + found);
        }
      }
      case Valid(SuperSector second) -> {
        if (!second.layout().equals(chosen.layout()) || !second.uuid().equals(chosen.uuid())) {
          faultCollector.add(
              secondBytes,
              null,
              "the second super sector belongs to another log: " + second.uuid());
        }
      }
    }
  }

  private void validate(LogLayout layout, SuperSector sector, RedoScanner.Result result) {
    result.torn().ifPresent(torn -> torn.validPrefix().ifPresent(kept -> emitPack(layout, kept)));
    if (result.torn().isPresent()) {
      PackHeader torn = result.torn().get().written();
      faultCollector.add(
          layout.physicalOffsetBytes(torn.lsid()), torn.lsid(), "a torn pack: " + result.found());
    }
    if (result.lsid() < sector.writtenLsid()) {
      faultCollector.add(
          layout.physicalOffsetBytes(result.lsid()),
          result.lsid(),
          "the log ends here, below written_lsid %d: %s"
              .formatted(sector.writtenLsid(), result.found()));
    }
  }

  private ByteBuffer readHead() throws IOException {
    long length =
        Math.min(SuperSectorPair.HEAD_BYTES, device.size() - SuperSectorPair.HEAD_OFFSET_BYTES);
    if (length < LogLayout.SMALL_BLOCK_BYTES) {
      throw new MalformedLogException(
          "not a log device: the size is only %d bytes, but the super sector would start at byte %d"
              .formatted(device.size(), SuperSectorPair.HEAD_OFFSET_BYTES));
    }
    ByteBuffer head = ByteBuffer.allocate((int) length);
    fill(SuperSectorPair.HEAD_OFFSET_BYTES, head);
    return head.flip();
  }

  private boolean isZero(long offset, int length) throws IOException {
    ByteBuffer block = ByteBuffer.allocate(length);
    fill(offset, block);
    return block.flip().mismatch(ByteBuffer.allocate(length)) < 0;
  }

  /** Returns zeroes past the end of an undersized device, which has already been reported. */
  private void readRing(long offset, ByteBuffer into) throws IOException {
    long there = Math.clamp(device.size() - offset, 0, into.remaining());
    int end = into.limit();
    fill(offset, into.limit(into.position() + (int) there));
    into.limit(end);
    while (into.hasRemaining()) into.put((byte) 0);
  }

  private void fill(long offset, ByteBuffer into) throws IOException {
    for (long at = offset; into.hasRemaining(); ) {
      int got = device.read(into, at);
      if (got < 0) {
        throw new EOFException(
            "the device ends at byte %d, but %d bytes were requested at offset %d"
                .formatted(device.size(), into.position() + into.remaining(), offset));
      }
      at += got;
    }
  }
}
