package io.backstay.wlog;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.OptionalLong;

/**
 * Writes one wlog. The caller passes each pack's header, then its data in pieces of any length. The
 * data consists of whole blocks, including the undefined bytes after the end of a write. This class
 * does not compute checksums; it only checks that the data is complete. Not thread-safe.
 */
public final class WlogWriter {
  private final WritableByteChannel out;
  private final WlogHeader header;
  private final ByteBuffer block;
  private long nextLsid;
  private long dataLeft;
  private boolean ended;

  private WlogWriter(WritableByteChannel out, WlogHeader header) {
    this.out = out;
    this.header = header;
    this.block = ByteBuffer.allocate(header.blockBytes());
    this.nextLsid = header.beginLsid();
  }

  /** Writes the file's header. */
  public static WlogWriter begin(WritableByteChannel out, WlogHeader header) throws IOException {
    ByteBuffer first = ByteBuffer.allocate(WlogHeader.SIZE_BYTES);
    header.write(first);
    WlogWriter writer = new WlogWriter(out, header);
    writer.write(first.flip());
    return writer;
  }

  /** Position for the next pack. */
  public long nextLsid() {
    return nextLsid;
  }

  /** Writes a pack's header; its {@link PackHeader#dataBlockCount()} blocks of data come next. */
  public void writePackHeader(PackHeader pack) throws IOException {
    OptionalLong end = header.endLsid();
    require(
        pack.lsid() == nextLsid && pack.blockBytes() == header.blockBytes(),
        "a pack at lsid %d with blocks of %d bytes".formatted(pack.lsid(), pack.blockBytes()));
    require(
        end.isEmpty() || pack.nextPackLsid() <= end.getAsLong(),
        "a pack that extends to lsid " + pack.nextPackLsid());
    block.clear();
    pack.write(block, header.salt());
    write(block.flip());
    nextLsid = pack.nextPackLsid();
    dataLeft = (long) pack.dataBlockCount() * header.blockBytes();
  }

  /** Writes the next piece of the pack's data, from the buffer's position to its limit. */
  public void writeData(ByteBuffer blocks) throws IOException {
    if (blocks.remaining() > dataLeft) {
      throw new IllegalStateException(
          "got %d bytes of data, but the pack before lsid %d has space for only %d"
              .formatted(blocks.remaining(), nextLsid, dataLeft));
    }
    dataLeft -= blocks.remaining();
    write(blocks);
  }

  /** Writes the block that ends a wlog. The channel stays open, so another wlog can follow. */
  public void finish() throws IOException {
    OptionalLong end = header.endLsid();
    require(end.isEmpty() || end.getAsLong() == nextLsid, "the end");
    block.clear();
    PackHeader.writeEnd(block, header.blockBytes(), header.salt());
    write(block.flip());
    ended = true;
  }

  private void require(boolean fits, String what) {
    if (fits && dataLeft == 0 && !ended) return;
    throw new IllegalStateException(
        "%s cannot be written here: %s is at lsid %d, with %d bytes of its pack still unwritten%s"
            .formatted(
                what, header, nextLsid, dataLeft, ended ? ", and the wlog has already ended" : ""));
  }

  private void write(ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) out.write(bytes);
  }
}
