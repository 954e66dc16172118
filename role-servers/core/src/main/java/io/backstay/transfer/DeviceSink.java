package io.backstay.transfer;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Writes ranges to a device. The caller must make them durable: {@link RangeSink#makeDurable}. */
public final class DeviceSink {
  /** The content of the device before the first write. */
  public enum InitialContent {
    /** The device is all zero, so zero ranges need not be written. */
    ZEROES,
    /** The device may contain any data, so zero ranges must be written too. */
    ANYTHING
  }

  private final BlockDevice device;
  private final InitialContent initialContent;

  public DeviceSink(BlockDevice device, InitialContent initialContent) {
    this.device = device;
    this.initialContent = initialContent;
  }

  /** Writes the data blocks of a chunk, coalescing adjacent ones, and zeroes the gaps. */
  public void write(Message.ImageChunk chunk, ByteBuffer data) throws IOException {
    int blocks = Payload.blockCount(chunk.lengthBytes());
    int at = data.position();
    for (int i = 0; i < blocks; ) {
      boolean full = isData(chunk, i);
      int end = i + 1;
      while (end < blocks && isData(chunk, end) == full) end++;
      int from = i * Payload.CHECKSUM_BLOCK;
      int length = Math.min(end * Payload.CHECKSUM_BLOCK, chunk.lengthBytes()) - from;
      if (full) {
        put(chunk.offset() + from, data.slice(at, length));
        at += length;
      } else {
        zero(chunk.offset() + from, length);
      }
      i = end;
    }
  }

  public void zero(long offset, long lengthBytes) throws IOException {
    if (initialContent == InitialContent.ZEROES) return;
    long tail = tail(offset, lengthBytes);
    if (lengthBytes > tail) device.zero(offset, lengthBytes - tail);
    if (tail > 0) overlay(offset + lengthBytes - tail, ByteBuffer.allocate((int) tail));
  }

  private void put(long offset, ByteBuffer bytes) throws IOException {
    int length = bytes.remaining();
    int tail = (int) tail(offset, length);
    if (length > tail) device.write(offset, bytes.slice(0, length - tail));
    if (tail > 0) overlay(offset + length - tail, bytes.slice(length - tail, tail));
  }

  /** If the device is larger than the image, the length of the partial last block; else 0. */
  private long tail(long offset, long lengthBytes) {
    return offset + lengthBytes == device.sizeBytes() ? 0 : lengthBytes % device.alignmentBytes();
  }

  /** Writes the end of the image to a larger device, preserving the device's data beyond it. */
  private void overlay(long offset, ByteBuffer bytes) throws IOException {
    int length = (int) Math.min(device.alignmentBytes(), device.sizeBytes() - offset);
    ByteBuffer block = BufferPool.allocateAligned(length);
    device.read(offset, block);
    device.write(offset, block.clear().put(0, bytes, bytes.position(), bytes.remaining()));
  }

  private static boolean isData(Message.ImageChunk chunk, int block) {
    return (chunk.dataBlocks() >>> block & 1) == 1;
  }
}
