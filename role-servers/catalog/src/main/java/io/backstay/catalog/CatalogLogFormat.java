package io.backstay.catalog;

import io.backstay.model.UnsupportedFormatException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * The file format of the catalog: a log, or a snapshot, which is a log with exactly one entry. Each
 * snapshot is stored twice. Integers are little-endian.
 *
 * <pre>
 *  off  size  header
 *    0     8  magic "BKSCATLG" (log) or "BKSCATSN" (snapshot)
 *    8     4  format version, 5: see {@link CatalogChange}
 *   12     8  generation, the number in the file's name
 *   20     4  CRC32C of bytes 0 .. 19
 *
 *  off  size  entries; the first one is at 24
 *    0     4  magic "BKCE"
 *    4     4  body bytes n, 1 .. 33554432
 *    8     8  revision of the state before the first change of this entry; in a snapshot, the state's own revision
 *   16     4  CRC32C of bytes 0 .. 15 and the body
 *   20     n  body, CBOR: a {@link CatalogChange.Batch}, in a snapshot a
 *             {@link CatalogState.Snapshot}
 * </pre>
 *
 * <p>An entry is appended only after the previous one was synced, so a crash can damage only the
 * last entry. Invalid bytes at the end are treated as a torn tail and ignored. If there is a valid
 * entry after them, the file is damaged and is refused.
 */
final class CatalogLogFormat {
  static final int FORMAT_VERSION = 5;
  static final int HEADER_BYTES = 24;
  static final int ENTRY_HEADER_BYTES = 20;
  static final int BODY_BYTES_MAX = 32 * 1024 * 1024;
  private static final int ENTRY_MAGIC = 'B' | 'K' << 8 | 'C' << 16 | 'E' << 24;

  enum CatalogFileKind {
    LOG("log", 0x474c5441_43534b42L),
    SNAPSHOT("snapshot", 0x4e535441_43534b42L),

    SECOND_SNAPSHOT("second-snapshot", 0x4e535441_43534b42L);

    static final List<CatalogFileKind> SNAPSHOTS = List.of(SNAPSHOT, SECOND_SNAPSHOT);

    private final String prefix;
    private final long magic;

    CatalogFileKind(String prefix, long magic) {
      this.prefix = prefix;
      this.magic = magic;
    }

    /** Pads the generation to ten digits, so that names sort by generation. */
    String fileName(long generation) {
      return "%s-%010d".formatted(prefix, generation);
    }

    Optional<Long> generation(String fileName) {
      String digits =
          fileName.startsWith(prefix + "-") ? fileName.substring(prefix.length() + 1) : "";
      return digits.matches("[0-9]{10}") ? Optional.of(Long.parseLong(digits)) : Optional.empty();
    }
  }

  /** One entry. The body is not copied, so it must not be changed. */
  record Entry(long revision, byte[] body) {}

  /**
   * @param tornBytes length of the torn tail after the last entry; 0 if there is none
   */
  record Contents(List<Entry> entries, int tornBytes) {}

  private CatalogLogFormat() {}

  static ByteBuffer encodeHeader(CatalogFileKind kind, long generation) {
    ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    out.putLong(kind.magic).putInt(FORMAT_VERSION).putLong(generation);
    return out.putInt(checksum(out.slice(0, HEADER_BYTES - 4))).flip();
  }

  static ByteBuffer encodeEntry(Entry entry) {
    int bodyBytes = entry.body.length;
    if (bodyBytes < 1 || bodyBytes > BODY_BYTES_MAX) {
      throw new IllegalArgumentException(
          "an entry of %d bytes at revision %d; expected 1 to %d bytes"
              .formatted(bodyBytes, entry.revision, BODY_BYTES_MAX));
    }
    ByteBuffer out =
        ByteBuffer.allocate(ENTRY_HEADER_BYTES + bodyBytes).order(ByteOrder.LITTLE_ENDIAN);
    out.putInt(ENTRY_MAGIC).putInt(bodyBytes).putLong(entry.revision).putInt(0).put(entry.body);
    return out.putInt(16, entryChecksum(out.array(), 0, bodyBytes)).flip();
  }

