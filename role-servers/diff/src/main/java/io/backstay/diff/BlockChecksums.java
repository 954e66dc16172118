package io.backstay.diff;

import io.backstay.model.Bytes;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Optional;
import java.util.zip.CRC32C;

/** Computes the CRC32C of each {@link Payload#CHECKSUM_BLOCK} of a stream. */
final class BlockChecksums {
  private final CRC32C crc = new CRC32C();
  private PackedNumberList whole = new PackedNumberList();

  /** Checksums of the checksum table. Present once the table is too large to keep in memory. */
  private Optional<BlockChecksums> tableChecksums = Optional.empty();

  private long bytes;

  /** Adds the buffer's remaining bytes, without changing its position or limit. */
  void add(ByteBuffer passing) {
    ByteBuffer from = passing.duplicate();
    while (from.hasRemaining()) {
      int left = Payload.CHECKSUM_BLOCK - (int) (bytes % Payload.CHECKSUM_BLOCK);
      int now = Math.min(left, from.remaining());
      crc.update(from.slice(from.position(), now));
      from.position(from.position() + now);
      bytes += now;
      if (now == left) {
        if (tableChecksums.isPresent())
          tableChecksums.get().add(encodeChecksum((int) crc.getValue()));
        else whole.addInt((int) crc.getValue());
        crc.reset();
      }
    }
  }

  static ByteBuffer encodeChecksum(int checksum) {
    return ByteBuffer.allocate(Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN).putInt(0, checksum);
  }

  /** From now on, keeps only the checksums of the checksum table, not the table itself. */
  void switchToTable() {
    if (tableChecksums.isPresent()) return;
    tableChecksums = Optional.of(new BlockChecksums());
    tableChecksums.get().add(whole.toBytes().view());
    whole = new PackedNumberList();
  }

  /** Present after {@link #switchToTable}. Covers only complete blocks. */
  Optional<BlockChecksums> tableChecksums() {
    return tableChecksums;
  }

  long bytes() {
    return bytes;
  }

  /** The checksums, 4 bytes each, little-endian. The last one may cover a partial block. */
  Bytes checksums() {
    if (bytes % Payload.CHECKSUM_BLOCK == 0) return whole.toBytes();
    PackedNumberList all = whole.copy();
    all.addInt((int) crc.getValue());
    return all.toBytes();
  }
}
