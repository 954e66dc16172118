package io.backstay.archive.encryption;

import io.backstay.pki.ArchiveKey;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.InodeCounts;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * Encrypts the content of all files below a directory, in the format of {@link PageCipher}. Each
 * file stays one file with the same name, so renames and links work as before. As in a pool, a
 * process crash may lose what was not flushed or synced. See {@link DecryptingPageReader} for how
 * damage appears.
 */
public final class EncryptedDirectory implements Directory {
  private record Shared(ArchiveKey key, Env env, PageJournal journal, SlotBuffers buffers) {}

  private final Directory stored;
  private final Shared shared;

  /**
   * Neither reads nor writes anything; {@link ArchiveEncryption} checks that the key is the right
   * one.
   *
   * @param root always the same directory, because it holds the {@link PageJournal}
   */
  public EncryptedDirectory(Directory root, ArchiveKey key, Env env) {
    this(root, new Shared(key, env, new PageJournal(root, env), new SlotBuffers()));
  }

  private EncryptedDirectory(Directory stored, Shared shared) {
    this.stored = stored;
    this.shared = shared;
  }

  /** The same directory, for files that are not encrypted. */
  public static Directory bypass(Directory directory) {
    return directory instanceof EncryptedDirectory encrypted ? encrypted.stored : directory;
  }

  Directory stored() {
    return stored;
  }

  private PageCipher newCipher() {
    return new PageCipher(shared.key(), shared.env().random());
  }

  @Override
  public byte[] read(String name) throws IOException {
    long sizeBytes = sizeBytes(name);
    if (sizeBytes > READ_BYTES_MAX)
      throw new IOException(
          "cannot read %s in %s into memory: its size is %d bytes and the limit is %d"
              .formatted(name, this, sizeBytes, READ_BYTES_MAX));
    if (sizeBytes / PageCipher.PAGE_BYTES > SlotBuffers.PAGES_MAX) return readInBatches(name);
    return new DecryptingPageReader(name, newCipher(), shared.journal())
        .readFile(stored.read(name));
  }

  /** Does not hold a large file in the heap twice. */
  private byte[] readInBatches(String name) throws IOException {
    try (BlockDevice device = openDevice(name)) {
      ByteBuffer plain = ByteBuffer.allocate(Math.toIntExact(device.sizeBytes()));
      device.read(0, plain);
      return plain.array();
    }
  }

  @Override
  public long sizeBytes(String name) throws IOException {
    return PageCipher.plainBytes(stored.sizeBytes(name));
  }

  @Override
  public AppendFile openForAppend(String name) throws IOException {
    return new EncryptedAppendFile(this, name, newCipher());
  }

  @Override
  public BlockDevice createDevice(String name, long sizeBytes) throws IOException {
    return new EncryptedDevice(
        stored.createDevice(name, PageCipher.storedBytes(sizeBytes)),
        0,
        name,
        newCipher(),
        shared.journal(),
        shared.buffers());
  }

  @Override
  public BlockDevice openDevice(String name) throws IOException {
    return openDevice(name, newCipher());
  }

  EncryptedDevice openDevice(String name, PageCipher cipher) throws IOException {
    BlockDevice device = stored.openDevice(name);
    return new EncryptedDevice(
        device,
        PageCipher.plainBytes(device.sizeBytes()),
        name,
        cipher,
        shared.journal(),
        shared.buffers());
  }

  @Override
  public Directory child(String name) throws IOException {
    return new EncryptedDirectory(stored.child(name), shared);
  }

  @Override
  public EncryptedDirectory withReserveAccess() throws IOException {
    return new EncryptedDirectory(stored.withReserveAccess(), shared);
  }

  @Override
  public void requireSpace(long bytes) throws IOException {
    stored.requireSpace(PageCipher.storedBytes(bytes));
  }

  @Override
  public long usableBytes() throws IOException {
    return PageCipher.plainBytes(stored.usableBytes());
  }

  @Override
  public long usableMetadataBytes() throws IOException {
    return PageCipher.plainBytes(stored.usableMetadataBytes());
  }

  @Override
  public long totalBytes() throws IOException {
    return stored.totalBytes();
  }

  @Override
  public Optional<InodeCounts> inodes() throws IOException {
    return stored.inodes();
  }

  @Override
  public void onDiskFull(BooleanSupplier delete) {
    stored.onDiskFull(delete);
  }

  @Override
  public String description() {
    return stored.description();
  }

  @Override
  public List<String> list() throws IOException {
    return stored.list();
  }

  @Override
  public void scan(Visitor visitor) throws IOException {
    stored.scan(visitor);
  }

  @Override
  public boolean exists(String name) throws IOException {
    return stored.exists(name);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    stored.rename(from, to);
  }

  @Override
  public void link(String name, Directory source, String sourceName) throws IOException {
    stored.link(name, source, sourceName);
  }

  @Override
  public int linkCount(String name) throws IOException {
    return stored.linkCount(name);
  }

  @Override
  public Directory unwrap() throws IOException {
    return stored.unwrap();
  }

  @Override
  public void delete(String name) throws IOException {
    stored.delete(name);
  }

  @Override
  public void sync() throws IOException {
    stored.sync();
  }

  @Override
  public String toString() {
    return stored.toString();
  }
}
