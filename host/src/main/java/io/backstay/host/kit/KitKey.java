package io.backstay.host.kit;

import io.backstay.device.FileDirectory;
import io.backstay.pki.PassphraseKdf;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Optional;
import java.util.random.RandomGenerator;
import java.util.zip.CRC32C;

/**
 * The key that encrypts the recovery kits of a group. It is derived from a passphrase, and stored
 * in the group's directory so that kits can be updated without asking for the passphrase. Anyone
 * who can read the stored key can also read all the files in the kit.
 *
 * <pre>
 *  off  size  file "recovery-kit.key"
 *    0     8  "BKKEY 2\n"
 *    8    16  salt; zeroes if nobody has chosen a passphrase yet (the key is then random)
 *   24    32  AES key: Argon2id of the passphrase
 *   56     4  CRC32C of the preceding bytes
 * </pre>
 */
public final class KitKey {
  static final int SALT_BYTES = 16;
  private static final int KEY_BYTES = 32;
  private static final String FILE = "recovery-kit.key";
  private static final byte[] MAGIC = "BKKEY 2\n".getBytes(StandardCharsets.US_ASCII);

  private final byte[] salt;
  private final byte[] secret;

  private KitKey(byte[] salt, byte[] secret) {
    this.salt = salt;
    this.secret = secret;
  }

  /** Derives a key from a new passphrase. */
  public static KitKey of(char[] passphrase, RandomGenerator random) {
    byte[] salt = new byte[SALT_BYTES];
    random.nextBytes(salt);
    return of(passphrase, salt);
  }

  static KitKey of(char[] passphrase, byte[] salt) {
    return new KitKey(salt, PassphraseKdf.derive(passphrase, salt, KEY_BYTES));
  }

  /** A random key, used until somebody chooses a passphrase. */
  public static KitKey generateRandom(RandomGenerator random) {
    byte[] secret = new byte[KEY_BYTES];
    random.nextBytes(secret);
    return new KitKey(new byte[SALT_BYTES], secret);
  }

  /** Whether this key was derived from the passphrase. */
  public boolean matchesPassphrase(char[] passphrase) {
    return MessageDigest.isEqual(secret, of(passphrase, salt).secret);
  }

  public boolean hasPassphrase() {
    return !hasNoPassphrase(salt);
  }

  static boolean hasNoPassphrase(byte[] salt) {
    return Arrays.equals(salt, new byte[SALT_BYTES]);
  }

  byte[] salt() {
    return salt;
  }

  byte[] secret() {
    return secret;
  }

  /** The key of the group in this directory; empty if the file is missing or damaged. */
  public static Optional<KitKey> read(Path group) throws IOException {
    Directory directory = FileDirectory.openOrCreate(group);
    if (!directory.exists(FILE)) return Optional.empty();
    byte[] file = directory.read(FILE);
    if (file.length < MAGIC.length + SALT_BYTES + KEY_BYTES) return Optional.empty();
    int keyAt = MAGIC.length + SALT_BYTES;
    KitKey key =
        new KitKey(
            Arrays.copyOfRange(file, MAGIC.length, keyAt),
            Arrays.copyOfRange(file, keyAt, keyAt + KEY_BYTES));
    return Arrays.equals(key.encode(), file) ? Optional.of(key) : Optional.empty();
  }

  public void write(Path group) throws IOException {
    FileDirectory.openOrCreate(group).writeAtomically(FILE, encode());
  }

  private byte[] encode() {
    ByteBuffer file = ByteBuffer.allocate(MAGIC.length + SALT_BYTES + KEY_BYTES + 4);
    file.put(MAGIC).put(salt).put(secret);
    CRC32C checksum = new CRC32C();
    checksum.update(file.array(), 0, file.position());
    return file.putInt((int) checksum.getValue()).array();
  }
}
