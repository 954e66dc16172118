package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.chain.Snap;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.wire.Cbor;
import io.backstay.wlog.SessionUuid;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.zip.CRC32C;

/**
 * The file format of a {@link DiffListSegment}. The file is derived from the sidecars and wdiff
 * names, so it can be deleted at any time. Integers are big-endian.
 *
 * <pre>
 *    off  size  field
 *      0     8  magic "BKSTLST1"
 *      8     4  bytes h of the summary
 *     12     4  CRC32C of the summary
 *     16     4  CRC32C of the summary and everything after it
 *     20     h  {@link DiffListSegment.Summary} as CBOR
 *   20+h    4n  position of each of the n entries, counted from the first one
 *      .     .  entries: the fields of a {@link StoredDiff}, beginning with the cut at its end
 * </pre>
 *
 * <p>An entry omits the fields that all diffs of a segment share. It also omits its first cut,
 * which is the last cut of the previous entry.
 */
final class DiffListSegmentFormat {
  /** The summary ends before this position. */
  static final int HEAD_BYTES_MAX = 16384;

  private static final long MAGIC = 0x424b5354_4c535431L;
  private static final int SUMMARY_OFFSET = 20;

  private DiffListSegmentFormat() {}

  static byte[] encode(DiffListSegment.Summary summary, List<StoredDiff> diffs) throws IOException {
    ByteArrayOutputStream entries = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(entries);
    byte[] head = Cbor.write(summary);
    ByteBuffer positions = ByteBuffer.allocate(Integer.BYTES * diffs.size());
    for (StoredDiff storedDiff : diffs) {
      positions.putInt(out.size());
      write(out, storedDiff);
    }
    ByteBuffer file =
        ByteBuffer.allocate(SUMMARY_OFFSET + head.length + positions.limit() + out.size());
    file.position(SUMMARY_OFFSET).put(head).put(positions.flip()).put(entries.toByteArray());
    file.putLong(0, MAGIC).putInt(8, head.length).putInt(12, checksum(file, head.length));
    file.putInt(16, checksum(file, file.limit() - SUMMARY_OFFSET));
    return file.array();
  }

  /**
   * @param head the file, or at least its first {@link #HEAD_BYTES_MAX} bytes
   * @throws IOException if the file is damaged
   */
  static DiffListSegment.Summary decodeSummary(byte[] head) throws IOException {
    ByteBuffer in = ByteBuffer.wrap(head);
    int bytes = head.length < SUMMARY_OFFSET || in.getLong(0) != MAGIC ? -1 : in.getInt(8);
    if (bytes < 0 || bytes > head.length - SUMMARY_OFFSET || in.getInt(12) != checksum(in, bytes))
      throw new IOException("its header is damaged");
    return Cbor.read(
        Arrays.copyOfRange(head, SUMMARY_OFFSET, SUMMARY_OFFSET + bytes),
        DiffListSegment.Summary.class);
  }

  /**
   * Decodes a file's diffs lazily.
   *
   * @throws IOException if the file is damaged, or belongs to another segment
   */
  static Entries decode(DiffListSegment.Summary expected, byte[] file) throws IOException {
    ByteBuffer in = ByteBuffer.wrap(file);
    if (!decodeSummary(file).equals(expected)) throw new IOException("it lists different diffs");
    if (in.getInt(16) != checksum(in, file.length - SUMMARY_OFFSET))
      throw new IOException("its checksum is wrong");
    return new Entries(expected, file, SUMMARY_OFFSET + in.getInt(8));
  }

  private static int checksum(ByteBuffer file, int bytes) {
    CRC32C crc = new CRC32C();
    crc.update(file.slice(SUMMARY_OFFSET, bytes));
    return (int) crc.getValue();
  }

  static final class Entries extends AbstractList<StoredDiff> {
    private final DiffListSegment.Summary summary;
    private final byte[] file;
    private final int positionsAt;

    private Entries(DiffListSegment.Summary summary, byte[] file, int positionsAt) {
      this.summary = summary;
      this.file = file;
      this.positionsAt = positionsAt;
    }

    int sizeBytes() {
      return file.length;
    }

    @Override
    public int size() {
      return summary.count();
    }

    @Override
    public StoredDiff get(int index) {
      StoredDiff first = summary.first();
      if (Objects.checkIndex(index, size()) == 0) return first;
      return read(entry(index), first, readCut(entry(index - 1), first.end()));
    }

