package io.backstay.diff;

import io.backstay.model.Compression;
import io.backstay.platform.BufferPool;
import io.backstay.wdiff.DiffPack;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.WalbChecksum;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * A pack under construction. Pack boundaries depend only on the uncompressed size, so several packs
 * can be compressed in parallel and the output is still deterministic.
 */
final class DiffPackBuilder implements AutoCloseable {
  /** A new pack starts at this uncompressed size. Walb allows up to 32 MiB, compressed. */
  static final int RAW_BYTES = 2 << 20;

  /** Memory for a header, an almost full body and one more record. */
  static final int MEMORY_BYTES =
      DiffPack.HEADER_BYTES
          + RAW_BYTES
          + CodecSet.maxCompressedBytes(DiffRecord.WRITTEN_SECTORS_MAX * LogLayout.SECTOR_BYTES);

  private static final int FIRST_BUFFER_BYTES = 512 << 10;

  private final Compression compression;
  private final CodecSet codecs = new CodecSet();
  private final List<RecordInput> parts = new ArrayList<>(DiffPack.RECORDS_MAX);
  private final List<DiffRecord> records = new ArrayList<>(DiffPack.RECORDS_MAX);
  private ByteBuffer pack;
  private ByteBuffer copies = ByteBuffer.allocateDirect(0);
  private long firstSector;
  private int rawBytes;

  /** A piece of input that becomes one record. */
  sealed interface RecordInput {
    long offsetSectors();

    int rawBytes();

    /** Data to be compressed. Zero extents have no data. */
    record Raw(long offsetSectors, int sectors, Kind kind, ByteBuffer data) implements RecordInput {
      @Override
      public int rawBytes() {
        return kind == Kind.NORMAL ? sectors * LogLayout.SECTOR_BYTES : 0;
      }
    }

    /** A record whose stored payload is copied from another wdiff. */
    record AlreadyEncoded(DiffRecord record, ByteBuffer payload) implements RecordInput {
      @Override
      public long offsetSectors() {
        return record.offsetSectors();
      }

      @Override
      public int rawBytes() {
        return record.uncompressedBytes();
      }
    }
  }

  /** Allocates its own buffer, which grows as needed. */
  DiffPackBuilder(Compression compression) {
    this(compression, allocate(FIRST_BUFFER_BYTES));
  }

  DiffPackBuilder(Compression compression, ByteBuffer memory) {
    this.compression = compression;
    this.pack = memory.clear().position(DiffPack.HEADER_BYTES);
  }

  boolean isEmpty() {
    return records.isEmpty() && parts.isEmpty();
  }

  /** Whether the pack is too full to take this many more bytes. */
  boolean wouldOverflow(int moreRawBytes) {
    return !isEmpty() && moreRawBytes > DiffPack.BODY_BYTES_MAX - rawBytes;
  }

  boolean isFull() {
    return records.size() + parts.size() == DiffPack.RECORDS_MAX || rawBytes >= RAW_BYTES;
  }

  long firstSector() {
    return firstSector;
  }

  /** Adds the next part to the pack immediately. */
  void put(RecordInput recordInput) {
    count(recordInput);
    encode(recordInput);
  }

  /** Adds the next part with a copy of its data, which is compressed in {@link #encode()}. */
  void putCopy(RecordInput recordInput) {
    count(recordInput);
    parts.add(
        switch (recordInput) {
          case RecordInput.Raw raw ->
              new RecordInput.Raw(raw.offsetSectors, raw.sectors, raw.kind, copied(raw.data));
          case RecordInput.AlreadyEncoded alreadyEncoded ->
              new RecordInput.AlreadyEncoded(alreadyEncoded.record, copied(alreadyEncoded.payload));
        });
  }

  /** Adds the next part without a copy. Its data must not change before {@link #encode()}. */
  void putNoCopy(RecordInput recordInput) {
    count(recordInput);
    parts.add(recordInput);
  }

  private void count(RecordInput recordInput) {
    if (isEmpty()) firstSector = recordInput.offsetSectors();
    rawBytes += recordInput.rawBytes();
  }

  /** Compresses all pending parts and builds the header, so that the pack can be written. */
  void encode() {
    for (RecordInput recordInput : parts) encode(recordInput);
    parts.clear();
    new DiffPack(records, bodyBytes()).writeHeader(pack.duplicate().position(0));
    records.clear();
    pack.flip();
  }

  ByteBuffer encoded() {
    return pack.duplicate();
  }

  /** Starts the next pack. */
  void clear() {
    pack.clear().position(DiffPack.HEADER_BYTES);
    copies.clear();
    rawBytes = 0;
  }

  private void encode(RecordInput recordInput) {
    switch (recordInput) {
      case RecordInput.Raw raw when raw.kind == Kind.NORMAL -> compress(raw);
      case RecordInput.Raw zeroes ->
          records.add(
              DiffRecord.createWithoutPayload(
                  zeroes.offsetSectors, zeroes.sectors, zeroes.kind, bodyBytes()));
      case RecordInput.AlreadyEncoded alreadyEncoded -> {
        ensureCapacity(alreadyEncoded.record.dataBytes());
        records.add(alreadyEncoded.record.withDataOffset(bodyBytes()));
        pack.put(alreadyEncoded.payload.duplicate());
      }
    }
  }

  private void compress(RecordInput.Raw raw) {
    ensureCapacity(CodecSet.maxCompressedBytes(raw.data.remaining()));
    int at = pack.position();
    Compression.Type type = codecs.compress(compression, CodecSet.toDirect(raw.data), pack);
    int bytes = pack.position() - at;
    records.add(
        new DiffRecord(
            raw.offsetSectors,
            raw.sectors,
            Kind.NORMAL,
            type,
            at - DiffPack.HEADER_BYTES,
            bytes,
            WalbChecksum.of(pack, at, bytes, 0)));
  }

  private int bodyBytes() {
    return pack.position() - DiffPack.HEADER_BYTES;
  }

  private ByteBuffer copied(ByteBuffer bytes) {
    int at = copies.position();
    if (copies.remaining() < bytes.remaining()) {
      // Data copied earlier stays valid, because its slices still refer to the old buffer.
      copies = ByteBuffer.allocateDirect(Math.max(RAW_BYTES, bytes.remaining()));
      at = 0;
    }
    copies.put(bytes.duplicate());
    return copies.slice(at, bytes.remaining());
  }

  private void ensureCapacity(int bytes) {
    if (pack.remaining() >= bytes) return;
    int needed = pack.position() + bytes;
    ByteBuffer larger =
        allocate(Math.max(needed, Math.min(2 * pack.capacity(), needed + RAW_BYTES)));
    pack = larger.put(pack.slice(DiffPack.HEADER_BYTES, bodyBytes()));
  }

  /**
   * Aligned buffers are written directly, and others are first copied in parts. Without alignment,
   * the size of writes would depend on the buffer's address, and simulations would not repeat
   * exactly.
   */
  private static ByteBuffer allocate(int bytes) {
    return BufferPool.allocateAligned(bytes).position(DiffPack.HEADER_BYTES);
  }

  @Override
  public void close() {
    codecs.close();
  }
}
