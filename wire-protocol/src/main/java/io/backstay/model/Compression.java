package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;
import java.util.Objects;

/**
 * Codec and level for compressing the records of a wdiff. Written as {@code snappy} or {@code
 * zstd:3}, as in walb.
 *
 * @param level 0 for the codec's default
 */
public record Compression(Type type, int level) {
  public static final Compression NONE = new Compression(Type.NONE, 0);
  public static final Compression DEFAULT = new Compression(Type.ZSTD, 1);
  private static final int LEVEL_MAX = 9;

  /** The ordinals are the numbers used in walb's formats. */
  public enum Type {
    NONE,
    /** Despite its name, a zlib stream. */
    GZIP,
    SNAPPY,
    /** An xz container. */
    LZMA,
    LZ4,
    ZSTD;

    public String externalName() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public Compression {
    Objects.requireNonNull(type, "type");
    if (level < 0 || level > LEVEL_MAX)
      throw new IllegalArgumentException(
          "the compression level must be between 0 and %d; got %d".formatted(LEVEL_MAX, level));
  }

  /**
   * @throws IllegalArgumentException with a message that lists the valid values
   */
  @JsonCreator
  public static Compression parse(String text) {
    String[] parts = text.split(":", -1);
    try {
      if (parts.length > 2) throw new IllegalArgumentException(text);
      Type type = Type.valueOf(parts[0].toUpperCase(Locale.ROOT));
      return new Compression(type, parts.length == 1 ? 0 : Integer.parseInt(parts[1]));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "'%s' is not a compression type: use none, gzip, snappy, lzma, lz4 or zstd, optionally followed by a colon and a level from 0 to %d, as in zstd:3"
              .formatted(text, LEVEL_MAX),
          e);
    }
  }

  @Override
  @JsonValue
  public String toString() {
    return level == 0 ? type.externalName() : type.externalName() + ":" + level;
  }
}
