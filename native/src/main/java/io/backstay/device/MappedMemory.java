package io.backstay.device;

import io.backstay.platform.SharedMemory;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * A memory-mapped file in an in-memory file system. It is unmapped only once nothing references it,
 * because reading unmapped memory would crash the process.
 */
final class MappedMemory implements SharedMemory {
  private static final VarHandle LONG =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private final String path;
  private final ByteBuffer bytes;

  MappedMemory(String path, ByteBuffer bytes) {
    this.path = path;
    this.bytes = bytes;
  }

  @Override
  public int sizeBytes() {
    return bytes.capacity();
  }

  @Override
  public void put(int at, ByteBuffer from) {
    bytes.put(at, from, from.position(), from.remaining());
  }

  @Override
  public ByteBuffer slice(int at, int lengthBytes) {
    return bytes.slice(at, lengthBytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  @Override
  public long readLong(int at) {
    return (long) LONG.getAcquire(bytes, at);
  }

  @Override
  public void writeLong(int at, long value) {
    LONG.setRelease(bytes, at, value);
  }

  @Override
  public void close() {}

  @Override
  public String toString() {
    return path;
  }
}
