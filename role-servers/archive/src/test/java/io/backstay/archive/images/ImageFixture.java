package io.backstay.archive.images;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageEditor.Layout;
import io.backstay.fake.ManualEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.Bytes;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.transfer.ImageRange;
import io.backstay.transfer.RangeHash;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;

/** An image on a disk in memory, and the content that it should have. */
public final class ImageFixture {
  static final int MIB = ImageChunk.RANGE_BYTES;
  static final long SECTION = ImageRef.SECTION_BYTES;
  static final String PATH = "/volume/image-000001";

  final MemoryDisk disk = new MemoryDisk();
  final ImageStore store;

  /** The ranges that are not all zero, by offset. */
  final SortedMap<Long, Bytes> expected = new TreeMap<>();

  ImageRef ref;

  private final BufferPool pool = new BufferPool(1, MIB);

  ImageFixture(long sizeBytes) throws IOException {
    // The clock stands still, so the compression budget changes only if a test charges it.
    store = new ImageStore(new ManualEnv(Instant.EPOCH, sizeBytes));
    ref = new ImageRef(1, store.newId(), sizeBytes);
    ImageFiles.create(disk.directory("/volume"), ref);
  }

  /** A store whose backups leave all compression to the compactor. */
  public static ImageStore storeWithoutCompressionBudget(long seed) {
    ImageStore store = new ImageStore(new ManualEnv(Instant.EPOCH, seed));
    store.compressionBudget.charge(Long.MAX_VALUE / 2);
    return store;
  }

  /** Creates an image that has this data at the start of each of the sections. */
  public static ImageFiles createSparse(
      Directory volume, ImageRef ref, long[] sections, byte[] data)
      throws IOException, InterruptedException {
    ImageFixture fixture = new ImageFixture(ref.id() * MIB); // The size seeds the file ids.

    fixture.ref = ref;
    ImageFiles files = ImageFiles.create(volume, ref);
    try (ImageWriter writer = fixture.store.openWriter(files)) {
      for (long section : sections) {
        fixture.write(writer, section * SECTION, data);
        fixture.expected.clear();
      }
      writer.sync();
    }
    return files;
  }

  /** Makes the maps list every hole as a full, compacted section, without creating its file. */
  public static void listAllSections(ImageFiles files) throws IOException {
    var full =
        new SectionMap.Entry(
            1,
            SECTION / 2,
            ImageRef.SECTION_BYTES,
            0,
            SectionTable.NO_BASE,
            files.ref().id(),
            false,
            true);
    for (long index = 0; index < files.mapCount(); index++) {
      SectionMap map = files.readMap(index);
      SortedMap<Long, SectionMap.Entry> changes = new TreeMap<>();
      for (long section = map.firstSection(); section < map.endSection(); section++)
        if (map.get(section).isHole()) changes.put(section, full);
      files.updateMaps(changes);
    }
  }

  static byte[] random(int length, long seed) {
    byte[] bytes = new byte[length];
    new SplittableRandom(seed).nextBytes(bytes);
    return bytes;
  }

  /** Data that compresses to about half its size. */
  public static byte[] text(int length, long seed) {
    byte[] bytes = random(length, seed);
    for (int i = 0; i < length; i++) bytes[i] = (byte) ('a' + (bytes[i] & 15));
    return bytes;
  }

  ImageFiles files() throws IOException {
    return ImageFiles.open(disk.directory("/volume"), ref);
  }

  Directory directory() {
    return disk.directory(PATH);
  }

  /** The names of all files except the maps. */
  List<String> names() throws IOException {
    return directory().list().stream().filter(name -> !name.matches("map-\\d+(-copy)?")).toList();
  }

  ImageEditor editor() throws IOException {
    return store.openEditor("vol0", files());
  }

  /** Stores a range as a backup does. The data is padded with zeroes. */
  ImageFixture backUp(long offset, byte[] data) throws IOException, InterruptedException {
    try (ImageWriter writer = store.openWriter(files())) {
      write(writer, offset, data);
      writer.sync();
    }
    return this;
  }

  void write(ImageWriter writer, long offset, byte[] data)
      throws IOException, InterruptedException {
    byte[] whole = Arrays.copyOf(data, ref.rangeBytes(offset));
    BufferPool.Lease lease = pool.acquire();
    var range = (ImageRange.Chunk) ImageRange.of(offset, lease.buffer().put(whole).flip(), lease);
    try (Payload payload = range.payload()) {
      writer.write(range.chunk(), payload.checksums(), payload.bytes());
    }
    expected.put(offset, Bytes.of(whole));
  }

  /** Changes a part of one range as an apply does. Returns whether the patch is oversized. */
  boolean change(Layout layout, long at, byte[] data) throws IOException {
    long offset = at - at % MIB;
    byte[] range =
        Arrays.copyOf(
            expected.getOrDefault(offset, Bytes.of(new byte[0])).toArray(), ref.rangeBytes(offset));
    System.arraycopy(data, 0, range, (int) (at - offset), data.length);
    if (Arrays.equals(range, new byte[range.length])) expected.remove(offset);
    else expected.put(offset, Bytes.of(range));
    try (ImageEditor editor = editor()) {
      boolean isOversized;
      try (SectionDraft draft = editor.draft(at / SECTION, layout)) {
        draft.readVerified(offset, Pages.ALL_BLOCKS);
        draft.buffer(offset).put((int) (at - offset), data);
        draft.write(offset);
        draft.install();
        isOversized = draft.isPatchOversized();
      }
      editor.commit();
      return isOversized;
    }
  }

  void rewrite(long section) throws IOException {
    try (ImageEditor editor = editor()) {
      editor.rewrite(section);
      editor.commit();
    }
  }

  SortedMap<Long, Bytes> read() throws IOException, InterruptedException {
    try (StoredImageReader reader = store.openReader(files())) {
      return read(reader);
    }
  }

  SortedMap<Long, Bytes> read(StoredImageReader reader) throws IOException, InterruptedException {
    SortedMap<Long, Bytes> ranges = new TreeMap<>();
    for (long at = 0;
        (at = reader.nextDataOffset(at, reader.sizeBytes())) < reader.sizeBytes();
        at += MIB) {
      var range = (ImageRange.Chunk) reader.read(at, pool.acquire());
      try (Payload payload = range.payload()) {
        byte[] bytes = new byte[range.chunk().lengthBytes()];
        RangeHash.rebuildRangeData(range.chunk(), payload.bytes()).get(bytes);
        assertThat(payload.firstDamagedBlock()).isNegative();
        assertThat(RangeHash.of(ByteBuffer.wrap(bytes))).isEqualTo(range.chunk().sourceHash());
        ranges.put(at, Bytes.of(bytes));
      }
    }
    return ranges;
  }

  void assertContent() throws IOException, InterruptedException {
    SortedMap<Long, Bytes> found = read();
    assertThat(found.keySet()).isEqualTo(expected.keySet());
    found.forEach((at, range) ->
        assertThat(Arrays.mismatch(range.toArray(), expected.get(at).toArray()))
            .as("first wrong byte of the range at %d", at)
            .isNegative());
  }
}
