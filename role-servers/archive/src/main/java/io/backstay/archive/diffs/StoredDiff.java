package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.PlainVolumeCutFactory;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.zip.CRC32C;

/**
 * A diff that an archive stores, with frequently used values from its sidecar.
 *
 * @param diff gids and flags from its file name
 * @param cuts number of cuts after {@code begin}; more than one for merged diffs
 * @param packs number of packs in the wdiff
 * @param quietUntil the steady-clock time ({@link Cut#removeClockCorrections}) up to which nothing
 *     was written after {@code begin}; empty if unknown
 * @param sharesTime whether {@code begin} and the next cut have the same time despite writes
 *     between them. After a crash, several cuts get the restart time, but that time is correct only
 *     for the newest cut
 * @param volumeBytes size of the volume at the end of the diff
 * @param checksum CRC32C of the checksums in its sidecar, which identifies its content
 * @param proof the proof for the state at the end of the diff
 */
public record StoredDiff(
    Diff diff,
    LogSession session,
    Cut begin,
    Cut end,
    int cuts,
    int packs,
    Optional<Instant> quietUntil,
    boolean sharesTime,
    long volumeBytes,
    long fileBytes,
    int checksum,
    Point.ConsistencyProof proof) {
  /** Compression ratio, in percent, above which data counts as incompressible. */
  public static final int INCOMPRESSIBLE_PERCENT = 85;

  public static StoredDiff of(DiffSidecar sidecar, Diff diff) {
    // The file name stores only whole seconds.
    Instant time = diff.time().truncatedTo(ChronoUnit.SECONDS);
    return new StoredDiff(
        new Diff(diff.from(), diff.to(), diff.mergeable(), diff.compared(), time),
        sidecar.session(),
        sidecar.begin(),
        sidecar.endCut(),
        sidecar.cuts().size(),
        sidecar.packCount(),
        quietUntil(sidecar),
        sharesTime(sidecar.begin(), sidecar.cuts().getFirst()),
        sidecar.volumeBytes(),
        sidecar.fileBytes(),
        checksum(sidecar),
        sidecar.proof());
  }

  private static int checksum(DiffSidecar sidecar) {
    CRC32C crc = new CRC32C();
    crc.update(sidecar.checksums().view());
    return (int) crc.getValue();
  }

  private static Optional<Instant> quietUntil(DiffSidecar sidecar) {
    Optional<Instant> until = Optional.empty();
    for (Cut cut : sidecar.cuts()) {
      if (cut.lsid() != sidecar.begin().lsid())
        return cut.firstWrite().isPresent()
            ? cut.firstWrite().map(cut::removeClockCorrections)
            : until;
      until = Optional.of(cut.removeClockCorrections());
    }
    return until;
  }

  private static boolean sharesTime(Cut cut, Cut next) {
    return next.lsid() != cut.lsid() && next.time().equals(cut.time());
  }

  /** Whether nothing was written between the diff's start and end. */
  public boolean hasNoWrites() {
    return begin.lsid() == end.lsid();
  }

  /** Whether the diff leads to a continuous point of a VM. */
  public boolean isCaptured() {
    return proof == Point.ConsistencyProof.CONTINUOUS;
  }

  /**
   * Whether the diff was made by comparing the source with a point. A captured diff is also marked
   * as compared, because it applies to only one point, but it repairs no damage in that point.
   */
  public boolean isHashBackup() {
    return diff.compared() && !isCaptured();
  }

  /** The gid that this diff applies to. */
  public long fromGid() {
    return diff.from().begin();
  }

  /** The gid that this diff leads to. A dirty diff has two end gids; this is the earlier one. */
  public long toGid() {
    return diff.to().begin();
  }

  /** Whether the diff's data is incompressible, like encrypted data. */
  public boolean isIncompressible() {
    if (!diff.compared() && begin.session() != end.session()) return false;
    // A log records the total size of its writes. For a hash backup, estimate the size from the
    // number of packs; all but the last are full.
    OptionalLong blocks = OptionalLong.empty();
    if (isCaptured()) blocks = PlainVolumeCutFactory.blocksBetween(begin, end);
    else if (!diff.compared()) blocks = OptionalLong.of(end.lsid() - begin.lsid());
    long rawBytes =
        blocks.isPresent()
            ? blocks.getAsLong() * LogLayout.LARGE_BLOCK_BYTES
            : (long) packs * SortedDiffWriter.PACK_BYTES;
    return rawBytes > 0 && fileBytes * 100 >= rawBytes * INCOMPRESSIBLE_PERCENT;
  }

  long incompressibleBytes() {
    return isIncompressible() ? fileBytes : 0;
  }

  /** Whether both diffs have the same files, even if one has since been marked as kept. */
  boolean hasSameFiles(StoredDiff other) {
    return session.number() == other.session.number()
        && diff.from().equals(other.diff.from())
        && diff.to().equals(other.diff.to());
  }

  /** A hash of the diff's gids, cuts and content. */
  long fingerprint() {
    long hash = 0;
    for (long part :
        new long[] {
          fromGid(), toGid(), begin.fingerprint(), end.fingerprint(), fileBytes, checksum
        }) hash = DiffFileNameScanner.mix(hash + part);
    return hash;
  }

  public String sidecarName() {
    return DiffSidecar.fileNameOf(session.number(), diff);
  }

  /** The diff's file names, in both their kept and mergeable forms. */
  List<String> fileNames() {
    return List.of(
        diff.withMergeable(true).fileName(), diff.withMergeable(false).fileName(), sidecarName());
  }

  /**
   * @throws DamagedDiffException if the sidecar is missing, damaged or inconsistent with this
   *     record
   */
  DiffSidecar readSidecar(DiffFiles files) throws IOException {
    byte[] bytes;
    try {
      bytes = files.readSidecar(sidecarName());
    } catch (NoSuchFileException e) {
      throw new DamagedDiffException(this, e);
    }
    try {
      DiffSidecar sidecar = DiffSidecar.decodeFile(sidecarName(), bytes);
      if (!of(sidecar, diff).equals(this)) throw new IOException("its sidecar was replaced");
      return sidecar;
    } catch (IOException e) {
      throw new DamagedDiffException(this, e);
    }
  }

  StoredDiff with(boolean mergeable) {
    return new StoredDiff(
        diff.withMergeable(mergeable),
        session,
        begin,
        end,
        cuts,
        packs,
        quietUntil,
        sharesTime,
        volumeBytes,
        fileBytes,
        checksum,
        proof);
  }

  @Override
  public String toString() {
    return "%s of session %d".formatted(diff, session.number());
  }
}
