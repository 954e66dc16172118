package io.backstay.diff;

import static io.backstay.wire.Payload.CHECKSUM_BLOCK;

import io.backstay.model.Compression;
import io.backstay.wdiff.DiffHeader;
import io.backstay.wdiff.DiffPack;
import io.backstay.wdiff.DiffPack.Reading;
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
public final class SortedDiffReader implements DiffSource {
  private final DiffInput in;
  private final DiffHeader header;
  private final UnpackedCache unpacked = new UnpackedCache();
  private Iterator<DiffRecord> records = List.<DiffRecord>of().iterator();
  private DiffRecord record;
  private Payload payload = Payload.PASSED;
  private ByteBuffer stored;
  private long endSectors;
  private boolean over;
  private int packs;

  /** The position of the input relative to the last record's payload. */
  private enum Payload {
    AHEAD,
    TAKEN,
    PASSED
  }

  /**
   * Reads the header.
   *
   * @param in closed when this object is closed, or if this call fails
   */
  public SortedDiffReader(DiffInput in) throws IOException {
    this.in = in;
    try {
      header = DiffHeader.read(in.take(DiffHeader.SIZE_BYTES));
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
  public SessionUuid uuid() {
    return header.uuid();
  }

  /** Number of packs read so far, not counting the end pack. */
  public int packs() {
    return packs;
  }

  @Override
  public Optional<Stretch> next() throws IOException {
    if (payload == Payload.AHEAD && !in.skip(record.dataBytes())) throw cutOff();
    payload = Payload.PASSED;
    while (!records.hasNext()) {
      if (over) return Optional.empty();
      readPack();
    }
    record = records.next();
    if (record.offsetSectors() < endSectors)
      throw malformed(
          "a record starts at sector %d, but the previous record extends to sector %d"
              .formatted(record.offsetSectors(), endSectors));
    endSectors = record.endSectors();
    unpacked.forget();
    if (record.dataBytes() > 0) payload = Payload.AHEAD;
    return Optional.of(Stretch.of(record));
  }

  private void readPack() throws IOException {
    ByteBuffer head = in.take(DiffPack.HEADER_BYTES);
    if (!head.hasRemaining()) throw malformed("it ends without an end pack");
    if (head.remaining() < DiffPack.HEADER_BYTES) throw cutOff();
    switch (DiffPack.read(head)) {
      case Reading.Pack(DiffPack pack) -> {
        packs++;
        records = pack.records().iterator();
      }
      case Reading.End() -> {
        over = true;
        skipTable();
      }
      case Reading.Invalid(String found) -> throw malformed(found);
    }
  }

  /** Nothing may follow the end pack, except a {@link io.backstay.wdiff.DiffSidecar.Table}. */
  private void skipTable() throws IOException {
    long blocks = Math.ceilDiv(in.position(), CHECKSUM_BLOCK);
    long end = blocks * (CHECKSUM_BLOCK + Integer.BYTES);
    if (!in.take(1).hasRemaining()) return;
    if (!in.skip(end - in.position()) || in.take(1).hasRemaining())
      throw malformed("there are bytes after the end pack");
  }

  @Override
  public long position() {
    return in.position();
  }

  @Override
  public ByteBuffer stored() throws IOException {
    if (payload == Payload.AHEAD) {
      stored = in.take(record.dataBytes());
      payload = Payload.PASSED;
      if (stored.remaining() < record.dataBytes()) throw cutOff();
      if (!record.matches(stored))
        throw malformed(
            "the payload for sector %d has checksum %08x, but its record says %08x"
                .formatted(record.offsetSectors(), WalbChecksum.of(stored, 0), record.checksum()));
      payload = Payload.TAKEN;
    }
    if (payload == Payload.PASSED)
      throw new IllegalStateException("no payload is available for " + record);
    return stored.duplicate();
  }

  @Override
  public ByteBuffer raw(Codecs codecs) throws IOException {
    ByteBuffer bytes = stored();
    if (record.compression() == Compression.Type.NONE) return bytes;
    return unpacked.of(name(), codecs, record, bytes);
  }

  private MalformedDiffException cutOff() {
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
