package io.backstay.archive.encryption;

import com.google.crypto.tink.Aead;
import com.google.crypto.tink.subtle.AesGcmJce;
import com.google.crypto.tink.subtle.Hkdf;
import io.backstay.pki.ArchiveKey;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import java.util.random.RandomGenerator;

/**
 * Encrypts the pages of one open file. Page n, of 4096 bytes, is stored in the slot at n * 4144. A
 * file has no header, and only its last slot may be shorter. A slot of zeroes is a hole.
 *
 * <pre>
 *   off  size  slot, big-endian
 *     0    16  the file's random id
 *    16     1  parity: the XOR of all other bytes
 *    17     3  n, at most 4096; the rest of the page is zero
 *    20    12  random nonce
 *    32     n  AES-256-GCM, with the page's number as associated data
 *  32+n    16  tag
 * </pre>
 *
 * <p>Each GiB of each file has its own key, derived with HKDF-SHA256. A key thus encrypts about
 * 2^18 pages, far below the limit of 2^32 for random nonces. The first authentic page determines
 * the file's id, and pages with another id are refused. Thread-safe.
 */
final class PageCipher {
  static final int PAGE_BYTES = 4096;
  static final int OVERHEAD_BYTES = 48;
  static final int SLOT_BYTES = PAGE_BYTES + OVERHEAD_BYTES;
  static final int ID_BYTES = 16;
  private static final int HEADER_BYTES = ID_BYTES + Integer.BYTES;
  private static final int PAGES_PER_KEY = 1 << 18;
  private static final int KEY_BYTES = 32;

  private record DerivedKey(UUID file, long number, Aead aead) {}

  private final ArchiveKey key;
  private final RandomGenerator random;
  private final AtomicReference<UUID> fileId = new AtomicReference<>();
  private volatile Optional<DerivedKey> lastKey = Optional.empty();

  PageCipher(ArchiveKey key, RandomGenerator random) {
    this.key = key;
    this.random = random;
  }

  static long storedBytes(long plainBytes) {
    return plainBytes + Math.ceilDiv(plainBytes, PAGE_BYTES) * OVERHEAD_BYTES;
  }

  static long plainBytes(long storedBytes) {
    return storedBytes / SLOT_BYTES * PAGE_BYTES
        + Math.max(0, storedBytes % SLOT_BYTES - OVERHEAD_BYTES);
  }

  /** The id that a slot claims to have. */
  static UUID fileIdOf(ByteBuffer slot) {
    return new UUID(slot.getLong(0), slot.getLong(Long.BYTES));
  }

  boolean hasFileId() {
    return fileId.get() != null;
  }

  /** Appends a page's slot to the buffer. Chooses the file's id if no page has been decrypted. */
  void encrypt(long page, byte[] plain, ByteBuffer into) {
    if (!hasFileId()) fileId.compareAndSet(null, new UUID(random.nextLong(), random.nextLong()));
    UUID id = fileId.get();
    int start = into.position();
    try {
      into.put(bytes(id)).putInt(plain.length).put(aead(id, page).encrypt(plain, bytes(page)));
      into.put(start + ID_BYTES, parity(into.slice(start, into.position() - start)));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("every JDK has AES-GCM", e);
    }
  }

  /** Empty unless the slot holds this page of this file, unchanged. */
  Optional<byte[]> decrypt(long page, ByteBuffer slot) {
    if (slot.limit() <= OVERHEAD_BYTES) return Optional.empty();
    int length = slot.getInt(ID_BYTES) & 0xffffff;
    if (length == 0 || length > slot.limit() - OVERHEAD_BYTES) return Optional.empty();
    UUID id = fileIdOf(slot);
    byte[] encrypted = new byte[length + OVERHEAD_BYTES - HEADER_BYTES];
    slot.get(HEADER_BYTES, encrypted);
    try {
      byte[] plain = aead(id, page).decrypt(encrypted, bytes(page));
      fileId.compareAndSet(null, id);
      return id.equals(fileId.get()) ? Optional.of(plain) : Optional.empty();
    } catch (GeneralSecurityException e) {
      return Optional.empty();
    }
  }

  /** Decrypts a slot with one wrong byte, by trying the correction at each position. Slow. */
  Optional<byte[]> decryptWithCorrection(long page, ByteBuffer slot) {
    byte error = parity(slot);
    for (int at = 0; error != 0 && at < slot.limit(); at++) {
      slot.put(at, (byte) (slot.get(at) ^ error));
      Optional<byte[]> plain = decrypt(page, slot);
      slot.put(at, (byte) (slot.get(at) ^ error));
      if (plain.isPresent()) return plain;
    }
    return Optional.empty();
  }

  private static byte parity(ByteBuffer slot) {
    long sum = 0;
    int at = 0;
    for (; at <= slot.limit() - Long.BYTES; at += Long.BYTES) sum ^= slot.getLong(at);
    for (; at < slot.limit(); at++) sum ^= Byte.toUnsignedLong(slot.get(at));
    for (int bits = Integer.SIZE; bits >= Byte.SIZE; bits /= 2) sum ^= sum >>> bits;
    return (byte) sum;
  }

  private Aead aead(UUID id, long page) throws GeneralSecurityException {
    long number = page / PAGES_PER_KEY;
    Optional<DerivedKey> last = lastKey;
    if (last.isPresent() && last.get().number() == number && last.get().file().equals(id))
      return last.get().aead();
    Aead aead =
        new AesGcmJce(
            Hkdf.computeHkdf("HMACSHA256", key.secret(), bytes(id), bytes(number), KEY_BYTES));
    lastKey = Optional.of(new DerivedKey(id, number, aead));
    return aead;
  }

  private static byte[] bytes(long number) {
    return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
  }

  private static byte[] bytes(UUID id) {
    return ByteBuffer.allocate(ID_BYTES)
        .putLong(id.getMostSignificantBits())
        .putLong(id.getLeastSignificantBits())
        .array();
  }
}
