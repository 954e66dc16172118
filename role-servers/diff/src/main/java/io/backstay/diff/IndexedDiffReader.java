package io.backstay.diff;

import io.backstay.model.Compression;
import io.backstay.wdiff.DiffHeader;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wdiff.IndexFooter;
import io.backstay.wdiff.IndexRecord;
import io.backstay.wdiff.IndexRecord.PayloadSlice;
import io.backstay.wdiff.MalformedDiffException;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.WalbChecksum;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SeekableByteChannel;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Reads an indexed wdiff in the order of its index. It verifies everything: the header, the
 * position of the index, each record and their order, and each payload that is read.
 *
 * <p>The reader keeps part of the index and the most recently decompressed payloads in memory: at
 * most 32 MiB plus one payload. An index often refers to the same payload twice, because a later
 * write has overwritten the middle of that payload.
 */
public final class IndexedDiffReader implements DiffExtentReader {
  private static final int INDEX_WINDOW_RECORDS = 1024;
  private static final long CACHED_BYTES_MAX = 32 << 20;

  /**
   * No codec exceeds this compression ratio, even for constant data. Without the limit, a short
   * file whose index alternates between large payloads could take hours to decompress.
   */
  private static final long UNPACKED_PER_BYTE_MAX = 32 << 10;

  private final String name;
  private final SeekableByteChannel file;
  private final DiffHeader header;
  private final IndexFooter end;
  private final ByteBuffer window =
      ByteBuffer.allocateDirect(INDEX_WINDOW_RECORDS * IndexRecord.SIZE_BYTES).limit(0);
  private final Map<Payload, ByteBuffer> unpacked = new LinkedHashMap<>(16, 0.75f, true);
  private long unpackedBytes;
  private long totalUnpacked;
  private int taken;
  private long endSectors;
  private IndexRecord record;
  private ByteBuffer storedPayload = ByteBuffer.allocateDirect(0);

  private record Payload(long fileOffset, DiffRecord record) {
    static Payload of(PayloadSlice payloadSlice) {
      return new Payload(payloadSlice.fileOffset(), payloadSlice.toDiffRecord(0));
    }
  }

  /**
   * Reads the header and finds the index.
   *
   * @param name for messages
   * @param file closed when this object is closed, or if this call fails
   */
  public IndexedDiffReader(String name, SeekableByteChannel file) throws IOException {
    this.name = name;
    this.file = file;
    try {
      long fileBytes = file.size();
      ByteBuffer first = ByteBuffer.allocateDirect(DiffHeader.SIZE_BYTES);
      fill(0, first.limit((int) Math.min(fileBytes, first.capacity())));
      header = DiffHeader.read(first.flip());
      if (header.format() != DiffHeader.Format.INDEXED)
        throw new MalformedDiffException("expected an indexed wdiff, but found a sorted one");
      end = readSuper(fileBytes);
    } catch (MalformedDiffException e) {
      file.close();
      throw new MalformedDiffException("%s: %s".formatted(name, e.getMessage()));
    } catch (IOException e) {
      file.close();
      throw e;
    }
  }

