package io.backstay.archive.guestfs;

import io.backstay.files.FileEntry;
import io.backstay.files.FileEntry.Kind;
import io.backstay.files.FileSink;
import io.backstay.files.GuestPaths;
import io.backstay.model.BackstayException;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.StringTokenizer;

/**
 * Passes the output of GNU tar on to a sink. The format is pax, with version 0.1 for sparse files.
 *
 * <pre>
 * header of 512 bytes: name at 0, mode at 100, size at 124, time at 136, type at 156, link at 157
 * type 'x':            records "LENGTH key=value\n", which override fields of the next header
 * GNU.sparse.map:      offset,length,... of the data that follows; the rest of the file is holes
 * </pre>
 */
final class TarStreamReader {
  private static final int BLOCK_BYTES = 512;
  private static final int NAME_BYTES = 100;
  private static final int COPY_BYTES = 1 << 18;

  /** Enough for the map of a file with about 400,000 holes. */
  private static final int RECORDS_BYTES_MAX = 8 << 20;

  private final InputStream in;
  private final String top;
  private final Map<String, String> inodes;

  /**
   * @param top the name in the archive of what is being copied
   * @param inodes of the files that have several names, by their name in the archive
   */
  TarStreamReader(InputStream in, String top, Map<String, String> inodes) {
    this.in = in;
    this.top = top;
    this.inodes = inodes;
  }

  /**
   * Skips devices and pipes.
   *
   * @return the first entry that was skipped because its path is too long
   * @throws EOFException if the archive is incomplete
   */
  Optional<String> sendTo(FileSink sink)
      throws BackstayException, IOException, InterruptedException {
    Map<String, String> fields = new HashMap<>();
    Optional<String> skipped = Optional.empty();
    for (byte[] header; (header = read(BLOCK_BYTES))[0] != 0; ) {
      if (header[156] == 'x') {
        fields = records(octal(header, 124, 12));
        continue;
      }
      fields.putIfAbsent("path", text(header, 0, NAME_BYTES));
      fields.putIfAbsent("linkpath", text(header, 157, NAME_BYTES));
      fields.putIfAbsent("size", Long.toString(octal(header, 124, 12)));
      fields.putIfAbsent("mtime", Long.toString(octal(header, 136, 12)));
      int mode = (int) octal(header, 100, 8) & 0777;
      if (name(fields).length() > GuestPaths.CHARACTERS_MAX) {
        if (skipped.isEmpty()) skipped = Optional.of(name(fields));
        long size = parseNumber(fields.get("size"));
        in.skipNBytes(size);
        skipPadding(size);
        fields.clear();
        continue;
      }
      switch (header[156]) {
        case '0' -> sendFile(fields, mode, sink);
        case '2' -> sink.beginEntry(entry(fields, Kind.LINK, 0), mode);
        case '5' -> sink.beginEntry(entry(fields, Kind.DIRECTORY, 0), mode);
        case '3', '4', '6' -> {}
        default -> throw invalidError("the type " + header[156]);
      }
      fields.clear();
    }
    return skipped;
  }

  private void sendFile(Map<String, String> fields, int mode, FileSink sink)
      throws BackstayException, IOException, InterruptedException {
    long size = parseNumber(fields.getOrDefault("GNU.sparse.size", fields.get("size")));
    FileEntry entry = entry(fields, Kind.FILE, size);
    String inode = inodes.get(name(fields));
    if (inode == null) sink.beginEntry(entry, mode);
    else sink.beginHardLink(entry, mode, inode);
    long position = 0;
    StringTokenizer map =
        new StringTokenizer(fields.getOrDefault("GNU.sparse.map", "0," + size), ",");
    while (map.hasMoreTokens()) {
      long offset = parseNumber(map.nextToken());
      long length = parseNumber(map.hasMoreTokens() ? map.nextToken() : "");
      if (offset < position || length > size - offset)
        throw invalidError("the holes of " + name(fields));
      if (offset > position) sink.writeZeroes(offset - position);
      for (long left = length; left > 0; left -= COPY_BYTES)
        sink.write(ByteBuffer.wrap(read((int) Math.min(left, COPY_BYTES))));
      skipPadding(length);
      position = offset + length;
    }
    if (position != size) throw invalidError("the holes of " + name(fields));
  }

  private FileEntry entry(Map<String, String> fields, Kind kind, long size) throws IOException {
    String name = name(fields);
    return new FileEntry(
        FileSystemReader.relativize(name, top)
            .filter(GuestPaths::isNormalized)
            .orElseThrow(() -> invalidError("the name " + name)),
        kind,
        size,
        parseTime(fields.get("mtime")),
        Optional.of(fields.get("linkpath")).filter(_ -> kind == Kind.LINK));
  }

  private static String name(Map<String, String> fields) {
    String name = fields.getOrDefault("GNU.sparse.name", fields.get("path"));
    return name.endsWith("/") ? name.substring(0, name.length() - 1) : name;
  }

  private Map<String, String> records(long size) throws IOException {
    if (size > RECORDS_BYTES_MAX)
      throw new IOException("a file has too many holes: the limit is about 400,000");
    byte[] bytes = read((int) size);
    skipPadding(size);
    String raw = new String(bytes, StandardCharsets.ISO_8859_1);
    Map<String, String> fields = new HashMap<>();
    for (int at = 0; at < size; ) {
      int space = raw.indexOf(' ', at);
      int equals = raw.indexOf('=', at);
      long length = space < 0 ? 0 : parseNumber(raw.substring(at, space));
      if (equals <= space || length > size - at || at + length - 1 <= equals)
        throw invalidError("a record");
      at += (int) length;
      fields.put(
          raw.substring(space + 1, equals),
          GuestPaths.decode(Arrays.copyOfRange(bytes, equals + 1, at - 1)));
    }
    return fields;
  }

  private byte[] read(int length) throws IOException {
    byte[] bytes = new byte[length];
    if (in.readNBytes(bytes, 0, length) < length) throw new EOFException();
    return bytes;
  }

  private void skipPadding(long length) throws IOException {
    in.skipNBytes(Math.floorMod(-length, BLOCK_BYTES));
  }

  private static String text(byte[] header, int offset, int lengthMax) {
    int end = offset;
    while (end < offset + lengthMax && header[end] != 0) end++;
    return GuestPaths.decode(Arrays.copyOfRange(header, offset, end));
  }

  private static long octal(byte[] header, int offset, int lengthMax) throws IOException {
    String digits = text(header, offset, lengthMax);
    if (!digits.matches("[0-7]+")) throw invalidError("a header");
    return Long.parseLong(digits, 8);
  }

  static long parseNumber(String text) throws IOException {
    if (!text.matches("\\d{1,18}")) throw invalidError("a number");
    return Long.parseLong(text);
  }

  /**
   * @param seconds since 1970, with an optional fraction
   */
  static Optional<Instant> parseTime(String seconds) {
    if (!seconds.matches("-?\\d{1,11}(\\.\\d{1,10})?")) return Optional.empty();
    BigDecimal[] parts = new BigDecimal(seconds).divideAndRemainder(BigDecimal.ONE);
    return Optional.of(
        Instant.ofEpochSecond(parts[0].longValue(), parts[1].movePointRight(9).longValue()));
  }

  private static IOException invalidError(String what) {
    return new IOException("the libguestfs appliance sent something invalid: " + what);
  }
}
