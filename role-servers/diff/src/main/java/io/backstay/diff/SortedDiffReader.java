package io.backstay.diff;

import static io.backstay.wire.Payload.CHECKSUM_BLOCK;

import io.backstay.model.Compression;
import io.backstay.wdiff.DiffHeader;
import io.backstay.wdiff.DiffPack;
import io.backstay.wdiff.DiffPack.ReadResult;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.MalformedDiffException;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.WalbChecksum;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;

/**
 * Reads a sorted wdiff sequentially. It verifies everything: the header, each pack, the order of
 * all records, and each payload that is read. The wdiff ends at an end pack or at the end of the
 * input. No data may follow an end pack.
 *
 * <p>Memory holds one pack header and at most one payload, in both compressed and decompressed
 * form.
 */
public final class SortedDiffReader implements DiffExtentReader {
  private final BufferedDiffInput in;
  private final DiffHeader header;
  private final LastPayloadCache unpacked = new LastPayloadCache();
  private Iterator<DiffRecord> records = List.<DiffRecord>of().iterator();
  private DiffRecord record;
  private PayloadState payload = PayloadState.PASSED;
  private ByteBuffer storedPayload;
  private long endSectors;
  private boolean atEnd;
  private int packsReadCount;

  /** The position of the input relative to the last record's payload. */
  private enum PayloadState {
    AHEAD,
    TAKEN,
    PASSED
  }

  /**
   * Reads the header.
   *
   * @param in closed when this object is closed, or if this call fails
   */
  public SortedDiffReader(BufferedDiffInput in) throws IOException {
    this.in = in;
    try {
      header = DiffHeader.read(in.read(DiffHeader.SIZE_BYTES));
      if (header.format() != DiffHeader.Format.SORTED)
        throw new MalformedDiffException("expected a sorted wdiff, but found an indexed one");
    } catch (MalformedDiffException e) {
      in.close();
      throw new MalformedDiffException("%s: %s".formatted(in.name(), e.getMessage()));
    } catch (IOException e) {
      in.close();
      throw e;
    }
  }

  @Override
  public String name() {
    return in.name();
  }

  @Override
  public SessionUuid sessionUuid() {
    return header.uuid();
  }

  /** Number of packs read so far, not counting the end pack. */
  public int packsReadCount() {
    return packsReadCount;
  }

  @Override
  public Optional<DiffExtent> next() throws IOException {
    if (payload == PayloadState.AHEAD && !in.skip(record.dataBytes())) throw truncatedError();
    payload = PayloadState.PASSED;
    while (!records.hasNext()) {
      if (atEnd) return Optional.empty();
      readPack();
    }
    record = records.next();
    if (record.offsetSectors() < endSectors)
      throw malformed(
          "a record starts at sector %d, but the previous record extends to sector %d"
              .formatted(record.offsetSectors(), endSectors));
    endSectors = record.endSectors();
    unpacked.clear();
    if (record.dataBytes() > 0) payload = PayloadState.AHEAD;
    return Optional.of(DiffExtent.of(record));
  }

  private void readPack() throws IOException {
    ByteBuffer head = in.read(DiffPack.HEADER_BYTES);
    if (!head.hasRemaining()) throw malformed("it ends without an end pack");
    if (head.remaining() < DiffPack.HEADER_BYTES) throw truncatedError();
    switch (DiffPack.read(head)) {
      case ReadResult.Pack(DiffPack pack) -> {
        packsReadCount++;
        records = pack.records().iterator();
      }
      case ReadResult.End() -> {
        atEnd = true;
        skipTable();
      }
      case ReadResult.Invalid(String found) -> throw malformed(found);
    }
  }

  /**
   * Nothing may follow the end pack, except a {@link io.backstay.wdiff.DiffSidecar.ChecksumTable}.
   */
  private void skipTable() throws IOException {
    long blocks = Math.ceilDiv(in.position(), CHECKSUM_BLOCK);
    long end = blocks * (CHECKSUM_BLOCK + Integer.BYTES);
    if (!in.read(1).hasRemaining()) return;
    if (!in.skip(end - in.position()) || in.read(1).hasRemaining())
      throw malformed("there are bytes after the end pack");
  }

  @Override
  public long position() {
    return in.position();
  }

  @Override
  public ByteBuffer storedPayload() throws IOException {
    if (payload == PayloadState.AHEAD) {
      storedPayload = in.read(record.dataBytes());
      payload = PayloadState.PASSED;
      if (storedPayload.remaining() < record.dataBytes()) throw truncatedError();
      if (!record.matchesPayload(storedPayload))
        throw malformed(
            "the payload for sector %d has checksum %08x, but its record says %08x"
                .formatted(
                    record.offsetSectors(), WalbChecksum.of(storedPayload, 0), record.checksum()));
      payload = PayloadState.TAKEN;
    }
    if (payload == PayloadState.PASSED)
      throw new IllegalStateException("no payload is available for " + record);
    return storedPayload.duplicate();
  }

  @Override
  public ByteBuffer decompressedData(CodecSet codecs) throws IOException {
    ByteBuffer bytes = storedPayload();
    if (record.compression() == Compression.Type.NONE) return bytes;
    return unpacked.decompress(name(), codecs, record, bytes);
  }

  private MalformedDiffException truncatedError() {
    return malformed("it ends in the middle of a pack");
  }

  private MalformedDiffException malformed(String found) {
    return new MalformedDiffException(
        "%s, before byte %d: %s".formatted(in.name(), position(), found));
  }

  @Override
  public void close() throws IOException {
    in.close();
  }
}
