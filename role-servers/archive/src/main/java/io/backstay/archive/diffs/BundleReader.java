package io.backstay.archive.diffs;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdException;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Payload;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Optional;
import java.util.zip.CRC32C;

/** Reads a file in the format of {@link BundleTable}. Thread-safe. */
public final class BundleReader implements Closeable {
  private static final int BLOCK = Payload.CHECKSUM_BLOCK;
  private static final int PAGE = BufferPool.ALIGNMENT_BYTES;

  private final BlockDevice file;
  private final BounceBufferReader reads;

  public BundleReader(BlockDevice file, ChainReadCache memory) {
    this.file = file;
    this.reads = memory.bundleReads;
  }

  long sizeBytes() {
    return file.sizeBytes();
  }

  /**
   * @throws DamagedDiffException if both copies are damaged; other failures may be temporary
   */
  public BundleTable readTable() throws IOException {
    try {
      return readLastTable();
    } catch (IOException last) {
      try {
        return locateFrames(readFirstTable());
      } catch (DamagedDiffException first) {
        throw last;
      }
    }
  }

  boolean hasBothTables() {
    try {
      return readLastTable().members().equals(readFirstTable().members());
    } catch (IOException e) {
      return false;
    }
  }

  private BundleTable readLastTable() throws IOException {
    long end = sizeBytes() - Integer.BYTES;
    int position = readInt(end);
    BundleTable table = decodeTable(position, end);
    if (!table.hasPositions()) throw damagedError(position, "the last table is missing");
    return table;
  }

  private BundleTable readFirstTable() throws IOException {
    return decodeTable(0, endOfFrame(0));
  }

  private BundleTable decodeTable(int from, long to) throws IOException {
    return decompress(read(from, to))
        .flatMap(BundleTable::decode)
        .orElseThrow(() -> damagedError(from, "the table is invalid"));
  }

  /** Follows the frames' lengths as far as they are readable. */
  private BundleTable locateFrames(BundleTable first) {
    int[] positions = new int[first.frameCount() + 1];
    int found = 0;
    try {
      for (; found < positions.length; found++)
        positions[found] = endOfFrame(found == 0 ? 0 : positions[found - 1]);
    } catch (DamagedDiffException e) {
      Arrays.fill(positions, found, positions.length, BundleTable.CORRUPT);
    } catch (IOException e) {
      Arrays.fill(positions, found, positions.length, BundleTable.UNREADABLE);
    }
    return new BundleTable(first.members(), positions);
  }

  private int endOfFrame(int position) throws IOException {
    int length = readInt(position);
    if (length <= 0 || length > sizeBytes() - position - Integer.BYTES)
      throw damagedError(position, "the frame's length is invalid");
    return position + Integer.BYTES + length;
  }

  private int readInt(long position) throws IOException {
    return ByteBuffer.wrap(read(position, position + Integer.BYTES))
        .order(ByteOrder.LITTLE_ENDIAN)
        .getInt();
  }

  /** A frame as it is stored. A damaged one is read twice, so that a bad read is never copied. */
  byte[] readFrameForCopy(int from, int to) throws IOException {
    byte[] frame = read(from, to);
    if (decompress(frame).isEmpty() && !Arrays.equals(frame, read(from, to)))
      throw new IOException(
          "two reads of %s at byte %d returned different data".formatted(file, from));
    return frame;
  }

  /** The CRC32C of the whole file. */
  long checksum() throws IOException {
    CRC32C crc = new CRC32C();
    for (long at = 0; at < sizeBytes(); at += reads.bytesMax())
      crc.update(reads.read(file, at, (int) Math.min(reads.bytesMax(), sizeBytes() - at)));
    return crc.getValue();
  }

  private byte[] read(long from, long to) throws IOException {
    if (to == BundleTable.UNREADABLE)
      throw new IOException("cannot locate a frame in %s because of a read error".formatted(file));
    if (from < 0
        || to - from < Integer.BYTES
        || to > sizeBytes()
        || to - from > BundleTable.BYTES_MAX)
      throw damagedError(Math.clamp(from, 0, sizeBytes()), "a frame is missing");
    ByteBuffer bytes = ByteBuffer.allocate((int) (to - from));
    long end = Math.min(Math.ceilDiv(to, PAGE) * PAGE, sizeBytes());
    for (long at = from / PAGE * PAGE; bytes.hasRemaining(); at += reads.bytesMax()) {
      int skipped = (int) Math.max(0, from - at);
      reads.read(
          file,
          at,
          (int) Math.min(reads.bytesMax(), end - at),
          pages ->
              bytes.put(
                  pages.slice(skipped, Math.min(bytes.remaining(), pages.limit() - skipped))));
    }
    return bytes.array();
  }

  private static Optional<byte[]> decompress(byte[] frame) {
    int length = frame.length - Integer.BYTES;
    long size = length == 0 ? 0 : Zstd.getFrameContentSize(frame, Integer.BYTES, length);
    if (size <= 0 || size > BundleTable.BYTES_MAX) return Optional.empty();
    byte[] content = new byte[(int) size];
    try {
      long found =
          Zstd.decompressByteArray(content, 0, content.length, frame, Integer.BYTES, length);
      return found == size ? Optional.of(content) : Optional.empty();
    } catch (ZstdException e) {
      return Optional.empty();
    }
  }

  private DamagedDiffException damagedError(long position, String found) {
    return new DamagedDiffException(
        "the bundle %s is damaged at byte %d: %s".formatted(file, position, found));
  }

  /** A member's wdiff as a read-only device. Closing it closes this reader. */
  BlockDevice asWdiff(BundleTable.Member member, int[] positions) {
    return new MemberDevice(member.wdiffName(), member.wdiffBytes(), positions);
  }

  @Override
  public void close() throws IOException {
    file.close();
  }

  /** Caches nothing, because a reader of a long chain keeps hundreds of wdiffs open. */
  private final class MemberDevice implements BlockDevice {
    private final String name;
    private final int wdiffBytes;
    private final int[] positions;

    MemberDevice(String name, int wdiffBytes, int[] positions) {
      this.name = name;
      this.wdiffBytes = wdiffBytes;
      this.positions = positions;
    }

    @Override
    public void read(long offset, ByteBuffer into) throws IOException {
      requireRange(offset, into);
      for (int at = (int) offset; into.hasRemaining(); ) {
        int frame = at / BLOCK;
        byte[] block =
            decompress(BundleReader.this.read(positions[frame], positions[frame + 1]))
                .filter(bytes -> bytes.length == Math.min(BLOCK, wdiffBytes - frame * BLOCK))
                .orElseThrow(
                    () -> damagedError(positions[frame], name + " does not match its checksum"));
        int length = Math.min(into.remaining(), block.length - at % BLOCK);
        into.put(block, at % BLOCK, length);
        at += length;
      }
    }

    @Override
    public long sizeBytes() {
      return wdiffBytes;
    }

    @Override
    public int alignmentBytes() {
      return 1;
    }

    @Override
    public long nextDataOffset(long offset) {
      return offset;
    }

    @Override
    public void write(long offset, ByteBuffer from) {
      throw new IllegalStateException(this + " is read-only");
    }

    @Override
    public void zero(long offset, long lengthBytes) {
      throw new IllegalStateException(this + " is read-only");
    }

    @Override
    public void flush() {}

    @Override
    public void close() throws IOException {
      file.close();
    }

    @Override
    public String toString() {
      return name + " in " + file;
    }
  }
}
