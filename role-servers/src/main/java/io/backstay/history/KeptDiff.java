package io.backstay.history;

import io.backstay.chain.Diff;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.model.Session;
import io.backstay.seam.Directory;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * A diff that an archive stores, with the often needed values of its sidecar.
 *
 * @param diff gids and flags from its file name
 * @param cuts number of cuts after {@code begin}; more than one for merged diffs
 * @param packs number of packs in the wdiff
 * @param quietUntil nothing was written between {@code begin} and this time (rule M4), by the
 *     steady clock ({@link Cut#steady}); empty if this is not known
 * @param sharesTime whether the next cut has the same time as {@code begin} although data were
 *     written between them. After a crash, several cuts get the time of the restart, which is right
 *     only for the newest one
 * @param volumeBytes size of the volume at its end (rule L9)
 * @param checksum CRC32C of the checksums in its sidecar, which identifies its content
 * @param proof of the state at its end (rule L10)
 */
public record KeptDiff(
    Diff diff,
    Session session,
    Cut begin,
    Cut end,
    int cuts,
    int packs,
    Optional<Instant> quietUntil,
    boolean sharesTime,
    long volumeBytes,
    long fileBytes,
    int checksum,
    Point.Proof proof) {
  /** Compression ratio, in percent, above which data counts as incompressible. */
  public static final int INCOMPRESSIBLE_PERCENT = 85;

  public static KeptDiff of(DiffSidecar sidecar, Diff diff) {
    // Only whole seconds are in the name of the file.
    Instant time = diff.time().truncatedTo(ChronoUnit.SECONDS);
    return new KeptDiff(
        new Diff(diff.from(), diff.to(), diff.mergeable(), diff.compared(), time),
        sidecar.session(),
        sidecar.begin(),
        sidecar.end(),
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
      if (cut.lsid() > sidecar.begin().lsid())
        return cut.firstWrite().isPresent() ? cut.firstWrite().map(cut::steady) : until;
      until = Optional.of(cut.steady());
    }
    return until;
  }

  private static boolean sharesTime(Cut cut, Cut next) {
    return next.lsid() > cut.lsid() && next.time().equals(cut.time());
  }

  /** Whether nothing was written between its two ends. */
  public boolean isQuiet() {
    return begin.lsid() == end.lsid();
  }

  /** The gid to which it is applied. */
  public long fromGid() {
    return diff.from().begin();
  }

  /** The gid to which it leads; for a dirty diff, the earlier one. */
  public long toGid() {
    return diff.to().begin();
  }

  /** Whether its data did not compress, as encrypted data does not (rule U14). */
  public boolean isIncompressible() {
    if (!diff.compared() && begin.session() != end.session()) return false;
    // A log has the size of all writes. A comparison has only packs, all full but the last one.
    long rawBytes =
        diff.compared()
            ? (long) packs * SortedDiffWriter.PACK_BYTES
            : (end.lsid() - begin.lsid()) * LogLayout.LARGE_BLOCK_BYTES;
    return rawBytes > 0 && fileBytes * 100 >= rawBytes * INCOMPRESSIBLE_PERCENT;
  }

  long incompressibleBytes() {
    return isIncompressible() ? fileBytes : 0;
  }

  /** Whether both have the same files. One of them may have been marked as kept since. */
  boolean isSame(KeptDiff other) {
    return session.number() == other.session.number()
        && diff.from().equals(other.diff.from())
        && diff.to().equals(other.diff.to());
  }

  /** A hash of its gids, its cuts and its content. */
  long identity() {
    long hash = 0;
    for (long part : new long[] {fromGid(), toGid(), begin.mark(), end.mark(), fileBytes, checksum})
      hash = DiffNames.mix(hash + part);
    return hash;
  }

  public String sidecarName() {
    return DiffSidecar.name(session.number(), diff);
  }

  /** The names that its files have, or had before it was marked as kept or as mergeable. */
  List<String> fileNames() {
    return List.of(diff.with(true).fileName(), diff.with(false).fileName(), sidecarName());
  }

  /**
   * @throws DamagedDiffException if it is missing or damaged, or says something else than this
   */
  DiffSidecar sidecar(Directory directory) throws IOException {
    byte[] bytes;
    try {
      bytes = directory.read(sidecarName());
    } catch (NoSuchFileException e) {
      throw new DamagedDiffException(this, e);
    }
    try {
      DiffSidecar sidecar = DiffSidecar.decodeTwice(sidecarName(), bytes);
      if (!of(sidecar, diff).equals(this)) throw new IOException("its sidecar was replaced");
      return sidecar;
    } catch (IOException e) {
      throw new DamagedDiffException(this, e);
    }
  }

  /** The same diff with another value of {@code mergeable}. */
  KeptDiff with(boolean mergeable) {
    return new KeptDiff(
        diff.with(mergeable),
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
