package io.backstay.wlog;

import io.backstay.wlog.PackHeaderReader.EmptyPaddingPolicy;
import io.backstay.wlog.WlogItem.EndReason;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;

/**
 * Reads and verifies a stream of one or more wlogs: headers, lsids, and the checksum of each
 * write's data. It buffers one record at a time; the buffer grows as needed from 64 KiB to 64 MiB.
 * Not thread-safe.
 *
 * <p>A wlog ends with its end block, with the end of the stream after a complete pack, or with the
 * header of the next wlog. If the header specifies an end lsid, the wlog must end exactly there.
 * The next wlog must have the same session and block size, and begin where this one ended.
 *
 * <p>The channel must be in blocking mode.
 */
public final class WlogReader {
  /** Enough for most records. The longest possible record needs 32 MiB. */
  private static final int FIRST_BUFFER_BYTES = 64 * 1024;

  private final ReadableByteChannel in;
  private final EmptyPaddingPolicy paddingPolicy;
  private final WlogFault.Sink faults;
  private final ByteBuffer first = ByteBuffer.allocate(WlogHeader.SIZE_BYTES);
  private ByteBuffer data = ByteBuffer.allocateDirect(FIRST_BUFFER_BYTES);
  private long offset;
  private long lsid;
  private WlogHeader header;
  private PackHeaderReader packs;
  private PackHeader pack;
  private Iterator<LogRecord> records = List.<LogRecord>of().iterator();
  private State state = State.FIRST;

  private enum State {
    FIRST,
    PACK,
    /** A new header ended the current wlog; {@link #first} holds the start of that header. */
    NEXT,
    AFTER_END_BLOCK,
    FINISHED
  }

  /** Stops at the first error, and rejects zero-length paddings. */
  public WlogReader(ReadableByteChannel in) {
    this(in, EmptyPaddingPolicy.FILLED, WlogFault.Sink.failFast());
  }

  /**
   * @param faults receives each error; if it does not throw, reading continues where possible
   */
  public WlogReader(
      ReadableByteChannel in, EmptyPaddingPolicy paddingPolicy, WlogFault.Sink faults) {
    this.in = in;
    this.paddingPolicy = paddingPolicy;
    this.faults = faults;
  }

  /**
   * Returns the next item; empty at the end of the stream.
   *
   * @throws MalformedLogException if the stream does not begin with a wlog's header, even if {@code
   *     faults} would accept the error
   */
  public Optional<WlogItem> next() throws IOException {
    if (records.hasNext()) return readRecord(records.next());
    return switch (state) {
      case FIRST -> {
        fill(first.clear());
        yield Optional.of(begin(0, WlogHeader.read(first.flip())));
      }
      case PACK -> pack();
      case NEXT -> readNextHeader();
      case AFTER_END_BLOCK -> fill(first.clear()) == 0 ? finish() : readNextHeader();
      case FINISHED -> Optional.empty();
    };
  }

  private WlogItem begin(long at, WlogHeader found) {
    header = found;
    packs = new PackHeaderReader(found.blockBytes(), found.salt(), paddingPolicy);
    lsid = found.beginLsid();
    state = State.PACK;
    return new WlogItem.Begin(at, found);
  }

  /** Reads the rest of a header, which must belong to the next wlog of this log. */
  private Optional<WlogItem> readNextHeader() throws IOException {
    long at = offset - first.position();
    fill(first);
    WlogHeader found;
    try {
      found = WlogHeader.read(first.flip());
    } catch (MalformedLogException e) {
      return reportFault(at, "after the end of a wlog: " + e.getMessage());
    }
    boolean follows =
        found.uuid().equals(header.uuid())
            && found.beginLsid() == lsid
            && found.blockBytes() == header.blockBytes();
    if (!follows) {
      return reportFault(
          at,
          "the next wlog has session %s, blocks of %d bytes, from lsid %d; expected %s, %d, %d"
              .formatted(
                  found.uuid(),
                  found.blockBytes(),
                  found.beginLsid(),
                  header.uuid(),
                  header.blockBytes(),
                  lsid));
    }
    return Optional.of(begin(at, found));
  }

