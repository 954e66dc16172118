package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file {@code cuts} in a volume's directory: its sessions and cuts, one entry after the other.
 * Integers are little-endian.
 *
 * <pre>
 *  off  size  header
 *    0     8  magic "BKSTCUTS"
 *    8     4  format version, 1
 *   12     4  CRC32C of bytes 0 .. 11
 *
 *  off  size  entry; the first at 16, each directly after the one before
 *    0     4  magic "BKCU"
 *    4     4  body bytes n, 1 .. 65536
 *    8     4  CRC32C of bytes 0 .. 7 and the body
 *   12     n  body, CBOR: a {@link CutsFileEntry}
 * </pre>
 *
 * <p>An entry is written only after the entries before it were synced, so a crash can damage only
 * the last entry, which was never acknowledged and is removed. If a valid entry follows the damaged
 * one, the file is refused. Changes that belong together are written as one entry, because a power
 * loss could preserve the second of two entries without the first.
 *
 * <p>When a process starts, it rewrites the whole file ({@link #rewrite}), because it does not know
 * whether its predecessor's last sync failed. The file is also rewritten after a write error.
 * Changes that were not yet durable were never acknowledged.
 *
 * <p>Not thread-safe.
 */
final class CutsFile {
  private static final Logger LOG = LoggerFactory.getLogger(CutsFile.class);

  static final String NAME = "cuts";
  static final int HEADER_BYTES = 16;
  static final int ENTRY_HEADER_BYTES = 12;
  private static final int VERSION = 1;
  private static final long MAGIC = 0x53545543_54534b42L;
  private static final int ENTRY_MAGIC = 'B' | 'K' << 8 | 'C' << 16 | 'U' << 24;
  private static final int BODY_BYTES_MAX = 65536;

  /** The file is rewritten when obsolete cuts outnumber both this limit and the needed cuts. */
  static final int OBSOLETE_MAX = 4096;

  private static final int WRITE_BYTES = 64 << 10;
  private static final String TEMPORARY = NAME + ".tmp";

  private final Directory directory;
  private Optional<AppendFile> file = Optional.empty();
  private OffsetIndex index = new OffsetIndex();
  private boolean isTruncated;

  private static final class OffsetIndex {
    /** Offsets of some entries, keyed by the entry's first gid. Gids increase through the file. */
    final TreeMap<Long, Long> offsets = new TreeMap<>();

    long sizeBytes = HEADER_BYTES;

    /** Number of cuts in the file. An entry without a cut counts as one. */
    long cuts;

    void indexEntry(CutsFileEntry entry, long offset) {
      entry
          .cut()
          .map(Cut::gid)
          .filter(gid -> offsets.isEmpty() || gid >= offsets.lastKey() + RetainedCuts.RECENT_MAX)
          .ifPresent(gid -> offsets.put(gid, offset));
    }

    void add(CutsFileEntry entry, int bytes) {
      indexEntry(entry, sizeBytes);
      sizeBytes += bytes;
      cuts += 1 + entry.further().size();
    }
  }

  interface EntrySink {
    void accept(CutsFileEntry entry) throws IOException;
  }

  /**
   * Supplies the entries of a new file. It may call {@link #readCuts}, which reads the old file.
   */
  interface EntrySource {
    void writeTo(EntrySink sink) throws IOException;
  }

  CutsFile(Directory directory) {
    this.directory = directory;
  }

  // ---- reading

  /**
   * Reads the durable entries, in order. Changes nothing.
   *
   * @return the number of entries
   */
  long read(EntrySink sink) throws IOException {
    try (BufferedFileReader in = open()) {
      checkHeader(in);
      long entries = 0;
      for (long at; (at = index.sizeBytes) < in.sizeBytes(); entries++) {
        Optional<byte[]> body = bodyAt(in, at);
        if (body.isEmpty()) {
          requireTornTail(in, at);
          LOG.warn(
              "removed {} bytes at the end of {} in {}: an interrupted, unacknowledged write",
              in.sizeBytes() - at,
              NAME,
              directory.description());
          isTruncated = true;
          break;
        }
        CutsFileEntry entry = decodeEntry(body.get(), at);
        index.add(entry, ENTRY_HEADER_BYTES + body.get().length);
        sink.accept(entry);
      }
      return entries;
    }
  }

  /** Reads {@code count} cuts with consecutive gids, all of which must be in the file. */
  List<Cut> readCuts(long firstGid, int count) throws IOException {
    List<Cut> found = new ArrayList<>();
    Map.Entry<Long, Long> near = index.offsets.floorEntry(firstGid);
    try (BufferedFileReader in = open()) {
      for (long at = near == null ? HEADER_BYTES : near.getValue(); found.size() < count; ) {
        Optional<byte[]> body = bodyAt(in, at);
        if (body.isEmpty())
          throw damagedError(
              "there is no valid entry at byte %d (while looking for gid %d)"
                  .formatted(at, firstGid + found.size()));
        CutsFileEntry entry = decodeEntry(body.get(), at);
        index.indexEntry(entry, at);
        for (Cut cut : entry.allCuts())
          if (found.size() < count && cut.gid() == firstGid + found.size()) found.add(cut);
        at += ENTRY_HEADER_BYTES + body.get().length;
      }
    }
    return found;
  }

  private BufferedFileReader open() throws IOException {
    if (!directory.exists(NAME)) throw damagedError("it is missing");
    return new BufferedFileReader(directory.openDevice(NAME), ENTRY_HEADER_BYTES + BODY_BYTES_MAX);
  }

  /** Whether {@link #read} found an incomplete or damaged entry at the end. */
  boolean isTruncated() {
    return isTruncated;
  }

  private void checkHeader(BufferedFileReader window) throws IOException {
    if (window.sizeBytes() < HEADER_BYTES) throw damagedError("its header is incomplete");
    ByteBuffer in = window.slice(0, HEADER_BYTES);
    if (in.getLong(0) != MAGIC || in.getInt(12) != checksum(in.slice(0, 12)))
      throw damagedError("it does not have a valid cuts file header");
    if (in.getInt(8) != VERSION)
      throw new IOException(
          "%s in %s: the format version is %d, but this release reads version %d"
              .formatted(NAME, directory.description(), in.getInt(8), VERSION));
  }

  private CutsFileEntry decodeEntry(byte[] body, long at) throws IOException {
    try {
      return Cbor.read(body, CutsFileEntry.class);
    } catch (MalformedFrameException e) {
      throw damagedError(
          "the entry at byte %d has a valid checksum, but %s".formatted(at, e.getMessage()));
    }
  }

  private void requireTornTail(BufferedFileReader in, long at) throws IOException {
    for (long next = at + 1; next <= in.sizeBytes() - ENTRY_HEADER_BYTES; next++) {
      if (bodyAt(in, next).isPresent()) {
        throw damagedError(
            "the entry at byte %d is invalid, but a valid entry follows at byte %d, so this is not an interrupted write"
                .formatted(at, next));
      }
    }
  }

  private static Optional<byte[]> bodyAt(BufferedFileReader window, long at) throws IOException {
    long left = window.sizeBytes() - at - ENTRY_HEADER_BYTES;
    if (left < 0) return Optional.empty();
    ByteBuffer in = window.slice(at, ENTRY_HEADER_BYTES);
    int length = in.getInt(4);
    if (in.getInt(0) != ENTRY_MAGIC || length < 1 || length > Math.min(BODY_BYTES_MAX, left))
      return Optional.empty();
    in = window.slice(at, ENTRY_HEADER_BYTES + length);
    byte[] body = new byte[length];
    in.get(ENTRY_HEADER_BYTES, body);
    return in.getInt(8) == checksum(in.slice(0, 8), ByteBuffer.wrap(body))
        ? Optional.of(body)
        : Optional.empty();
  }

  private IOException damagedError(String found) {
    return new DamagedCutsException("%s in %s: %s".formatted(NAME, directory.description(), found));
  }

  // ---- writing

  /** Replaces the file with one that contains these entries. Durable when this returns. */
  void rewrite(EntrySource entrySource) throws IOException {
    abandonFile();
    OffsetIndex next = new OffsetIndex();
    directory.delete(TEMPORARY);
    try (AppendFile out = directory.openForAppend(TEMPORARY)) {
      ByteArrayOutputStream gathered = new ByteArrayOutputStream();
      gathered.writeBytes(header());
      entrySource.writeTo(entry -> {
        if (gathered.size() >= WRITE_BYTES) {
          out.append(ByteBuffer.wrap(gathered.toByteArray()));
          gathered.reset();
        }
        byte[] bytes = encode(entry);
        gathered.writeBytes(bytes);
        next.add(entry, bytes.length);
      });
      out.append(ByteBuffer.wrap(gathered.toByteArray()));
      out.sync();
    }
    // If the rename fails, the name may refer to the old or the new file. Both contain all kept
    // cuts.
    index = new OffsetIndex();
    directory.rename(TEMPORARY, NAME);
    index = next;
    directory.sync();
    file = Optional.of(directory.openForAppend(NAME));
  }

  /**
   * Whether {@link #rewrite} should be called instead of {@link #append}.
   *
   * @param needed number of cuts that a new file would have
   */
  boolean needsRewrite(int needed) {
    return file.isEmpty() || index.cuts - needed > Math.max(OBSOLETE_MAX, needed);
  }

  /** Appends an entry durably. After a failure, the file has to be published again. */
  void append(CutsFileEntry entry) throws IOException {
    AppendFile open =
        file.orElseThrow(
            () -> new IllegalStateException("cannot append to a file after a failed write"));
    byte[] bytes = encode(entry);
    boolean durable = false;
    try {
      open.append(ByteBuffer.wrap(bytes));
      open.sync();
      index.add(entry, bytes.length);
      durable = true;
    } finally {
      if (!durable) abandonFile();
    }
  }

  void abandonFile() {
    Optional<AppendFile> old = file;
    file = Optional.empty();
    try {
      if (old.isPresent()) old.get().close();
    } catch (IOException e) {
      LOG.warn(
          "failed to close {} in {}; the file is no longer in use",
          NAME,
          directory.description(),
          e);
    }
  }

  private static byte[] header() {
    ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    out.putLong(MAGIC).putInt(VERSION);
    return out.putInt(checksum(out.slice(0, 12))).array();
  }

  private static byte[] encode(CutsFileEntry entry) {
    byte[] body = Cbor.write(entry);
    ByteBuffer out =
        ByteBuffer.allocate(ENTRY_HEADER_BYTES + body.length).order(ByteOrder.LITTLE_ENDIAN);
    out.putInt(ENTRY_MAGIC).putInt(body.length);
    return out.putInt(checksum(out.slice(0, 8), ByteBuffer.wrap(body))).put(body).array();
  }

  private static int checksum(ByteBuffer... parts) {
    CRC32C crc = new CRC32C();
    for (ByteBuffer part : parts) crc.update(part);
    return (int) crc.getValue();
  }
}
