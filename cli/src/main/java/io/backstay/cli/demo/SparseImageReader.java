package io.backstay.cli.demo;

import io.backstay.device.LinuxDeviceProvider;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;

/**
 * A raw disk image that is read in chunks. Holes are skipped, so a thin image may be very large.
 */
final class SparseImageReader {
  static final int CHUNK_BYTES = 1 << 20;

  private static final int QCOW2_MAGIC = 0x514649fb;

  private final Path path;

  SparseImageReader(Path path) {
    this.path = path;
  }

  Path path() {
    return path;
  }

  interface ChunkConsumer {
    /** The buffer is valid only during the call. */
    void accept(long offset, ByteBuffer chunk) throws IOException;
  }

  /**
   * An image that the user named.
   *
   * @throws BackstayException if it is missing, unreadable, empty, no regular file, or qcow2
   */
  static SparseImageReader openValidated(Path path) throws IOException, BackstayException {
    String advice = "give --image a raw disk image, or omit the option";
    if (Files.notExists(path))
      throw unusableError(ErrorCode.NOT_FOUND, path, "no such file", advice);
    if (!Files.isReadable(path))
      throw unusableError(
          ErrorCode.UNSUPPORTED, path, "permission denied", "make the file readable");
    if (!Files.isRegularFile(path))
      throw unusableError(ErrorCode.UNSUPPORTED, path, "it is not a regular file", advice);
    if (Files.size(path) == 0)
      throw unusableError(ErrorCode.UNSUPPORTED, path, "the file is empty", advice);
    SparseImageReader image = new SparseImageReader(path.toRealPath());
    if (image.readHead(Integer.BYTES).getInt() == QCOW2_MAGIC)
      throw unusableError(
          ErrorCode.UNSUPPORTED,
          path,
          "it is a qcow2 image",
          "convert it first: qemu-img convert -f qcow2 -O raw %s disk.img".formatted(path));
    return image;
  }

  static BackstayException unusableError(ErrorCode code, Path path, String found, String next) {
    return code.exception("the demo cannot use this image")
        .attempted("run the demo on a copy of " + path)
        .found(found)
        .next(next);
  }

  long sizeBytes() throws IOException {
    return Files.size(path);
  }

  /** The first bytes, padded with zeroes if the image is shorter. */
  ByteBuffer readHead(int bytes) throws IOException {
    try (InputStream in = Files.newInputStream(path)) {
      return ByteBuffer.wrap(Arrays.copyOf(in.readNBytes(bytes), bytes));
    }
  }

  /** Appends zeroes, and creates the file if necessary. */
  void extend(long bytes) throws IOException {
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      file.setLength(file.length() + bytes);
    }
  }

  /** Makes a sparse copy that only this user can read, padded to a whole number of chunks. */
  SparseImageReader copyTo(Path target) throws IOException {
    var ownerOnly =
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
    SparseImageReader copy = new SparseImageReader(Files.createFile(target, ownerOnly));
    copy.extend(Math.ceilDiv(sizeBytes(), CHUNK_BYTES) * CHUNK_BYTES);
    try (FileChannel out = FileChannel.open(target, StandardOpenOption.WRITE)) {
      forEachDataChunk((offset, chunk) -> {
        while (chunk.hasRemaining()) out.write(chunk, offset + chunk.position());
      });
    }
    return copy;
  }

  /** The offsets of the chunks that are not all zeroes, in ascending order. */
  List<Long> dataOffsets() throws IOException {
    List<Long> offsets = new ArrayList<>();
    forEachDataChunk((offset, _) -> offsets.add(offset));
    return offsets;
  }

  /** Visits the chunks that are not all zeroes, in ascending order. */
  void forEachDataChunk(ChunkConsumer consumer) throws IOException {
    ByteBuffer chunk = BufferPool.allocateAligned(CHUNK_BYTES);
    ByteBuffer zeroes = ByteBuffer.allocate(CHUNK_BYTES);
    try (BlockDevice device = open()) {
      for (long offset = 0;
          (offset = nextChunk(device, offset)) < device.sizeBytes();
          offset += CHUNK_BYTES) {
        read(device, offset, chunk);
        if (!chunk.equals(zeroes.limit(chunk.limit()))) consumer.accept(offset, chunk);
      }
    }
  }

  /** The offset of the first byte that differs, or the smaller size if the sizes differ. */
  OptionalLong mismatch(SparseImageReader other) throws IOException {
    long size = sizeBytes();
    if (size != other.sizeBytes()) return OptionalLong.of(Math.min(size, other.sizeBytes()));
    ByteBuffer leftChunk = BufferPool.allocateAligned(CHUNK_BYTES);
    ByteBuffer rightChunk = BufferPool.allocateAligned(CHUNK_BYTES);
    try (BlockDevice left = open();
        BlockDevice right = other.open()) {
      for (long offset = 0; ; offset += CHUNK_BYTES) {
        offset = Math.min(nextChunk(left, offset), nextChunk(right, offset));
        if (offset >= size) return OptionalLong.empty();
        int index = read(left, offset, leftChunk).mismatch(read(right, offset, rightChunk));
        if (index >= 0) return OptionalLong.of(offset + index);
      }
    }
  }

  private BlockDevice open() throws IOException {
    return new LinuxDeviceProvider(Env.system()).openReadOnly(path.toString());
  }

  /**
   * The first chunk from {@code offset} on that is not a hole; at least the size if there is none.
   */
  private static long nextChunk(BlockDevice device, long offset) throws IOException {
    long data = offset < device.sizeBytes() ? device.nextDataOffset(offset) : offset;
    return data < device.sizeBytes() ? data - data % CHUNK_BYTES : data;
  }

  private static ByteBuffer read(BlockDevice device, long offset, ByteBuffer chunk)
      throws IOException {
    device.read(
        offset, chunk.clear().limit((int) Math.min(CHUNK_BYTES, device.sizeBytes() - offset)));
    return chunk.flip();
  }
}