  static byte[] encodeSnapshot(long generation, Entry state) {
    ByteBuffer entry = encodeEntry(state);
    return ByteBuffer.allocate(HEADER_BYTES + entry.remaining())
        .put(encodeHeader(CatalogFileKind.SNAPSHOT, generation))
        .put(entry)
        .array();
  }

  /**
   * Checks a file and reads its entries.
   *
   * @param where name and location of the file, for messages
   */
  static Contents read(String where, CatalogFileKind kind, long generation, byte[] file)
      throws IOException {
    checkHeader(where, kind, generation, file);
    List<Entry> entries = new ArrayList<>();
    int offset = HEADER_BYTES;
    while (offset < file.length) {
      Optional<Entry> entry = entryAt(file, offset);
      if (entry.isEmpty()) {
        requireTornTail(where, file, offset);
        break;
      }
      entries.add(entry.get());
      offset += ENTRY_HEADER_BYTES + entry.get().body.length;
    }
    return new Contents(List.copyOf(entries), file.length - offset);
  }

  static boolean hasEntry(byte[] file) {
    return nextEntry(file, 0).isPresent();
  }

  private static void checkHeader(String where, CatalogFileKind kind, long generation, byte[] file)
      throws IOException {
    ByteBuffer in = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
    if (file.length < HEADER_BYTES) {
      throw new DamagedLogException(
          "%s has %d bytes, but its header alone needs %d"
              .formatted(where, file.length, HEADER_BYTES));
    }
    if (in.getLong(0) != kind.magic || in.getInt(20) != checksum(in.slice(0, HEADER_BYTES - 4))) {
      throw new DamagedLogException(
          "%s does not begin with the header of a catalog %s".formatted(where, kind.prefix));
    }
    if (in.getInt(8) != FORMAT_VERSION)
      throw new UnsupportedFormatException(where, in.getInt(8), FORMAT_VERSION);
    if (in.getLong(12) != generation) {
      throw new DamagedLogException(
          "the header of %s says generation %d; the file was renamed or copied"
              .formatted(where, in.getLong(12)));
    }
  }

  private static void requireTornTail(String where, byte[] file, int offset) throws IOException {
    Optional<Integer> next = nextEntry(file, offset + 1);
    if (next.isEmpty()) return;
    throw new DamagedLogException(
        "%s is damaged at byte %d: the entry there is invalid, but a valid one follows at byte %d, so this is not an interrupted write"
            .formatted(where, offset, next.get()));
  }

  private static Optional<Integer> nextEntry(byte[] file, int from) {
    for (int offset = from; offset <= file.length - ENTRY_HEADER_BYTES; offset++) {
      if (entryAt(file, offset).isPresent()) return Optional.of(offset);
    }
    return Optional.empty();
  }

  private static Optional<Entry> entryAt(byte[] file, int offset) {
    if (file.length - offset < ENTRY_HEADER_BYTES) return Optional.empty();
    ByteBuffer in = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
    int bodyBytes = in.getInt(offset + 4);
    if (in.getInt(offset) != ENTRY_MAGIC
        || bodyBytes < 1
        || bodyBytes > Math.min(BODY_BYTES_MAX, file.length - offset - ENTRY_HEADER_BYTES)
        || in.getInt(offset + 16) != entryChecksum(file, offset, bodyBytes)) {
      return Optional.empty();
    }
    byte[] body = new byte[bodyBytes];
    in.get(offset + ENTRY_HEADER_BYTES, body);
    return Optional.of(new Entry(in.getLong(offset + 8), body));
  }

  private static int entryChecksum(byte[] file, int offset, int bodyBytes) {
    CRC32C crc = new CRC32C();
    crc.update(file, offset, 16);
    crc.update(file, offset + ENTRY_HEADER_BYTES, bodyBytes);
    return (int) crc.getValue();
  }

  private static int checksum(ByteBuffer bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes);
    return (int) crc.getValue();
  }
}
