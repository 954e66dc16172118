package io.backstay.wdiff;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.chain.Diff;
import io.backstay.chain.Snap;
import io.backstay.model.Bytes;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Payload;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * Metadata about a wdiff that walb's format cannot hold. It is stored in a file next to the wdiff:
 * {@code SESSION-GIDS.side}, such as {@code 3-10-11.side}. Integers are little-endian.
 *
 * <pre>
 *  off  size  field
 *    0     8  magic "BKSTSIDE"
 *    8     4  format version, 1
 *   12     4  body bytes n, 1 .. 16777216
 *   16     4  CRC32C of bytes 0 .. 15 and the body
 *   20     n  body: this record as CBOR
 * </pre>
 *
 * <p>The file contains two consecutive copies of this structure. The second copy is used if the
 * first one is damaged.
 *
 * <p>The sidecar is made durable before the wdiff gets its final name. Whether the diff may be
 * merged is recorded only in that name.
 *
 * @param session the log session that the diff came from
 * @param from state at which the diff begins; for a diff from a log, a clean state with the gid of
 *     {@code begin}
 * @param begin the cut at which the diff begins
 * @param cuts the cuts after {@code begin} up to the end of the diff, in order; a merged diff lists
 *     only some of them
 * @param volumeBytes size of the volume at the diff's end
 * @param recordVersion version of the protection record when the diff was received
 * @param archives the archives for which the diff was made, according to that record
 * @param fileBytes size of the wdiff
 * @param packs first address of each pack of the wdiff, in sectors: 8 bytes each; none if there is
 *     a table
 * @param checksums CRC32C of each 64 KiB of the wdiff, or of the table if there is one: 4 bytes
 *     each
 * @param operation the operation that made the diff, if it was made by comparison
 * @param proof evidence that nobody wrote to the source while it was read
 * @param table present for a wdiff with too many checksums to fit in a sidecar
 */
