package io.backstay.server;

import io.backstay.model.UnsupportedFormatException;
import io.backstay.platform.Directory;
import io.backstay.wire.Cbor;
import io.backstay.wire.MultipartMessages;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A server's copy of the catalog in the file {@code catalog-copy}. With this copy, the server can
 * work while the catalog is unreachable. Integers are little-endian.
 *
 * <pre>
 *  off  size  field
 *    0     4  magic "BKCC"
 *    4     4  version, 2
 *    8     4  content bytes n, 1 .. 16777216
 *   12     4  CRC32C of bytes 0 .. 11 and the content
 *   16     n  content: CBOR of {confirmed, records}
 * </pre>
 *
 * @param confirmed time at which the catalog sent these records
 */
public record CatalogCopy(Instant confirmed, Reply.CatalogRecords records) {
  public static final String FILE = "catalog-copy";
  private static final Logger LOG = LoggerFactory.getLogger(CatalogCopy.class);
  private static final int MAGIC = 'B' | 'K' << 8 | 'C' << 16 | 'C' << 24;
  private static final int VERSION = 2;
  private static final int HEADER_BYTES = 16;
  private static final int CONTENT_BYTES_MAX = MultipartMessages.BYTES_MAX;

  public CatalogCopy {
    Objects.requireNonNull(confirmed, "confirmed");
    Objects.requireNonNull(records, "records");
  }

  /**
   * Loads the copy in the directory. A damaged copy is logged and treated as missing.
   *
   * @throws UnsupportedFormatException if another release wrote the copy
   */
  public static Optional<CatalogCopy> load(Directory directory) throws IOException {
    if (!directory.exists(FILE)) return Optional.empty();
    byte[] file = directory.read(FILE);
    requireSupportedFormat(file, FILE + " in " + directory.description());
    return decodeIfValid(file, directory.description());
  }

  /** Refuses an intact copy of another version. A damaged copy passes this check. */
  public static void requireSupportedFormat(byte[] file, String where)
      throws UnsupportedFormatException {
    ByteBuffer in = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
    if (file.length > HEADER_BYTES
        && in.getInt(0) == MAGIC
        && in.getInt(4) != VERSION
        && in.getInt(12) == checksum(in))
      throw new UnsupportedFormatException(where, in.getInt(4), VERSION);
  }

  /**
   * Decodes a file's content. Empty if it is damaged or has another version.
   *
   * @param where the location, for log messages
   */
  public static Optional<CatalogCopy> decodeIfValid(byte[] file, String where) {
    try {
      return Optional.of(decode(file));
    } catch (DamagedCopyException e) {
      LOG.warn("{} of {} is ignored: {}", FILE, where, e.getMessage());
      return Optional.empty();
    }
  }

  /** The copy is durable when this returns. */
  public void store(Directory directory) throws IOException {
    directory.writeAtomically(FILE, encode());
  }

  public byte[] encode() {
    byte[] content = Cbor.write(this);
    ByteBuffer out =
        ByteBuffer.allocate(HEADER_BYTES + content.length).order(ByteOrder.LITTLE_ENDIAN);
    out.putInt(MAGIC).putInt(VERSION).putInt(content.length).putInt(0).put(content);
    out.putInt(12, checksum(out));
    return out.array();
  }

  static CatalogCopy decode(byte[] file) throws DamagedCopyException {
    ByteBuffer in = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
    if (file.length <= HEADER_BYTES || in.getInt(0) != MAGIC) {
      throw new DamagedCopyException(
          "the file (%d bytes) does not begin with BKCC".formatted(file.length));
    }
    if (in.getInt(4) != VERSION) {
      throw new DamagedCopyException("version %d, expected %d".formatted(in.getInt(4), VERSION));
    }
    int contentBytes = in.getInt(8);
    if (contentBytes < 1
        || contentBytes > CONTENT_BYTES_MAX
        || contentBytes != file.length - HEADER_BYTES) {
      throw new DamagedCopyException(
          "the file has %d bytes, but its header declares %d bytes of content"
              .formatted(file.length, contentBytes));
    }
    if (in.getInt(12) != checksum(in)) {
      throw new DamagedCopyException(
          "the checksum is %08x, but the header says %08x".formatted(checksum(in), in.getInt(12)));
    }
    byte[] content = new byte[contentBytes];
    in.get(HEADER_BYTES, content);
    try {
      return Cbor.read(content, CatalogCopy.class);
    } catch (IOException e) {
      throw new DamagedCopyException(e.getMessage());
    }
  }

  private static int checksum(ByteBuffer file) {
    CRC32C crc = new CRC32C();
    crc.update(file.slice(0, 12));
    crc.update(file.slice(HEADER_BYTES, file.capacity() - HEADER_BYTES));
    return (int) crc.getValue();
  }

  static final class DamagedCopyException extends Exception {
    private static final long serialVersionUID = 1L;

    DamagedCopyException(String message) {
      super(message);
    }
  }
}