    private ByteBuffer entry(int index) {
      ByteBuffer in = ByteBuffer.wrap(file);
      int position = in.getInt(positionsAt + Integer.BYTES * index);
      return in.position(positionsAt + Integer.BYTES * size() + position);
    }
  }

  // ---- entries; each reader mirrors the writer above it

  private static void write(DataOutputStream out, StoredDiff storedDiff) throws IOException {
    write(out, storedDiff.end());
    out.writeBoolean(storedDiff.diff().mergeable());
    write(out, storedDiff.diff().time());
    if (storedDiff.diff().compared()) write(out, storedDiff.session());
    out.writeInt(storedDiff.cuts());
    out.writeInt(storedDiff.packs());
    write(out, storedDiff.quietUntil(), time -> write(out, time));
    out.writeBoolean(storedDiff.sharesTime());
    out.writeLong(storedDiff.volumeBytes());
    out.writeLong(storedDiff.fileBytes());
    out.writeInt(storedDiff.checksum());
    out.writeByte(storedDiff.proof().ordinal());
  }

  private static StoredDiff read(ByteBuffer in, StoredDiff first, Cut begin) {
    Cut end = readCut(in, first.end());
    boolean compared = first.diff().compared();
    return new StoredDiff(
        new Diff(
            Snap.clean(begin.gid()), Snap.clean(end.gid()), in.get() != 0, compared, readTime(in)),
        compared ? readSession(in, first.session()) : first.session(),
        begin,
        end,
        in.getInt(),
        in.getInt(),
        read(in, DiffListSegmentFormat::readTime),
        in.get() != 0,
        in.getLong(),
        in.getLong(),
        in.getInt(),
        PROOFS.get(in.get()));
  }

  private static final List<Point.ConsistencyProof> PROOFS =
      List.of(Point.ConsistencyProof.values());

  private static void write(DataOutputStream out, Cut cut) throws IOException {
    out.writeInt(cut.session());
    out.writeLong(cut.lsid());
    out.writeLong(cut.gid());
    write(out, cut.time());
    write(out, cut.firstWrite(), time -> write(out, time));
    out.writeBoolean(cut.explicit());
    write(out, cut.label(), text -> write(out, text));
    write(out, cut.operation(), text -> write(out, text));
    write(out, cut.volumeBytes(), out::writeLong);
    write(out, cut.random(), out::writeInt);
  }

  private static Cut readCut(ByteBuffer in, Cut sameClock) {
    return new Cut(
        in.getInt(),
        in.getLong(),
        in.getLong(),
        readTime(in),
        read(in, DiffListSegmentFormat::readTime),
        in.get() != 0,
        read(in, DiffListSegmentFormat::readText),
        read(in, DiffListSegmentFormat::readText),
        read(in, ByteBuffer::getLong),
        sameClock.clockSet(),
        read(in, ByteBuffer::getInt));
  }

  private static void write(DataOutputStream out, LogSession session) throws IOException {
    out.writeLong(session.uuid().high());
    out.writeLong(session.uuid().low());
    write(out, session.firstGid(), out::writeLong);
    out.writeLong(session.firstLsid());
  }

  private static LogSession readSession(ByteBuffer in, LogSession sameNumber) {
    return new LogSession(
        sameNumber.number(),
        new SessionUuid(in.getLong(), in.getLong()),
        read(in, ByteBuffer::getLong),
        in.getLong());
  }

  private static void write(DataOutputStream out, Instant time) throws IOException {
    out.writeLong(time.getEpochSecond());
    out.writeInt(time.getNano());
  }

  private static Instant readTime(ByteBuffer in) {
    return Instant.ofEpochSecond(in.getLong(), in.getInt());
  }

  private static void write(DataOutputStream out, String text) throws IOException {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    out.writeInt(bytes.length);
    out.write(bytes);
  }

  private static String readText(ByteBuffer in) {
    byte[] bytes = new byte[in.getInt()];
    in.get(bytes);
    return new String(bytes, StandardCharsets.UTF_8);
  }

  private interface Writer<T> {
    void write(T value) throws IOException;
  }

  private static <T> void write(DataOutputStream out, Optional<T> value, Writer<T> writer)
      throws IOException {
    out.writeBoolean(value.isPresent());
    if (value.isPresent()) writer.write(value.get());
  }

  private static <T> Optional<T> read(ByteBuffer in, Function<ByteBuffer, T> reader) {
    return in.get() == 0 ? Optional.empty() : Optional.of(reader.apply(in));
  }
}
