package io.backstay.diff;

import io.backstay.model.Compression;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.MalformedDiffException;
import java.nio.ByteBuffer;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;

/**
 * The wdiff codecs for one thread, with reusable memory. Each payload (the data of one record) is
 * compressed separately. All buffers are direct and used from position to limit.
 */
public final class CodecSet implements AutoCloseable {
  private final Map<Compression.Type, Codec> decompressors = new EnumMap<>(Compression.Type.class);
  private final Map<Compression, Codec> compressors = new HashMap<>();

  /**
   * Compresses into {@code into} at its position, and advances the position past the result.
   *
   * @param into must have space for {@link #maxCompressedBytes} bytes
   * @return the compression used: none if compressing would not save space, in which case the data
   *     is copied
   */
  Compression.Type compress(Compression wanted, ByteBuffer raw, ByteBuffer into) {
    int at = into.position();
    if (wanted.type() != Compression.Type.NONE) {
      int bytes =
          compressors.computeIfAbsent(wanted, CodecSet::codec).compress(raw.slice(), into.slice());
      if (bytes < raw.remaining()) {
        into.position(at + bytes);
        return wanted.type();
      }
    }
    into.put(raw.duplicate());
    return Compression.Type.NONE;
  }

  /** The output size that {@link #compress} needs in the worst case. */
  static int maxCompressedBytes(int rawBytes) {
    return rawBytes + rawBytes / 4 + 1024;
  }

  /** Returns the remaining bytes in a direct buffer. Copies them only if necessary. */
  static ByteBuffer toDirect(ByteBuffer bytes) {
    if (bytes.isDirect()) return bytes;
    return ByteBuffer.allocateDirect(bytes.remaining()).put(bytes.duplicate()).flip();
  }

  /**
   * Decompresses a payload into {@code into}, filling it to its limit.
   *
   * @param stored the record's payload, with its checksum already verified
   * @throws MalformedDiffException if the decompressed size differs from the record's length
   */
  public void decompress(DiffRecord record, ByteBuffer stored, ByteBuffer into)
      throws MalformedDiffException {
    if (into.remaining() != record.uncompressedBytes())
      throw new IllegalArgumentException(
          "a buffer of %d bytes is the wrong size for %s".formatted(into.remaining(), record));
    if (record.compression() == Compression.Type.NONE) {
      into.put(stored.duplicate());
      return;
    }
    String found = "it cannot be unpacked";
    try {
      int bytes =
          decompressors
              .computeIfAbsent(record.compression(), type -> codec(new Compression(type, 0)))
              .decompress(stored.slice(), into.slice());
      if (bytes == into.remaining()) {
        into.position(into.limit());
        return;
      }
      found = "it unpacks to %d bytes".formatted(bytes);
    } catch (Codec.UnreadableException e) {
      found = e.getMessage();
    }
    throw new MalformedDiffException(
        "a payload of %d bytes, compressed with %s, should unpack to %d bytes: %s"
            .formatted(
                record.dataBytes(),
                record.compression().externalName(),
                record.uncompressedBytes(),
                found));
  }

  private static Codec codec(Compression compression) {
    return switch (compression.type()) {
      case NONE -> throw new IllegalArgumentException("uncompressed data needs no codec");
      case GZIP -> new ZlibCodec(compression.level());
      case SNAPPY -> new SnappyCodec();
      case LZMA -> new XzCodec(compression.level());
      case LZ4 -> new Lz4Codec(compression.level());
      case ZSTD -> new ZstdCodec(compression.level());
    };
  }

  @Override
  public void close() {
    compressors.values().forEach(Codec::close);
    decompressors.values().forEach(Codec::close);
    compressors.clear();
    decompressors.clear();
  }
}
