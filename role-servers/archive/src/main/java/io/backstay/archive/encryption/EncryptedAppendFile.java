package io.backstay.archive.encryption;

import static io.backstay.archive.encryption.PageCipher.PAGE_BYTES;
import static io.backstay.archive.encryption.PageCipher.plainBytes;
import static io.backstay.archive.encryption.PageCipher.storedBytes;

import io.backstay.platform.AppendFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Appends to an encrypted file. A partial last page is encrypted again when it grows. If it was
 * never synced, it is simply cut off and appended anew. Otherwise, an {@link EncryptedDevice}
 * rewrites it safely; that opens the file by name, so the file must not be renamed between two
 * changes.
 */
final class EncryptedAppendFile implements AppendFile {
  private static final int BATCH_BYTES = 64 * PAGE_BYTES;
  private static final byte[] NO_TAIL = {};

  private final EncryptedDirectory directory;
  private final String name;
  private final PageCipher cipher;
  private AppendFile stored;
  private long sizeBytes;

  /** The partial last page, unless some of it may be durable. */
  private byte[] unsyncedTail = NO_TAIL;

  /** A failed append may have cut off earlier bytes, so no later sync may succeed. */
  private boolean isTailLost;

  EncryptedAppendFile(EncryptedDirectory directory, String name, PageCipher cipher)
      throws IOException {
    this.directory = directory;
    this.name = name;
    this.cipher = cipher;
    this.stored = directory.stored().openForAppend(name);
    this.sizeBytes = plainBytes(stored.sizeBytes());
  }

  @Override
  public void append(ByteBuffer content) throws IOException {
    requireTail();
    if (sizeBytes % PAGE_BYTES != unsyncedTail.length || (sizeBytes > 0 && !cipher.hasFileId()))
      withDevice(device -> fillLastPage(device, content));
    while (content.hasRemaining()) appendBatch(content);
  }

  private void fillLastPage(EncryptedDevice device, ByteBuffer content) throws IOException {
    int length = Math.min(content.remaining(), Math.floorMod(-sizeBytes, PAGE_BYTES));
    device.findFileId();
    device.extend(sizeBytes + length);
    device.write(sizeBytes, content.slice(content.position(), length));
    content.position(content.position() + length);
  }

  private void appendBatch(ByteBuffer content) throws IOException {
    long start = sizeBytes - unsyncedTail.length;
    int length =
        unsyncedTail.length + Math.min(content.remaining(), BATCH_BYTES - unsyncedTail.length);
    ByteBuffer slots = ByteBuffer.allocate((int) storedBytes(length));
    byte[] tail = unsyncedTail;
    for (int at = 0; at < length; at += PAGE_BYTES) {
      byte[] page = Arrays.copyOf(tail, Math.min(PAGE_BYTES, length - at));
      content.get(page, tail.length, page.length - tail.length);
      cipher.encrypt((start + at) / PAGE_BYTES, page, slots);
      tail = page.length < PAGE_BYTES ? page : NO_TAIL;
    }
    isTailLost = unsyncedTail.length > 0;
    if (stored.sizeBytes() > storedBytes(start)) stored.truncate(storedBytes(start));
    stored.append(slots.flip());
    isTailLost = false;
    unsyncedTail = tail;
    sizeBytes = start + length;
  }

  @Override
  public void allocate(long bytes) throws IOException {
    requireTail();
    stored.allocate(Math.max(0, storedBytes(sizeBytes + bytes) - stored.sizeBytes()));
    sizeBytes += bytes;
    unsyncedTail = NO_TAIL;
  }

  /** Also syncs, so that no crash can bring back old pages among those that are written later. */
  @Override
  public void truncate(long newSizeBytes) throws IOException {
    requireTail();
    if (newSizeBytes < 0 || newSizeBytes > sizeBytes)
      throw new IllegalArgumentException(
          "cannot truncate %s from %d bytes to %d".formatted(this, sizeBytes, newSizeBytes));
    if (storedBytes(newSizeBytes) == stored.sizeBytes()) return;
    if (newSizeBytes % PAGE_BYTES != 0) withDevice(device -> device.endPageAt(newSizeBytes));
    stored.truncate(storedBytes(newSizeBytes));
    sizeBytes = newSizeBytes;
    sync();
  }

  @Override
  public void sync() throws IOException {
    requireTail();
    unsyncedTail = NO_TAIL;
    stored.sync();
  }

  private interface DeviceAction {
    void run(EncryptedDevice device) throws IOException;
  }

  private void withDevice(DeviceAction action) throws IOException {
    // Like the stored file, the device may use the reserved space.
    try (EncryptedDevice device = directory.withReserveAccess().openDevice(name, cipher)) {
      action.run(device);
    }
    // The old handle does not notice that the file has grown.
    try (var _ = stored) {
      stored = directory.stored().openForAppend(name);
    }
    sizeBytes = plainBytes(stored.sizeBytes());
  }

  private void requireTail() throws IOException {
    if (isTailLost) throw new IOException("an earlier append to %s failed".formatted(this));
  }

  @Override
  public long sizeBytes() {
    return sizeBytes;
  }

  @Override
  public void close() throws IOException {
    stored.close();
  }

  @Override
  public String toString() {
    return stored.toString();
  }
}
