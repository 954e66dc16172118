package io.backstay.space;

import io.backstay.seam.BlockDevice;
import io.backstay.space.ReservedDirectory.Purpose;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A file in a {@link ReservedDirectory}. On a full disk, only work that frees space may use the
 * reserve, and only up to half of it.
 */
final class ReservedDevice implements BlockDevice {
  private final BlockDevice device;
  private final SpaceReserve reserve;
  private final Purpose purpose;

  ReservedDevice(BlockDevice device, SpaceReserve reserve, Purpose purpose) {
    this.device = device;
    this.reserve = reserve;
    this.purpose = purpose;
  }

  @Override
  public long sizeBytes() {
    return device.sizeBytes();
  }

  @Override
  public long remeasure() throws IOException {
    return device.remeasure();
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
  public boolean readNow(long offset, ByteBuffer into) throws IOException {
    return device.readNow(offset, into);
  }

  @Override
  public void write(long offset, ByteBuffer from) throws IOException {
    if (purpose == Purpose.BULK) {
      device.write(offset, from);
      return;
    }
    int position = from.position();
    reserve.writeLarge(() -> {
      device.write(offset, from.position(position));
      return device;
    });
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    reserve.writeLarge(() -> {
      device.zero(offset, lengthBytes);
      return device;
    });
  }

  @Override
  public long nextData(long offset) throws IOException {
    return device.nextData(offset);
  }

  @Override
  public void beginWriting(long offset, long lengthBytes) throws IOException {
    device.beginWriting(offset, lengthBytes);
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
