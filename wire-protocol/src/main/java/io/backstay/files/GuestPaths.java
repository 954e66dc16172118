package io.backstay.files;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Paths in a guest's file system. They have no leading slash; the root is "". A name can be any
 * sequence of bytes, so a byte that is not UTF-8 is represented by the private character U+EF00
 * plus its value.
 */
public final class GuestPaths {
  public static final int CHARACTERS_MAX = 4096;

  private static final int SHOWN_CHARACTERS = 120;
  private static final char FIRST_ESCAPE = 0xef80;
  private static final char LAST_ESCAPE = 0xefff;

  private GuestPaths() {}

  /** Accepts paths in the guest's notation: "/etc/fstab", "etc/", "\\Users\\anna". */
  public static String normalize(String path) {
    String normal =
        Stream.of(path.split(path.contains("/") ? "/" : "\\\\"))
            .filter(name -> !name.isEmpty() && !name.equals("."))
            .collect(Collectors.joining("/"));
    if (!isNormalized(normal))
      throw new IllegalArgumentException(
          "'%s': the path must not contain '..', and is limited to %d characters"
              .formatted(path, CHARACTERS_MAX));
    return normal;
  }

  /** Whether the path stays below the directory that it is resolved against. */
  public static boolean isNormalized(String path) {
    return path.isEmpty()
        || path.length() <= CHARACTERS_MAX
            && path.indexOf(0) < 0
            && Stream.of(path.split("/", -1)).noneMatch(Set.of("", ".", "..")::contains);
  }

  /** Tells the user that an entry was not copied because of its path. */
  public static String skippedMessage(String path) {
    return "'%s' was skipped, with any others like it, because its path is too long or invalid"
        .formatted(
            path.length() > SHOWN_CHARACTERS ? path.substring(0, SHOWN_CHARACTERS) + "..." : path);
  }

  public static String decode(byte[] bytes) {
    String plain = new String(bytes, StandardCharsets.UTF_8);
    if (plain.chars().allMatch(c -> c < FIRST_ESCAPE)) return plain;
    CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
    ByteBuffer in = ByteBuffer.wrap(bytes);
    StringBuilder text = new StringBuilder();
    CharBuffer valid = CharBuffer.allocate(bytes.length);
    while (in.hasRemaining()) {
      decoder.decode(in, valid.clear(), true);
      for (char c : valid.flip().toString().toCharArray()) {
        if (!isEscape(c)) text.append(c);
        else
          for (byte b : String.valueOf(c).getBytes(StandardCharsets.UTF_8)) text.append(escape(b));
      }
      if (in.hasRemaining()) text.append(escape(in.get()));
    }
    return text.toString();
  }

  public static byte[] encode(String text) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    text.codePoints()
        .forEach(c -> {
          if (isEscape(c)) bytes.write(c);
          else bytes.writeBytes(Character.toString(c).getBytes(StandardCharsets.UTF_8));
        });
    return bytes.toByteArray();
  }

  private static char escape(byte b) {
    return (char) (FIRST_ESCAPE | b & 0x7f);
  }

  private static boolean isEscape(int c) {
    return c >= FIRST_ESCAPE && c <= LAST_ESCAPE;
  }
}
