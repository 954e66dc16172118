package io.backstay.archive.encryption;

import static io.backstay.archive.encryption.PageCipher.PAGE_BYTES;
import static io.backstay.archive.encryption.PageCipher.SLOT_BYTES;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;

/**
 * Turns the slots of one file into plain text.
 *
 * <p>A page that fails authentication reads as filler bytes. The checksums of the archive's formats
 * then locate the damage, and it is reported and healed as without encryption; an exception would
 * be taken for a passing disk error. Scratch files have no checksums, so reading them does fail.
 */
final class DecryptingPageReader {
  /** Not zero, because zeroes are valid in many formats. */
  private static final byte FILLER = (byte) 0xa5;

  private static final ByteBuffer HOLE = ByteBuffer.allocate(SLOT_BYTES).asReadOnlyBuffer();

  private final String name;
  private final PageCipher cipher;
  private final PageJournal journal;

  DecryptingPageReader(String name, PageCipher cipher, PageJournal journal) {
    this.name = name;
    this.cipher = cipher;
    this.journal = journal;
  }

  /** The raw images of drills and downloads, and the saved first bytes of a restore's target. */
  boolean isScratchFile() {
    return name.endsWith(".raw") || name.endsWith(".head");
  }

  /**
   * Fills the buffer with the plain text at this offset.
   *
   * @param slots starts with the slot of the offset's page
   */
  void read(long offset, ByteBuffer slots, ByteBuffer into) throws IOException {
    long page = offset / PAGE_BYTES;
    for (int at = 0, skip = (int) (offset % PAGE_BYTES);
        into.hasRemaining();
        at += SLOT_BYTES, skip = 0, page++)
      into.put(
          readPage(page, slotAt(slots, at)), skip, Math.min(PAGE_BYTES - skip, into.remaining()));
  }

  /**
   * Reads a small file. A sidecar consists of two copies, which meet in its middle page, and one
   * wrong byte must not destroy both. So that page is corrected, but returned with its first byte
   * inverted, which makes the scrub notice the damage and rewrite the file.
   */
  byte[] readFile(byte[] slots) throws IOException {
    byte[] plain = new byte[(int) PageCipher.plainBytes(slots.length)];
    read(0, ByteBuffer.wrap(slots), ByteBuffer.wrap(plain));
    int middle = plain.length / 2 / PAGE_BYTES;
    ByteBuffer slot = slotAt(ByteBuffer.wrap(slots), middle * SLOT_BYTES);
    if (plain.length > 0 && decrypt(middle, slot).isEmpty())
      cipher
          .decryptWithCorrection(middle, slot)
          .ifPresent(page -> {
            page[0] = (byte) ~page[0];
            System.arraycopy(page, 0, plain, middle * PAGE_BYTES, page.length);
          });
    return plain;
  }

  /** Always returns a whole page. */
  private byte[] readPage(long page, ByteBuffer slot) throws IOException {
    Optional<byte[]> found = decrypt(page, slot);
    if (found.isPresent())
      return found.get().length == PAGE_BYTES
          ? found.get()
          : Arrays.copyOf(found.get(), PAGE_BYTES);
    byte[] plain = new byte[PAGE_BYTES];
    if (isHole(slot)) return plain;
    if (isScratchFile()) throw new DamagedPageException(name, page * PAGE_BYTES);
    Arrays.fill(plain, FILLER);
    return plain;
  }

  /** Empty for a hole, and for a damaged page of which the journal has no copy. */
  Optional<byte[]> decrypt(long page, ByteBuffer slot) throws IOException {
    Optional<byte[]> plain = cipher.decrypt(page, slot);
    if (plain.isPresent() || isHole(slot)) return plain;
    return journal.find(page, slot).flatMap(copy -> cipher.decrypt(page, copy));
  }

  private static ByteBuffer slotAt(ByteBuffer slots, int at) {
    return slots.slice(at, Math.min(SLOT_BYTES, slots.limit() - at));
  }

  private static boolean isHole(ByteBuffer slot) {
    return slot.equals(HOLE.slice(0, slot.limit()));
  }
}
