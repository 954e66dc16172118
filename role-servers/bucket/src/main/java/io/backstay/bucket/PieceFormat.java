package io.backstay.bucket;

import com.github.luben.zstd.ZstdCompressCtx;
import com.github.luben.zstd.ZstdDecompressCtx;
import com.github.luben.zstd.ZstdException;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.Optional;

/**
 * The plain text of a piece: a sequence of frames, each with about 1 MiB of the volume's data. All
 * numbers are big-endian.
 *
 * <pre>
 *   size  field
 *      4  n
 *      n  one zstd frame with a checksum, which contains:
 *           the data of all extents, in the order of the table
 *           16 bytes for each extent: its offset, and its length, which is negated for zeroes
 *           4 bytes: the number of extents
 * </pre>
 *
 * <p>Each frame says where its data belongs, so the pieces of one upload can be written and applied
 * in any order. The data comes first, so that it is aligned for direct IO after decompression.
 */
final class PieceFormat {
  /** A frame is closed at this much data, or at this many extents. */
  private static final int FULL_BYTES = 1 << 20;

  private static final int FULL_EXTENTS = 2048;
  private static final int ENTRY_BYTES = 2 * Long.BYTES;

  /**
   * Holds any frame, compressed or not. The range that fills a frame can double both its data and
   * its extents, and zstd makes incompressible data slightly larger.
   */
  static final int BUFFER_BYTES = 2 * FULL_BYTES + (128 << 10);

  /**
   * A piece of this size must be closed, because one more frame might not fit. The cipher holds
   * back up to one segment, which is not in the piece yet.
   */
  static final int FULL_PIECE_BYTES =
      PieceBufferPool.PIECE_BYTES
          - BucketEncryptionKey.maxEncryptedBytes(BUFFER_BYTES + Payload.CHECKSUM_BLOCK);

  private static final int ZSTD_LEVEL = 2;

  private PieceFormat() {}

  /** Collects extents into the frames of one piece. */
  static final class Writer implements ExtentSink, AutoCloseable {
    private final PieceBufferPool.Slot slot;
    private final WritableByteChannel encrypting;
    private final ZstdCompressCtx zstd =
        new ZstdCompressCtx().setLevel(ZSTD_LEVEL).setChecksum(true);
    private final ByteBuffer table = ByteBuffer.allocate(2 * FULL_EXTENTS * ENTRY_BYTES);
    private boolean isEmpty = true;

    Writer(BucketEncryptionKey key, String name, PieceBufferPool.Slot slot) throws IOException {
      this.slot = slot;
      this.encrypting = key.encryptingChannel(name, slot.piece);
    }

    @Override
    public void writeData(long offset, ByteBuffer bytes) {
      table.putLong(offset).putLong(bytes.remaining());
      slot.raw.put(bytes);
    }

    @Override
    public void writeZeroes(long offset, long lengthBytes) {
      table.putLong(offset).putLong(-lengthBytes);
    }

    /**
     * Must be called after each span.
     *
     * @return the size of the piece so far
     */
    int endSpan() throws IOException {
      if (slot.raw.position() >= FULL_BYTES || table.position() >= FULL_EXTENTS * ENTRY_BYTES)
        endFrame();
      return slot.piece.position();
    }

    private void endFrame() throws IOException {
      if (table.position() == 0) return;
      int extents = table.position() / ENTRY_BYTES;
      slot.raw.put(table.flip()).putInt(extents);
      int bytes =
          zstd.compressDirectByteBuffer(
              slot.packed,
              Integer.BYTES,
              BUFFER_BYTES - Integer.BYTES,
              slot.raw,
              0,
              slot.raw.position());
      ByteBuffer frame = slot.packed.putInt(0, bytes).slice(0, Integer.BYTES + bytes);
      while (frame.hasRemaining()) encrypting.write(frame);
      slot.raw.clear();
      table.clear();
      isEmpty = false;
    }

    /** The encrypted piece; empty if it would have no extents. */
    Optional<ByteBuffer> finish() throws IOException {
      endFrame();
      encrypting.close();
      return isEmpty ? Optional.empty() : Optional.of(slot.piece.flip());
    }

    @Override
    public void close() {
      zstd.close();
    }
  }

  /**
   * Passes the extents of a downloaded piece to the receiver.
   *
   * @param sizeBytes size of the volume, beyond which no extent may reach
   */
  static void read(
      BucketEncryptionKey.PlaintextReader piece,
      PieceBufferPool.Slot slot,
      long sizeBytes,
      ExtentSink receiver)
      throws IOException {
    try (ZstdDecompressCtx zstd = new ZstdDecompressCtx()) {
      for (ByteBuffer length = ByteBuffer.allocate(Integer.BYTES); piece.read(length.clear()); ) {
        int bytes = length.getInt(0);
        if (bytes <= 0 || bytes > BUFFER_BYTES || !piece.read(slot.packed.slice(0, bytes)))
          throw malformed(piece);
        int rawBytes =
            zstd.decompressDirectByteBuffer(slot.raw, 0, BUFFER_BYTES, slot.packed, 0, bytes);
        if (!readFrame(slot.raw.slice(0, rawBytes), sizeBytes, receiver)) throw malformed(piece);
      }
    } catch (ZstdException e) {
      throw malformed(piece);
    }
  }

  /** Returns false if the frame is malformed. */
  private static boolean readFrame(ByteBuffer raw, long sizeBytes, ExtentSink receiver)
      throws IOException {
    int end = raw.limit() - Integer.BYTES;
    long dataBytes = end < 0 ? -1 : end - (long) raw.getInt(end) * ENTRY_BYTES;
    if (dataBytes < 0 || dataBytes > end) return false;
    int at = 0;
    for (int entry = (int) dataBytes; entry < end; entry += ENTRY_BYTES) {
      long offset = raw.getLong(entry);
      long length = raw.getLong(entry + Long.BYTES);
      if (offset < 0
          || offset > sizeBytes
          || length > sizeBytes - offset
          || length < offset - sizeBytes) return false;
      if (length < 0) {
        receiver.writeZeroes(offset, -length);
        continue;
      }
      if (length > dataBytes - at || offset % FULL_BYTES + length > FULL_BYTES) return false;
      receiver.writeData(offset, raw.slice(at, (int) length));
      at += (int) length;
    }
    return at == dataBytes;
  }

  private static BucketException malformed(BucketEncryptionKey.PlaintextReader piece) {
    return BucketException.damaged(piece.object(), "contains a malformed frame");
  }
}
