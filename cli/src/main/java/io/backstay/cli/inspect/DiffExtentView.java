package io.backstay.cli.inspect;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.diff.DiffExtent;
import io.backstay.wdiff.DiffRecord;
import java.util.HexFormat;
import java.util.Locale;

/**
 * A record of a wdiff.
 *
 * @param ioAddress position on the volume, in sectors of 512 bytes
 * @param ioBlocks length in sectors of 512 bytes
 * @param kind {@code normal}, {@code allzero} or {@code discard}
 * @param compressionType compression of the payload
 * @param dataSize stored size of the payload in bytes
 * @param ioOffset sector of the uncompressed payload at which the record starts; always 0 in a
 *     sorted wdiff
 * @param origBlocks length of the uncompressed payload in sectors; equal to ioBlocks in a sorted
 *     wdiff
 * @param checksum 8 hex digits
 */
record DiffExtentView(
    @JsonProperty("io_address") long ioAddress,
    @JsonProperty("io_blocks") int ioBlocks,
    String kind,
    int flags,
    @JsonProperty("compression_type") String compressionType,
    @JsonProperty("data_size") int dataSize,
    @JsonProperty("io_offset") int ioOffset,
    @JsonProperty("orig_blocks") int origBlocks,
    String checksum) {

  static DiffExtentView of(DiffExtent diffExtent) {
    DiffRecord record = diffExtent.record();
    return new DiffExtentView(
        diffExtent.offsetSectors(),
        diffExtent.sectors(),
        diffExtent.kind().name().toLowerCase(Locale.ROOT),
        diffExtent.kind().flags(),
        record.compression().externalName(),
        record.dataBytes(),
        diffExtent.fromSector(),
        record.uncompressedBytes() / 512,
        HexFormat.of().toHexDigits(record.checksum()));
  }

  @FunctionalInterface
  interface Sink {
    void accept(DiffExtentView record);
  }

  @Override
  public String toString() {
    String data =
        dataSize == 0
            ? ""
            : "  %s  data_size %d  io_offset %d  orig_blocks %d  checksum %s"
                .formatted(compressionType, dataSize, ioOffset, origBlocks, checksum);
    return "%-8s io_address %d  io_blocks %d%s".formatted(kind, ioAddress, ioBlocks, data);
  }
}
