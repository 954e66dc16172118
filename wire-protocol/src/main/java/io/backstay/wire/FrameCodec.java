package io.backstay.wire;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/**
 * The binary format of a frame. Integers are little-endian.
 *
 * <pre>
 *  off  size  field
 *    0     4  magic "BKS1"
 *    4     4  head bytes h, 1 .. 1048576
 *    8     4  payload bytes p, 0 .. 4194304
 *   12     4  CRC32C of bytes 0 .. 11, the head and the block checksums
 *   16     h  head: CBOR of a {@link Message}
 * 16+h    4b  block checksums, b = ceil(p / 65536): CRC32C of each 64 KiB of the payload
 *    .     p  payload
 * </pre>
 *
 * <p>The first 16 bytes show whether a frame is invalid or too large. Such a frame is rejected, so
 * a peer can never tie up more memory than one maximum-size frame.
 *
 * <p>A header with h = 0 and p = 0 is an empty frame, the {@linkplain #keepAliveFrame()
 * keep-alive}. The transport uses this frame to check that the peer is alive, and does not deliver
 * it.
 */
public final class FrameCodec {
  public static final int HEADER_BYTES = 16;

  /** Larger requests and replies are split: see {@link MultipartMessages}. */
  public static final int HEAD_BYTES_MAX = 1024 * 1024;

  private static final int MAGIC = 'B' | 'K' << 8 | 'S' << 16 | '1' << 24;

  private static final int KEEP_ALIVE_CHECKSUM =
      keepAliveFrame().order(ByteOrder.LITTLE_ENDIAN).getInt(12);

  private FrameCodec() {}

  /** A message does not fit into one frame. */
  public static final class HeadTooLargeException extends IllegalArgumentException {
    private static final long serialVersionUID = 1L;

    HeadTooLargeException(String message) {
      super(message);
    }
  }

  /** The lengths from the first 16 bytes of a frame. */
  public record Header(int headBytes, int payloadBytes, int checksum) {
    /** Bytes between the header and the payload. */
    public int headAndChecksumBytes() {
      return headBytes + 4 * Payload.blockCount(payloadBytes);
    }

    /** Whether this is an empty frame, consisting of the header only. */
    public boolean isKeepAlive() {
      return headBytes == 0;
    }
  }

  /** The empty frame. */
  public static ByteBuffer keepAliveFrame() {
    ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    out.putInt(MAGIC).putInt(0).putInt(0).putInt(0).flip();
    return out.putInt(12, checksum(out));
  }

  /** The whole frame except for its payload. */
  public static ByteBuffer encodeWithoutPayload(Frame frame) {
    byte[] head = Cbor.write(frame.message());
    if (head.length > HEAD_BYTES_MAX) {
      throw new HeadTooLargeException(
          "a %s of %d bytes does not fit in a frame; the limit is %d"
              .formatted(frame.message().getClass().getSimpleName(), head.length, HEAD_BYTES_MAX));
    }
    int[] checksums = frame.payload().checksums();
    ByteBuffer out =
        ByteBuffer.allocate(HEADER_BYTES + head.length + 4 * checksums.length)
            .order(ByteOrder.LITTLE_ENDIAN);
    out.putInt(MAGIC).putInt(head.length).putInt(frame.payload().sizeBytes()).putInt(0).put(head);
    for (int checksum : checksums) out.putInt(checksum);
    out.flip();
    out.putInt(12, checksum(out));
    return out;
  }

  /**
   * @param in at least 16 bytes; its position is advanced by 16
   */
  public static Header decodeHeader(ByteBuffer in) throws MalformedFrameException {
    ByteBuffer bytes = in.slice(in.position(), HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    in.position(in.position() + HEADER_BYTES);
    int magic = bytes.getInt();
    if (magic != MAGIC) {
      throw new MalformedFrameException(
          "a frame begins with %08x, expected %08x: not the Backstay protocol"
              .formatted(magic, MAGIC));
    }
    int headBytes = bytes.getInt();
    int payloadBytes = bytes.getInt();
    int checksum = bytes.getInt();
    if (headBytes == 0 && payloadBytes == 0 && checksum == KEEP_ALIVE_CHECKSUM) {
      return new Header(0, 0, checksum);
    }
    if (headBytes < 1 || headBytes > HEAD_BYTES_MAX) {
      throw new MalformedFrameException(
          "a frame's head has %d bytes, expected 1 to %d".formatted(headBytes, HEAD_BYTES_MAX));
    }
    if (payloadBytes < 0 || payloadBytes > Payload.BYTES_MAX) {
      throw new MalformedFrameException(
          "a frame's payload has %d bytes, expected 0 to %d"
              .formatted(payloadBytes, Payload.BYTES_MAX));
    }
    return new Header(headBytes, payloadBytes, checksum);
  }

  /**
   * Checks and decodes the part between header and payload.
   *
   * @param prefix exactly {@link Header#headAndChecksumBytes()} bytes
   * @param payload exactly the payload, or an empty buffer
   * @param release runs when the payload is closed, or immediately if there is no payload
   */
  public static Frame decode(Header header, ByteBuffer prefix, ByteBuffer payload, Runnable release)
      throws IOException {
    ByteBuffer first = ByteBuffer.allocate(12).order(ByteOrder.LITTLE_ENDIAN);
    first.putInt(MAGIC).putInt(header.headBytes).putInt(header.payloadBytes).flip();
    CRC32C crc = new CRC32C();
    crc.update(first);
    crc.update(prefix.duplicate());
    if ((int) crc.getValue() != header.checksum) {
      throw new MalformedFrameException(
          "frame head checksum mismatch: computed %08x, but the frame header says %08x"
              .formatted((int) crc.getValue(), header.checksum));
    }
    byte[] head = new byte[header.headBytes];
    ByteBuffer rest = prefix.duplicate().order(ByteOrder.LITTLE_ENDIAN);
    rest.get(head);
    int[] checksums = new int[Payload.blockCount(header.payloadBytes)];
    for (int i = 0; i < checksums.length; i++) checksums[i] = rest.getInt();
    Message message = Cbor.read(head, Message.class);
    if (header.payloadBytes > 0)
      return new Frame(message, Payload.wrap(payload, checksums, release));
    release.run();
    return Frame.of(message);
  }

  private static int checksum(ByteBuffer prefix) {
    CRC32C crc = new CRC32C();
    crc.update(prefix.slice(0, 12));
    crc.update(prefix.slice(HEADER_BYTES, prefix.limit() - HEADER_BYTES));
    return (int) crc.getValue();
  }
}
