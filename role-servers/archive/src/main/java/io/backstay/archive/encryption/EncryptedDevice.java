package io.backstay.archive.encryption;

import static io.backstay.archive.encryption.PageCipher.PAGE_BYTES;
import static io.backstay.archive.encryption.PageCipher.SLOT_BYTES;
import static io.backstay.archive.encryption.PageCipher.plainBytes;
import static io.backstay.archive.encryption.PageCipher.storedBytes;

import io.backstay.platform.BlockDevice;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/**
 * Random access to an encrypted file. Only one handle may write at a time, and other handles must
 * not read a page while it is written.
 *
 * <p>Appending whole pages costs no extra flush. A page that may have been flushed is rewritten in
 * this order: save it in the {@link PageJournal}, write, flush, delete the copy. Scratch files skip
 * the journal, because they are overwritten in bulk and can be created again.
 */
final class EncryptedDevice implements BlockDevice {
  private final BlockDevice stored;
  private final PageCipher cipher;
  private final DecryptingPageReader reader;
  private final PageJournal journal;
  private final SlotBuffers buffers;

  /** Writes are exclusive, because neighbouring slots share a disk block. */
  private final ReadWriteLock lock = new ReentrantReadWriteLock();

  private long flushedBytes;

  /**
   * @param flushedBytes the length of the existing content; 0 for a new file
   */
  EncryptedDevice(
      BlockDevice stored,
      long flushedBytes,
      String name,
      PageCipher cipher,
      PageJournal journal,
      SlotBuffers buffers) {
    this.stored = stored;
    this.flushedBytes = flushedBytes;
    this.cipher = cipher;
    this.reader = new DecryptingPageReader(name, cipher, journal);
    this.journal = journal;
    this.buffers = buffers;
  }

  @Override
  public void read(long offset, ByteBuffer into) throws IOException {
    requireRange(offset, into);
    locked(lock.readLock(), () -> inBatches(offset, into, this::readBatch));
  }

  private void readBatch(long offset, ByteBuffer into) throws IOException {
    long end = Math.ceilDiv(offset + into.remaining(), PAGE_BYTES) * SLOT_BYTES;
    // If another handle has appended to the last page, its slot has grown.
    if (end > stored.sizeBytes()) end = Math.min(end, stored.refreshSize());
    buffers.read(
        stored, offset / PAGE_BYTES * SLOT_BYTES, end, slots -> reader.read(offset, slots, into));
  }

  @Override
  public void write(long offset, ByteBuffer from) throws IOException {
    requireRange(offset, from);
    locked(
        lock.writeLock(),
        () -> inBatches(offset, from, (at, batch) -> writeBatch(at, batch, sizeBytes())));
  }

  /**
   * @param fileEnd where the plain text of the last page ends
   */
  private void writeBatch(long offset, ByteBuffer from, long fileEnd) throws IOException {
    findFileId();
    long end = offset + from.remaining();
    long first = offset / PAGE_BYTES;
    long last = (end - 1) / PAGE_BYTES;
    long pagesEnd = Math.min(fileEnd, (last + 1) * PAGE_BYTES);
    List<ByteBuffer> parts =
        List.of(readRange(first * PAGE_BYTES, offset), from, readRange(end, pagesEnd));
    List<String> copies = saveFlushedPages(first, last);
    buffers.write(
        stored,
        first * SLOT_BYTES,
        storedBytes(pagesEnd),
        slots -> {
          byte[] whole = new byte[PAGE_BYTES];
          for (long page = first; page <= last; page++) {
            int length = (int) Math.min(PAGE_BYTES, pagesEnd - page * PAGE_BYTES);
            cipher.encrypt(
                page, gather(parts, length == PAGE_BYTES ? whole : new byte[length]), slots);
          }
        });
    if (!copies.isEmpty()) stored.flush();
    for (String copy : copies) journal.delete(copy);
  }

  private static byte[] gather(List<ByteBuffer> parts, byte[] page) {
    int filled = 0;
    for (ByteBuffer part : parts) {
      int length = Math.min(part.remaining(), page.length - filled);
      part.get(page, filled, length);
      filled += length;
    }
    return page;
  }

