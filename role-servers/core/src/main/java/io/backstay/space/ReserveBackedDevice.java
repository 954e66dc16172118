package io.backstay.space;

import io.backstay.platform.BlockDevice;
import io.backstay.space.ReserveBackedDirectory.WritePurpose;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A file in a {@link ReserveBackedDirectory}. On a full disk, only work that frees space may use
 * the reserve, and only up to half of it.
 */
final class ReserveBackedDevice implements BlockDevice {
  private final BlockDevice device;
  private final SpaceReserve reserve;
  private final WritePurpose purpose;

  ReserveBackedDevice(BlockDevice device, SpaceReserve reserve, WritePurpose purpose) {
    this.device = device;
    this.reserve = reserve;
    this.purpose = purpose;
  }

  @Override
  public long sizeBytes() {
    return device.sizeBytes();
  }

  @Override
  public long refreshSize() throws IOException {
    return device.refreshSize();
  }

  @Override
  public void extend(long newSizeBytes) throws IOException {
    device.extend(newSizeBytes);
  }

  @Override
  public int alignmentBytes() {
    return device.alignmentBytes();
  }

  @Override
  public void read(long offset, ByteBuffer into) throws IOException {
    device.read(offset, into);
  }

  @Override
  public boolean readCached(long offset, ByteBuffer into) throws IOException {
    return device.readCached(offset, into);
  }

  @Override
  public void write(long offset, ByteBuffer from) throws IOException {
    if (purpose == WritePurpose.BULK) {
      device.write(offset, from);
      return;
    }
    int position = from.position();
    reserve.writeUsingHalfReserve(() -> {
      device.write(offset, from.position(position));
      return device;
    });
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    reserve.writeUsingHalfReserve(() -> {
      device.zero(offset, lengthBytes);
      return device;
    });
  }

  @Override
  public long nextDataOffset(long offset) throws IOException {
    return device.nextDataOffset(offset);
  }

  @Override
  public void startWriteback(long offset, long lengthBytes) throws IOException {
    device.startWriteback(offset, lengthBytes);
  }

  @Override
  public void flush() throws IOException {
    device.flush();
  }

  @Override
  public void close() throws IOException {
    device.close();
  }

  @Override
  public String toString() {
    return device.toString();
  }
}
