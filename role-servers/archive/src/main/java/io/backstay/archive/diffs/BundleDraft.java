package io.backstay.archive.diffs;

import com.github.luben.zstd.ZstdCompressCtx;
import io.backstay.chain.BundleName;
import io.backstay.diff.DiffDraft;
import io.backstay.wire.Payload;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;

/**
 * Writes a file in the format of {@link BundleTable} under a temporary name. Closing it before the
 * rename deletes it. Not thread-safe.
 */
public final class BundleDraft implements Closeable {
  private static final int ZSTD_LEVEL = 1;

  private final DiffDraft file;
  private final List<BundleTable.Member> members;
  private final ChainReadCache memory;
  private final IntStream.Builder positions = IntStream.builder();
  private final CRC32C checksum = new CRC32C();
  private final ZstdCompressCtx zstd = new ZstdCompressCtx().setLevel(ZSTD_LEVEL).setChecksum(true);

  BundleDraft(DiffDraft file, List<BundleTable.Member> members, ChainReadCache memory) {
    this.file = file;
    this.members = members;
    this.memory = memory;
  }

  /**
   * Appends the next part of the members' wdiffs.
   *
   * @param bytes a multiple of 64 KiB, or the rest of a wdiff
   */
  public void write(ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) {
      byte[] block = new byte[Math.min(bytes.remaining(), Payload.CHECKSUM_BLOCK)];
      bytes.get(block);
      writeFrame(compress(block));
    }
  }

  void writeFrame(byte[] frame) throws IOException {
    if (file.sizeBytes() == 0) append(compress(new BundleTable(members, new int[0]).encode()));
    positions.accept((int) file.sizeBytes());
    append(frame);
  }

  /** Makes the file durable and reads it back, because it is about to become the only copy. */
  void finish() throws IOException {
    int end = (int) file.sizeBytes();
    append(compress(new BundleTable(members, positions.add(end).build().toArray()).encode()));
    append(allocate(Integer.BYTES).putInt(end).array());
    file.finishAndFlush();
    try (BundleReader written = new BundleReader(file.openFinishedForReading(), memory)) {
      if (written.checksum() != checksum.getValue() || !written.hasBothTables())
        throw new IOException(
            "a new bundle of diffs differs from what was written; check the disk");
    }
  }

  private byte[] compress(byte[] content) {
    byte[] compressed = zstd.compress(content);
    return allocate(Integer.BYTES + compressed.length)
        .putInt(compressed.length)
        .put(compressed)
        .array();
  }

  private static ByteBuffer allocate(int bytes) {
    return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  private void append(byte[] bytes) throws IOException {
    checksum.update(bytes);
    file.write(ByteBuffer.wrap(bytes));
  }

  List<BundleTable.Member> members() {
    return members;
  }

  long sizeBytes() {
    return file.sizeBytes();
  }

  void rename(BundleName name) throws IOException {
    file.rename(name.fileName());
  }

  @Override
  public void close() throws IOException {
    zstd.close();
    file.close();
  }
}