  private Optional<WlogItem> pack() throws IOException {
    long at = offset;
    ByteBuffer block = first.clear().limit(header.blockBytes());
    int got = fill(block);
    if (got == 0) {
      state = State.FINISHED;
      return end(at, EndReason.END_OF_STREAM);
    }
    if (got < header.blockBytes()) {
      return reportFault(
          at, "the stream ends %d bytes into a %d-byte pack header".formatted(got, block.limit()));
    }
    if (WlogHeader.isHeaderStart(block)) {
      first.limit(WlogHeader.SIZE_BYTES);
      state = State.NEXT;
      return end(at, EndReason.NEXT_WLOG);
    }
    return switch (packs.read(block.flip(), lsid)) {
      case PackReadResult.Invalid(String found) -> reportFault(at, found);
      case PackReadResult.End() -> {
        state = State.AFTER_END_BLOCK;
        yield end(at, EndReason.END_BLOCK);
      }
      case PackReadResult.Pack(PackHeader found) -> {
        if (found.nextPackLsid() > header.endLsid().orElse(Long.MAX_VALUE)) {
          yield reportFault(
              at,
              "a pack that extends to lsid %d, but the wlog's header says it ends at %d"
                  .formatted(found.nextPackLsid(), header.endLsid().getAsLong()));
        }
        pack = found;
        records = found.records().iterator();
        yield Optional.of(new WlogItem.Pack(at, found));
      }
    };
  }

  private Optional<WlogItem> end(long at, EndReason reason) throws IOException {
    long reached = lsid;
    if (header.endLsid().isPresent() && header.endLsid().getAsLong() != reached) {
      return reportFault(
          at,
          "the wlog ends here, but its header says it extends to lsid "
              + header.endLsid().getAsLong());
    }
    return Optional.of(new WlogItem.End(at, reached, reason));
  }

  private Optional<WlogItem> readRecord(LogRecord record) throws IOException {
    long at = offset;
    long recordLsid = pack.lsidOf(record);
    int bytes = record.dataBlockCount(header.blockBytes()) * header.blockBytes();
    if (bytes > data.capacity()) {
      data = ByteBuffer.allocateDirect(Math.max(bytes, 2 * data.capacity()));
    }
    int got = fill(data.clear().limit(bytes));
    if (got < bytes) {
      records = List.<LogRecord>of().iterator();
      lsid = recordLsid;
      return reportFault(
          at, "the stream ends %d bytes into %s of %d bytes".formatted(got, record, bytes));
    }
    ByteBuffer blocks = data.slice(0, bytes);
    if (!record.matchesChecksum(blocks.slice(0, record.dataBytes()), header.salt())) {
      faults.onFault(
          new WlogFault(
              at,
              recordLsid,
              "%d sectors at sector %d have checksum %08x, but their record says %08x"
                  .formatted(
                      record.sizeSectors(),
                      record.offsetSectors(),
                      WalbChecksum.of(blocks, 0, record.dataBytes(), header.salt()),
                      record.checksum())));
    }
    if (!records.hasNext()) lsid = pack.nextPackLsid();
    return Optional.of(new WlogItem.IoRecord(at, pack, record, blocks));
  }

  private Optional<WlogItem> reportFault(long at, String found) throws MalformedLogException {
    faults.onFault(new WlogFault(at, lsid, found));
    return finish();
  }

  private Optional<WlogItem> finish() {
    state = State.FINISHED;
    return Optional.empty();
  }

  private int fill(ByteBuffer into) throws IOException {
    int from = into.position();
    while (into.hasRemaining() && in.read(into) >= 0) {}
    offset += into.position() - from;
    return into.position() - from;
  }
}