  private ByteBuffer readRange(long from, long to) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate((int) (to - from));
    if (from < to) readBatch(from, bytes);
    return bytes.flip();
  }

  private List<String> saveFlushedPages(long first, long last) throws IOException {
    List<String> copies = new ArrayList<>();
    if (reader.isScratchFile()) return copies;
    for (long page = first; page <= last && page * PAGE_BYTES < flushedBytes; page++) {
      Optional<byte[]> plain = decrypt(page);
      if (plain.isEmpty()) continue;
      ByteBuffer slot = ByteBuffer.allocate(SLOT_BYTES);
      cipher.encrypt(page, plain.get(), slot);
      copies.add(journal.save(page, slot.flip()));
    }
    return copies;
  }

  /** Reads up to the first intact page, so that new pages get the same id as the existing ones. */
  void findFileId() throws IOException {
    for (long at = 0; !cipher.hasFileId() && at < flushedBytes; at += PAGE_BYTES) {
      at = nextDataOffset(at);
      if (at < flushedBytes && decrypt(at / PAGE_BYTES).isPresent()) return;
    }
  }

  private Optional<byte[]> decrypt(long page) throws IOException {
    ByteBuffer slot = ByteBuffer.allocate(SLOT_BYTES);
    buffers.read(
        stored,
        page * SLOT_BYTES,
        Math.min(stored.sizeBytes(), (page + 1) * SLOT_BYTES),
        slot::put);
    return reader.decrypt(page, slot.flip());
  }

  /**
   * Durably shortens the page that contains this offset, so that the file can be truncated there.
   */
  void endPageAt(long offset) throws IOException {
    writeBatch(offset, ByteBuffer.allocate(0), offset);
    stored.flush();
  }

  /** After a crash before the next flush, whole pages in the range may read as damaged. */
  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    requireRange(offset, lengthBytes);
    long end = offset + lengthBytes;
    long wholeFrom = Math.min(end, Math.ceilDiv(offset, PAGE_BYTES) * PAGE_BYTES);
    long wholeTo = Math.max(wholeFrom, end & -PAGE_BYTES);
    write(offset, ByteBuffer.allocate((int) (wholeFrom - offset)));
    if (wholeFrom < wholeTo)
      locked(
          lock.writeLock(),
          () -> buffers.zero(stored, storedBytes(wholeFrom), storedBytes(wholeTo)));
    write(wholeTo, ByteBuffer.allocate((int) (end - wholeTo)));
  }

  @Override
  public long nextDataOffset(long offset) throws IOException {
    requireRange(offset, 0);
    long next =
        stored.nextDataOffset((offset / PAGE_BYTES * SLOT_BYTES) & -stored.alignmentBytes());
    return next >= stored.sizeBytes()
        ? sizeBytes()
        : Math.max(offset, next / SLOT_BYTES * PAGE_BYTES);
  }

  @Override
  public void extend(long newSizeBytes) throws IOException {
    locked(
        lock.writeLock(),
        () -> {
          requireNoShrink(refreshSize(), newSizeBytes);
          stored.extend(Math.max(stored.sizeBytes(), storedBytes(newSizeBytes)));
        });
  }

  @Override
  public void flush() throws IOException {
    locked(lock.writeLock(), () -> flushedBytes = sizeBytes());
    stored.flush();
  }

  @Override
  public long sizeBytes() {
    return plainBytes(stored.sizeBytes());
  }

  @Override
  public long refreshSize() throws IOException {
    return plainBytes(stored.refreshSize());
  }

  @Override
  public int alignmentBytes() {
    return 1;
  }

  @Override
  public void close() throws IOException {
    stored.close();
  }

  @Override
  public String toString() {
    return stored.toString();
  }

  private interface BatchAction {
    void run(long offset, ByteBuffer batch) throws IOException;
  }

  private static void inBatches(long offset, ByteBuffer bytes, BatchAction action)
      throws IOException {
    for (long at = offset; bytes.hasRemaining(); ) {
      int length =
          Math.min(bytes.remaining(), SlotBuffers.PAGES_MAX * PAGE_BYTES - (int) (at % PAGE_BYTES));
      action.run(at, bytes.slice(bytes.position(), length));
      bytes.position(bytes.position() + length);
      at += length;
    }
  }

  private interface LockedAction {
    void run() throws IOException;
  }

  private static void locked(Lock held, LockedAction action) throws IOException {
    held.lock();
    try {
      action.run();
    } finally {
      held.unlock();
    }
  }
}
