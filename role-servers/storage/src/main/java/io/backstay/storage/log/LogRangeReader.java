package io.backstay.storage.log;

import io.backstay.platform.BufferPool;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.LogRecord;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.PackHeader;
import io.backstay.wlog.PackHeaderReader;
import io.backstay.wlog.PackReadResult;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.SuperSector;
import io.backstay.wlog.WlogHeader;
import io.backstay.wlog.WlogWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Supplier;

/**
 * Reads the log between two cuts from the ring, while clients continue to write.
 *
 * <pre>
 *   read up to 4 MiB of complete packs
 *   compare all headers and data with their checksums
 *   check oldest again: the data may have been overwritten meanwhile
 *   give the packs to the caller, in log order
 * </pre>
 *
 * <p>{@code oldest} always advances before the log below it is overwritten. If {@code oldest} has
 * not passed the start of the read, the data is valid, and a wrong checksum means damage.
 *
 * <p>Not thread-safe: create one instance per concurrent read.
 */
public final class LogRangeReader {
  private static final int BUFFER_BLOCKS = LogRingAllocator.PACK_BLOCKS_MAX;

  private final LogDevice log;
  private final Supplier<LogWatermarks> position;
  private final SuperSector session;
  private final PackHeaderReader reader;

  /** Size of one read, large enough for the largest pack. */
  public static final int BATCH_BYTES = BUFFER_BLOCKS * LogLayout.LOG_BLOCK;

  /** Receives complete packs, after a check that they were not overwritten during the read. */
  @FunctionalInterface
  public interface PackSink {
    /**
     * @param data {@link PackHeader#dataBlockCount()} blocks, valid only during the call
     */
    void accept(PackHeader header, ByteBuffer data) throws IOException;
  }

  LogRangeReader(LogDevice log, Supplier<LogWatermarks> position) {
    this.log = log;
    this.position = position;
    this.session = log.superSector();
    this.reader =
        new PackHeaderReader(
            LogLayout.LOG_BLOCK, session.salt(), PackHeaderReader.EmptyPaddingPolicy.FILLED);
  }

  /** The log's session id. A change means that the log was discarded. */
  public SessionUuid sessionUuid() {
    return session.uuid();
  }

  /** The salt of the checksums in this session. */
  public int salt() {
    return session.salt();
  }

  /**
   * Reads the packs of a part of the log. Needs {@link #BATCH_BYTES} of memory.
   *
   * @param beginLsid start of a pack
   * @param endLsid start of a later pack, or the end of the log; the log must be durable up to
   *     there
   * @throws LogDiscardedException if the log is no longer kept, or was discarded during the read;
   *     the packs delivered so far are correct, but some are missing
   * @throws MalformedLogException if the log is damaged
   */
  public void forEachPack(long beginLsid, long endLsid, PackSink sink) throws IOException {
    requireRange(beginLsid, endLsid);
    ByteBuffer buffer = BufferPool.allocateAligned(BATCH_BYTES);
    for (long lsid = beginLsid; lsid < endLsid; ) {
      List<PackHeader> packs = read(lsid, endLsid, buffer);
      for (PackHeader pack : packs)
        sink.accept(pack, blocks(buffer, lsid, pack.lsid() + 1, pack.dataBlockCount()));
      lsid = packs.getLast().nextPackLsid();
    }
  }

  /**
   * Reads as many complete packs as fit, at least one. Otherwise behaves like {@link #forEachPack}.
   *
   * @param into must be aligned and hold at least {@link #BATCH_BYTES}; on return, contains the
   *     packs from 0 to its limit
   * @return the packs' headers; continue from the last header's {@link PackHeader#nextPackLsid()}
   */
  public List<PackHeader> read(long beginLsid, long endLsid, ByteBuffer into) throws IOException {
    requireRange(beginLsid, endLsid);
    int blocks = (int) Math.min(BUFFER_BLOCKS, endLsid - beginLsid);
    log.read(beginLsid, into.clear().limit(blocks * LogLayout.LOG_BLOCK));
    List<PackHeader> packs;
    try {
      packs = wholePacks(into, beginLsid, beginLsid + blocks, endLsid);
    } catch (MalformedLogException e) {
      requireRetained(beginLsid, position.get());
      throw e;
    }
    requireRetained(beginLsid, position.get());
    long read = packs.getLast().nextPackLsid() - beginLsid;
    into.position(0).limit((int) read * LogLayout.LOG_BLOCK);
    return packs;
  }

