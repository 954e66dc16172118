package io.backstay.metadata;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.platform.Directory;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * A small value in a text file, which is replaced atomically: one line with the checksum of the
 * rest, followed by JSON.
 *
 * <pre>
 *   backstay-metadata 3 crc32c=0f1e2d3c bytes=532
 *   { ... }
 * </pre>
 */
public final class MetadataFile<T> {
  private static final int VERSION = 3;
  private static final Pattern FIRST_LINE =
      Pattern.compile("backstay-metadata " + VERSION + " crc32c=([0-9a-f]{8}) bytes=(\\d{1,9})");

  private static final Pattern OTHER_VERSION =
      Pattern.compile("backstay-metadata (?!" + VERSION + " )([1-9]\\d{0,8}) ");

  private final Directory directory;
  private final String name;
  private final Class<T> type;

  public MetadataFile(Directory directory, String name, Class<T> type) {
    this.directory = directory;
    this.name = name;
    this.type = type;
  }

  /**
   * Empty if there is no such file.
   *
   * @throws DamagedMetadataException if the file is damaged, or not a metadata file
   * @throws UnsupportedFormatException if another release wrote the file
   */
  public Optional<T> load() throws IOException {
    if (!directory.exists(name)) return Optional.empty();
    byte[] content = directory.read(name);
    int end = 0;
    while (end < content.length && content[end] != '\n') end++;
    Matcher line = FIRST_LINE.matcher(new String(content, 0, end, StandardCharsets.US_ASCII));
    if (!line.matches()) throw formatError(new String(content, 0, end, StandardCharsets.US_ASCII));
    int length = content.length - end - 1;
    if (length != Integer.parseInt(line.group(2))) {
      throw damagedError(
          "it has %d bytes after its first line, but that line says %s"
              .formatted(length, line.group(2)));
    }
    String checksum = checksum(content, end + 1, length);
    if (!checksum.equals(line.group(1))) {
      throw damagedError(
          "its checksum is %s, but its first line says %s".formatted(checksum, line.group(1)));
    }
    try {
      return Optional.of(Cbor.jsonMapper().readValue(content, end + 1, length, type));
    } catch (JsonProcessingException e) {
      throw new UnsupportedFormatException(location(), e.getOriginalMessage());
    }
  }

  private IOException formatError(String firstLine) {
    Matcher other = OTHER_VERSION.matcher(firstLine);
    return other.lookingAt()
        ? new UnsupportedFormatException(location(), Integer.parseInt(other.group(1)), VERSION)
            .withAdvice(
                "For an archive, restore its volumes with that release, or create a new archive")
        : damagedError("its first line is not a Backstay header");
  }

  private String location() {
    return name + " in " + directory.description();
  }

  private IOException damagedError(String how) {
    return new DamagedMetadataException("cannot read %s: %s".formatted(location(), how));
  }

  /** The value is durable when this returns. */
  public void writeDurably(T value) throws IOException {
    directory.writeAtomically(name, encode(value));
  }

  static <T> byte[] encode(T value) throws IOException {
    byte[] json = Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(value);
    String line =
        "backstay-metadata %d crc32c=%s bytes=%d\n"
            .formatted(VERSION, checksum(json, 0, json.length), json.length);
    byte[] first = line.getBytes(StandardCharsets.US_ASCII);
    byte[] content = new byte[first.length + json.length];
    System.arraycopy(first, 0, content, 0, first.length);
    System.arraycopy(json, 0, content, first.length, json.length);
    return content;
  }

  private static String checksum(byte[] content, int offset, int length) {
    CRC32C crc = new CRC32C();
    crc.update(content, offset, length);
    return "%08x".formatted(crc.getValue());
  }
}
