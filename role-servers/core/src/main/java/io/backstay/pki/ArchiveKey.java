package io.backstay.pki;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Optional;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The secret of an encrypted archive. Its file has one line, {@code backstay-archive-key 1 ID
 * SECRET}, in hexadecimal. The id is a hash of the secret, so it also serves as a checksum.
 */
public final class ArchiveKey {
  static final int ID_BYTES = 8;
  private static final int SECRET_BYTES = 32;
  private static final String PREFIX = "backstay-archive-key 1 ";
  private static final Pattern LINE = Pattern.compile(PREFIX + "([0-9a-f]{16}) ([0-9a-f]{64})\\s*");

  private final byte[] secret;

  private ArchiveKey(byte[] secret) {
    this.secret = secret;
  }

  public static ArchiveKey generate(RandomGenerator random) {
    byte[] secret = new byte[SECRET_BYTES];
    random.nextBytes(secret);
    return new ArchiveKey(secret);
  }

  /** Empty if the file is damaged. */
  public static Optional<ArchiveKey> decode(byte[] file) {
    Matcher line = LINE.matcher(new String(file, StandardCharsets.US_ASCII));
    if (!line.matches()) return Optional.empty();
    return Optional.of(new ArchiveKey(HexFormat.of().parseHex(line.group(2))))
        .filter(key -> key.id().equals(line.group(1)));
  }

  public byte[] encode() {
    return (PREFIX + id() + " " + HexFormat.of().formatHex(secret) + "\n")
        .getBytes(StandardCharsets.US_ASCII);
  }

  /** Identifies the key without revealing it. */
  public String id() {
    try {
      return HexFormat.of()
          .formatHex(MessageDigest.getInstance("SHA-256").digest(secret), 0, ID_BYTES);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }

  public byte[] secret() {
    return secret.clone();
  }
}