  private IndexFooter readSuper(long fileBytes) throws IOException {
    int least = DiffHeader.SIZE_BYTES + IndexFooter.SIZE_BYTES;
    if (fileBytes < least)
      throw new MalformedDiffException(
          "it has %d bytes; expected at least %d".formatted(fileBytes, least));
    ByteBuffer last = ByteBuffer.allocateDirect(IndexFooter.SIZE_BYTES);
    fill(fileBytes - IndexFooter.SIZE_BYTES, last);
    return IndexFooter.read(last.flip(), fileBytes);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public SessionUuid sessionUuid() {
    return header.uuid();
  }

  /** Position and length of the index. */
  public IndexFooter indexFooter() {
    return end;
  }

  @Override
  public Optional<DiffExtent> next() throws IOException {
    if (taken == end.records()) return Optional.empty();
    long at = position();
    if (!window.hasRemaining()) {
      int records = Math.min(INDEX_WINDOW_RECORDS, end.records() - taken);
      fill(at, window.clear().limit(records * IndexRecord.SIZE_BYTES));
      window.flip();
    }
    try {
      record = IndexRecord.read(window);
    } catch (MalformedDiffException e) {
      throw malformed(at, e.getMessage());
    }
    window.position(window.position() + IndexRecord.SIZE_BYTES);
    taken++;
    if (record.offsetSectors() < endSectors)
      throw malformed(
          at,
          "a record starts at sector %d, but the previous record extends to sector %d"
              .formatted(record.offsetSectors(), endSectors));
    endSectors = record.endSectors();
    if (record.kind() != Kind.NORMAL)
      return Optional.of(
          DiffExtent.of(
              DiffRecord.createWithoutPayload(
                  record.offsetSectors(), record.sectors(), record.kind(), 0)));
    PayloadSlice payloadSlice = record.data();
    if (payloadSlice.fileOffset() > end.indexOffset() - payloadSlice.dataBytes())
      throw malformed(
          at,
          "a payload of %d bytes at byte %d extends into the index, which begins at %d"
              .formatted(payloadSlice.dataBytes(), payloadSlice.fileOffset(), end.indexOffset()));
    // The payload's address on the volume is known only if the record uses the whole payload.
    DiffRecord payload = payloadSlice.toDiffRecord(0);
    if (payload.sectors() == record.sectors())
      payload = payloadSlice.toDiffRecord(record.offsetSectors());
    return Optional.of(
        new DiffExtent(
            record.offsetSectors(), record.sectors(), payloadSlice.fromSector(), payload));
  }

  @Override
  public long position() {
    return end.indexOffset() + (long) taken * IndexRecord.SIZE_BYTES;
  }

  @Override
  public ByteBuffer storedPayload() throws IOException {
    if (record == null || record.kind() != Kind.NORMAL)
      throw new IllegalStateException("no payload is available for " + record);
    PayloadSlice payloadSlice = record.data();
    if (storedPayload.capacity() < payloadSlice.dataBytes())
      storedPayload = ByteBuffer.allocateDirect(payloadSlice.dataBytes());
    fill(payloadSlice.fileOffset(), storedPayload.clear().limit(payloadSlice.dataBytes()));
    ByteBuffer bytes = storedPayload.flip().slice();
    if (!payloadSlice.toDiffRecord(0).matchesPayload(bytes))
      throw malformed(
          payloadSlice.fileOffset(),
          "the payload for sector %d has checksum %08x, but its record says %08x"
              .formatted(
                  record.offsetSectors(), WalbChecksum.of(bytes, 0), payloadSlice.checksum()));
    return bytes;
  }

  @Override
  public ByteBuffer decompressedData(CodecSet codecs) throws IOException {
    PayloadSlice payloadSlice = record.data();
    return unpacked(codecs)
        .slice(
            payloadSlice.fromSector() * LogLayout.SECTOR_BYTES,
            record.sectors() * LogLayout.SECTOR_BYTES);
  }

  private ByteBuffer unpacked(CodecSet codecs) throws IOException {
    Payload payload = Payload.of(record.data());
    ByteBuffer known = unpacked.get(payload);
    if (known != null) return known;
    ByteBuffer bytes = storedPayload();
    if (payload.record().compression() == Compression.Type.NONE
        && payload.record().sectors() == record.sectors()) return bytes;
    totalUnpacked += payload.record().uncompressedBytes();
    if (totalUnpacked / UNPACKED_PER_BYTE_MAX > file.size())
      throw malformed(
          position(), "its index refers to the same payloads too many times; reading stopped");
    ByteBuffer buffer = ByteBuffer.allocateDirect(payload.record().uncompressedBytes());
    try {
      codecs.decompress(payload.record(), bytes, buffer);
    } catch (MalformedDiffException e) {
      throw malformed(payload.fileOffset(), e.getMessage());
    }
    unpacked.put(payload, buffer.flip());
    unpackedBytes += buffer.capacity();
    Iterator<ByteBuffer> eldest = unpacked.values().iterator();
    while (unpackedBytes > CACHED_BYTES_MAX && unpacked.size() > 1) {
      unpackedBytes -= eldest.next().capacity();
      eldest.remove();
    }
    return buffer;
  }

  private void fill(long offset, ByteBuffer into) throws IOException {
    file.position(offset);
    while (into.hasRemaining())
      if (file.read(into) < 0)
        throw new MalformedDiffException(
            "%s: the file was truncated while it was being read".formatted(name));
  }

  private MalformedDiffException malformed(long at, String found) {
    return new MalformedDiffException("%s, byte %d: %s".formatted(name, at, found));
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