@RecordBuilder
public record DiffSidecar(
    String volume,
    LogSession session,
    Snap from,
    Snap to,
    Cut begin,
    List<Cut> cuts,
    boolean compared,
    long volumeBytes,
    long recordVersion,
    List<String> archives,
    long fileBytes,
    Bytes packs,
    Bytes checksums,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> operation,
    Point.ConsistencyProof proof,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ChecksumTable> table) {
  public static final String SUFFIX = ".side";
  private static final int HEADER_BYTES = 20;
  private static final int BODY_BYTES_MAX = 16 << 20;
  private static final long MAGIC = 0x45444953_54534b42L;
  private static final int VERSION = 1;
  private static final Pattern NAME = Pattern.compile("(\\d{1,9})-(\\d+(?:-\\d+){1,3})\\.side");

  /**
   * The CRC32C of each 64 KiB of a wdiff, 4 bytes each. The table is stored after the wdiff's end
   * pack and some zero padding, so walb-tools never reads it.
   *
   * @param at position of the table in the wdiff, a multiple of 64 KiB
   * @param packs number of packs in the wdiff
   */
  public record ChecksumTable(long at, int packs) {
    public ChecksumTable {
      if (at <= 0 || at % Payload.CHECKSUM_BLOCK != 0 || packs < 0)
        throw new IllegalArgumentException(
            "invalid table at byte %d for %d packs".formatted(at, packs));
    }
  }

  /** For a diff that was made from a log. */
  public DiffSidecar(
      String volume,
      LogSession session,
      Snap from,
      Snap to,
      Cut begin,
      List<Cut> cuts,
      boolean compared,
      long volumeBytes,
      long recordVersion,
      List<String> archives,
      long fileBytes,
      Bytes packs,
      Bytes checksums) {
    this(
        volume,
        session,
        from,
        to,
        begin,
        cuts,
        compared,
        volumeBytes,
        recordVersion,
        archives,
        fileBytes,
        packs,
        checksums,
        Optional.empty(),
        Point.ConsistencyProof.FROZEN,
        Optional.empty());
  }

  public DiffSidecar {
    proof = Objects.requireNonNullElse(proof, Point.ConsistencyProof.FROZEN);
    Names.requireValid("volume", volume);
    Objects.requireNonNull(session, "session");
    Objects.requireNonNull(packs, "packs");
    cuts = List.copyOf(cuts);
    archives = List.copyOf(archives);
    if (cuts.isEmpty())
      throw new IllegalArgumentException("a diff of %s has no end cut".formatted(volume));
    long tableOffset = table.map(ChecksumTable::at).orElse(0L);
    if (table.isPresent() && fileBytes != tableOffset + Integer.BYTES * blockCount(tableOffset))
      throw new IllegalArgumentException(
          "%s does not match a wdiff of %d bytes".formatted(table.get(), fileBytes));
    if (fileBytes < 0 || checksums.size() != Integer.BYTES * blockCount(fileBytes - tableOffset))
      throw new IllegalArgumentException(
          "%d bytes of checksums do not match a wdiff of %d bytes"
              .formatted(checksums.size(), fileBytes));
    requireOrder(begin, cuts, compared);
  }

  /** The cuts of a compared diff need not be positions in one log. */
  private static void requireOrder(Cut begin, List<Cut> cuts, boolean compared) {
    Cut last = begin;
    for (Cut cut : cuts) {
      boolean sameLog = !compared && cut.session() == last.session();
      if (cut.session() < last.session()
          || cut.gid() <= last.gid()
          || sameLog && cut.lsid() < last.lsid())
        throw new IllegalArgumentException("%s behind %s".formatted(cut, last));
      last = cut;
    }
  }

  private static long blockCount(long fileBytes) {
    return (fileBytes + Payload.CHECKSUM_BLOCK - 1) / Payload.CHECKSUM_BLOCK;
  }

  /**
   * Whether the diff begins at this cut, ends at it or passes through it.
   *
   * <p>A merged diff lists only some of its cuts. An unlisted cut counts as part of the diff if it
   * fits between the listed ones in both log position and time. After a rollback, a storage server
   * reissues the same gids at a later time, so its cuts do not fit.
   */
  public boolean containsCut(Cut cut) {
    Cut before = begin;
    for (Cut next : cuts) {
      if (before.gid() >= cut.gid()) break;
      if (next.gid() > cut.gid()) return !compared && precedes(before, cut) && precedes(cut, next);
      before = next;
    }
    return before.gid() == cut.gid() && cut.hasFingerprint(before.fingerprint());
  }

  private static boolean precedes(Cut earlier, Cut later) {
    return earlier.session() == later.session()
        && earlier.lsid() <= later.lsid()
        && !earlier.removeClockCorrections().isAfter(later.removeClockCorrections());
  }

  /** The part of this wdiff after {@code cut}, which may be any of its cuts except the last. */
  public DiffSidecar sliceAfterCut(Cut cut) {
    List<Cut> rest = cuts.stream().filter(later -> later.gid() > cut.gid()).toList();
    return DiffSidecarBuilder.builder(this)
        .from(Snap.clean(cut.gid()))
        .begin(cut)
        .cuts(rest)
        .build();
  }

  /** The cut at which the diff ends. */
  public Cut endCut() {
    return cuts.getLast();
  }

  /**
   * The diff that the wdiff's file name describes.
   *
   * @param mergeable whether a merge may remove the diff's starting point
   */
  public Diff toDiff(boolean mergeable) {
    return new Diff(from, to, mergeable, compared, endCut().time());
  }

  /** The sidecar's file name, unique within a volume. */
  public String fileName() {
    return fileNameOf(session.number(), toDiff(true));
  }

  /** The sidecar file name for a diff of the given session. */
  public static String fileNameOf(int session, Diff diff) {
    return session + "-" + diff.formatGids() + SUFFIX;
  }

  /**
   * The gids in a sidecar's name, formatted as in {@link Diff#formatGids}; empty for any other
   * name.
   */
  public static Optional<String> parseGidsFromFileName(String fileName) {
    Matcher name = NAME.matcher(fileName);
    return name.matches() ? Optional.of(name.group(2)) : Optional.empty();
  }

  /** CRC32C of block i of the wdiff, counted from {@link #checksummedStartOffset}. */
  public int blockChecksum(int block) {
    return checksums.view().order(ByteOrder.LITTLE_ENDIAN).getInt(Integer.BYTES * block);
  }

  /** The offset in the wdiff where the part covered by {@link #checksums} starts. */
  public long checksummedStartOffset() {
    return table.map(ChecksumTable::at).orElse(0L);
  }

  public int packCount() {
    return table.map(ChecksumTable::packs).orElse(packs.size() / Long.BYTES);
  }

  public byte[] encode() {
    byte[] body = Cbor.write(this);
    if (body.length > BODY_BYTES_MAX)
      throw new IllegalArgumentException(
          "the sidecar of %s would have %d bytes; the limit is %d"
              .formatted(toDiff(true), body.length, BODY_BYTES_MAX));
    ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES + body.length).order(ByteOrder.LITTLE_ENDIAN);
    out.putLong(MAGIC).putInt(VERSION).putInt(body.length);
    out.putInt(crc(out.slice(0, 16), ByteBuffer.wrap(body))).put(body);
    return out.array();
  }

  /** Encodes the file's content: two copies of this sidecar. */
  public byte[] encodeFile() {
    byte[] once = encode();
    return ByteBuffer.allocate(2 * once.length).put(once).put(once).array();
  }

  /**
   * Decodes the content of the file.
   *
   * @param name file name, for error messages
   * @throws IOException if both copies are damaged
   */
  public static DiffSidecar decodeFile(String name, byte[] bytes) throws IOException {
    int half = bytes.length / 2;
    try {
      return decode(name, Arrays.copyOf(bytes, half));
    } catch (IOException first) {
      try {
        return decode(name, Arrays.copyOfRange(bytes, half, bytes.length));
      } catch (IOException second) {
        return tryDecode(name, bytes).orElseThrow(() -> first);
      }
    }
  }

  /** Decodes a truncated file, in which only the first copy may be left. */
  private static Optional<DiffSidecar> tryDecode(String name, byte[] bytes) {
    try {
      return Optional.of(decode(name, bytes));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /**
   * @param name file name, for error messages
   * @throws IOException if the bytes are not a sidecar or are damaged
   */
  public static DiffSidecar decode(String name, byte[] bytes) throws IOException {
    ByteBuffer in = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    if (bytes.length < HEADER_BYTES || in.getLong(0) != MAGIC)
      throw damagedError(name, "it is not a wdiff sidecar");
    if (in.getInt(8) != VERSION)
      throw damagedError(
          name,
          "its format version is %d, but this release reads version %d"
              .formatted(in.getInt(8), VERSION));
    int length = in.getInt(12);
    if (length != bytes.length - HEADER_BYTES)
      throw damagedError(
          name,
          "its body has %d bytes, but its header says %d"
              .formatted(bytes.length - HEADER_BYTES, length));
    if (in.getInt(16) != crc(in.slice(0, 16), in.slice(HEADER_BYTES, length)))
      throw damagedError(name, "its checksum is wrong");
    byte[] body = new byte[length];
    in.get(HEADER_BYTES, body);
    try {
      return Cbor.read(body, DiffSidecar.class);
    } catch (MalformedFrameException e) {
      throw damagedError(name, "its checksum is valid, but " + e.getMessage());
    }
  }

  private static IOException damagedError(String name, String found) {
    return new IOException("%s: %s".formatted(name, found));
  }

  private static int crc(ByteBuffer head, ByteBuffer body) {
    CRC32C crc = new CRC32C();
    crc.update(head);
    crc.update(body);
    return (int) crc.getValue();
  }
}
