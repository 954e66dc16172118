package io.backstay.dqlite;

import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Checks a file in the LZ4 frame format: decompresses it and verifies its checksum. dqlite writes
 * blocks that refer to earlier blocks, and lz4-java cannot read such frames. Commons Compress can,
 * but it is over ten times slower, ignores the maximum block size, and reports damage and I/O
 * errors with the same exception.
 *
 * <pre>
 * u32 magic | u8 flags | u8 largest block | [u64 length of the content] | [u32 dictionary] | u8
 *     for each block: u32 length, highest bit: not compressed | data | [u32 checksum]
 * u32 0 | [u32 XXH32 of the content]
 * </pre>
 */
final class Lz4FrameVerifier {
  static final int MAGIC = 0x184D2204;
  private static final int WINDOW_BYTES = 64 << 10;
  private static final int STORED = 1 << 31;
  private final DataInputStream in;
  private final Xxh32 hash = new Xxh32();
  private byte[] compressed = new byte[0];
  private byte[] content = new byte[0];

  /** Number of bytes decompressed so far. Later blocks may refer to them. */
  private int filled;

  private Lz4FrameVerifier(DataInputStream in) {
    this.in = in;
  }

  /**
   * @param in exactly one frame
   * @throws DamagedFileException if the content differs from what was compressed
   */
  static void verify(DataInputStream in) throws IOException {
    try {
      new Lz4FrameVerifier(in).run();
    } catch (EOFException e) {
      throw new DamagedFileException("it is truncated");
    } catch (IndexOutOfBoundsException e) {
      throw new DamagedFileException("it cannot be unpacked");
    }
  }

  private void run() throws IOException {
    if (readInt() != MAGIC) throw new DamagedFileException("it is not in LZ4 format");
    int flags = in.readUnsignedByte();
    int blockMax = 1 << (8 + 2 * ((in.readUnsignedByte() >> 4) & 7));
    boolean hasLength = (flags & 8) != 0;
    long length = hasLength ? Long.reverseBytes(in.readLong()) : -1;
    if ((flags & 1) != 0) readInt();
    in.readUnsignedByte();
    compressed = new byte[blockMax];
    content = new byte[WINDOW_BYTES + blockMax];

    long total = 0;
    for (int size = readInt(); size != 0; size = readInt()) {
      total += block(size);
      if ((flags & 16) != 0) readInt();
    }
    if (hasLength && total != length)
      throw new DamagedFileException("it has %d bytes instead of %d".formatted(total, length));
    if ((flags & 4) != 0 && readInt() != hash.value())
      throw new DamagedFileException("its checksum is wrong");
    if (in.read() >= 0) throw new DamagedFileException("it has trailing data");
  }

  private int readInt() throws IOException {
    return Integer.reverseBytes(in.readInt());
  }

  private int block(int size) throws IOException {
    int length = size & ~STORED;
    in.readFully(compressed, 0, length);
    int kept = Math.min(filled, WINDOW_BYTES);
    System.arraycopy(content, filled - kept, content, 0, kept);
    filled = kept;
    if ((size & STORED) != 0) {
      System.arraycopy(compressed, 0, content, filled, length);
      filled += length;
    } else decompress(length);
    hash.update(content, kept, filled - kept);
    return filled - kept;
  }

  /** Decodes sequences. Each has literals and, unless it is the last, a back-reference. */
  private void decompress(int length) {
    int at = 0;
    while (at < length) {
      int token = compressed[at++] & 0xFF;
      int literals = token >> 4;
      if (literals == 15) {
        int more;
        do literals += more = compressed[at++] & 0xFF;
        while (more == 255);
      }
      System.arraycopy(compressed, at, content, filled, literals);
      at += literals;
      filled += literals;
      if (at >= length) return;
      int from = filled - ((compressed[at++] & 0xFF) | (compressed[at++] & 0xFF) << 8);
      int copied = (token & 15) + 4;
      if (copied == 19) {
        int more;
        do copied += more = compressed[at++] & 0xFF;
        while (more == 255);
      }
      // Copies byte by byte, because the copy may overlap its source.
      for (int i = 0; i < copied; i++) content[filled++] = content[from + i];
    }
  }

  /** The 32-bit xxHash with the seed 0. */
  static final class Xxh32 {
    private static final int P1 = 0x9E3779B1;
    private static final int P2 = 0x85EBCA77;
    private static final int P3 = 0xC2B2AE3D;
    private static final int P4 = 0x27D4EB2F;
    private static final int P5 = 0x165667B1;
    private static final int STRIPE_BYTES = 16;

    /** The first value is the sum of the first two primes. */
    private final int[] lanes = {0x24234428, P2, 0, -P1};

    private final ByteBuffer rest =
        ByteBuffer.allocate(STRIPE_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    private long total;

    void update(byte[] bytes, int offset, int length) {
      total += length;
      ByteBuffer in = ByteBuffer.wrap(bytes, offset, length).order(ByteOrder.LITTLE_ENDIAN);
      while (rest.position() > 0 && in.hasRemaining()) {
        rest.put(in.get());
        if (!rest.hasRemaining()) stripe(rest.flip());
        if (!rest.hasRemaining()) rest.clear();
      }
      while (in.remaining() >= STRIPE_BYTES) stripe(in);
      rest.put(in);
    }

    private void stripe(ByteBuffer in) {
      for (int i = 0; i < lanes.length; i++)
        lanes[i] = Integer.rotateLeft(lanes[i] + in.getInt() * P2, 13) * P1;
    }

    int value() {
      int hash = P5;
      if (total >= STRIPE_BYTES) {
        hash = 0;
        int[] turns = {1, 7, 12, 18};
        for (int i = 0; i < lanes.length; i++) hash += Integer.rotateLeft(lanes[i], turns[i]);
      }
      hash += (int) total;
      ByteBuffer in = rest.duplicate().order(ByteOrder.LITTLE_ENDIAN).flip();
      while (in.remaining() >= 4) hash = Integer.rotateLeft(hash + in.getInt() * P3, 17) * P4;
      while (in.hasRemaining()) hash = Integer.rotateLeft(hash + (in.get() & 0xFF) * P5, 11) * P1;
      hash = (hash ^ (hash >>> 15)) * P2;
      hash = (hash ^ (hash >>> 13)) * P3;
      return hash ^ (hash >>> 16);
    }
  }
}