  /** Like {@link #forEachPack}, but writes the packs as one wlog of this session. */
  public void writeWlog(long beginLsid, long endLsid, WritableByteChannel out) throws IOException {
    WlogHeader header =
        new WlogHeader(
            LogLayout.LOG_BLOCK,
            session.salt(),
            session.uuid(),
            beginLsid,
            OptionalLong.of(endLsid));
    WlogWriter writer = WlogWriter.begin(out, header);
    forEachPack(
        beginLsid,
        endLsid,
        (pack, data) -> {
          writer.writePackHeader(pack);
          writer.writeData(data);
        });
    writer.finish();
  }

  private void requireRange(long beginLsid, long endLsid) throws LogDiscardedException {
    LogWatermarks now = position.get();
    if (beginLsid < 0 || beginLsid >= endLsid || endLsid > now.durable()) {
      throw new IllegalArgumentException(
          "%s: lsids %d to %d are outside the log, which is durable up to %d"
              .formatted(log, beginLsid, endLsid, now.durable()));
    }
    requireRetained(beginLsid, now);
  }

  /** The headers of all complete packs in the buffer, at least one. */
  private List<PackHeader> wholePacks(ByteBuffer buffer, long from, long read, long endLsid)
      throws MalformedLogException {
    List<PackHeader> packs = new ArrayList<>();
    for (long lsid = from; lsid < read; ) {
      PackHeader pack =
          switch (reader.read(blocks(buffer, from, lsid, 1), lsid)) {
            case PackReadResult.Pack(PackHeader header) -> header;
            case PackReadResult.End() -> throw damagedError(lsid, "a header without records");
            case PackReadResult.Invalid(String found) -> throw damagedError(lsid, found);
          };
      if (pack.nextPackLsid() > endLsid) {
        throw damagedError(
            lsid, "a pack that ends at %d, beyond lsid %d".formatted(pack.nextPackLsid(), endLsid));
      }
      if (pack.nextPackLsid() > read) break;
      verifyChecksums(buffer, from, pack);
      packs.add(pack);
      lsid = pack.nextPackLsid();
    }
    if (packs.isEmpty()) {
      throw damagedError(
          from,
          "a pack of more than %d blocks, which this release never writes"
              .formatted(BUFFER_BLOCKS));
    }
    return packs;
  }

  private void verifyChecksums(ByteBuffer buffer, long from, PackHeader pack)
      throws MalformedLogException {
    for (LogRecord record : pack.records()) {
      long lsid = pack.lsidOf(record);
      ByteBuffer data = blocks(buffer, from, lsid, record.dataBlockCount(LogLayout.LOG_BLOCK));
      if (!record.matchesChecksum(data.limit(record.dataBytes()), session.salt())) {
        throw damagedError(
            lsid,
            "the data of %s in the pack at lsid %d is damaged".formatted(record, pack.lsid()));
      }
    }
  }

  /** A slice of blocks from a buffer that starts at lsid {@code from}. */
  private static ByteBuffer blocks(ByteBuffer buffer, long from, long lsid, int count) {
    return buffer.slice((int) (lsid - from) * LogLayout.LOG_BLOCK, count * LogLayout.LOG_BLOCK);
  }

  /** Checks that the log was not overwritten during the read. */
  private void requireRetained(long lsid, LogWatermarks now) throws LogDiscardedException {
    boolean sameSession = log.superSector().uuid().equals(session.uuid());
    if (lsid < now.oldest() || !sameSession)
      throw new LogDiscardedException(log.toString(), lsid, now.oldest());
  }

  private MalformedLogException damagedError(long lsid, String found) {
    return new MalformedLogException(
        "%s, byte %d, lsid %d: %s"
            .formatted(log, log.layout().physicalOffsetBytes(lsid), lsid, found));
  }
}
