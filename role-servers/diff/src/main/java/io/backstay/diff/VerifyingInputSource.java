package io.backstay.diff;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/** A stored wdiff, verified against its sidecar block by block. */
final class VerifyingInputSource implements BufferedDiffInput.Source {
  private static final int WINDOW_BYTES = 2 * Payload.CHECKSUM_BLOCK;

  private final String name;
  private final BlockDevice device;
  private final long fileBytes;
  private final DiffChecksums checksums;
  private final CRC32C crc = new CRC32C();
  private long offset;

  /**
   * @throws CorruptDiffException if the file's length does not match its sidecar
   */
  VerifyingInputSource(String name, BlockDevice device, DiffSidecar sidecar) throws IOException {
    this.name = name;
    this.device = device;
    this.fileBytes = sidecar.fileBytes();
    this.checksums = new DiffChecksums(sidecar);
    if (device.sizeBytes() != fileBytes)
      throw new CorruptDiffException(
          "%s has %d bytes, but its sidecar says %d"
              .formatted(name, device.sizeBytes(), fileBytes));
  }

  ByteBuffer window() {
    return BufferPool.allocateAligned((int) Math.min(WINDOW_BYTES, Math.max(1, fileBytes)));
  }

  @Override
  public void fill(ByteBuffer window) throws IOException {
    window.clear().limit((int) Math.min(window.capacity(), fileBytes - offset));
    if (!window.hasRemaining()) return;
    device.read(offset, window);
    window.flip();
    for (int from = 0; from < window.limit(); from += Payload.CHECKSUM_BLOCK) {
      int length = Math.min(Payload.CHECKSUM_BLOCK, window.limit() - from);
      crc.reset();
      crc.update(window.slice(from, length));
      int block = (int) ((offset + from) / Payload.CHECKSUM_BLOCK);
      int expected = checksums.checksumOf(block, device::read);
      if ((int) crc.getValue() != expected)
        throw new CorruptDiffException(
            "%s: %d bytes at offset %d have CRC32C %08x, but the sidecar says %08x"
                .formatted(name, length, offset + from, (int) crc.getValue(), expected));
    }
    offset += window.limit();
  }

  @Override
  public void close() throws IOException {
    device.close();
  }
}
