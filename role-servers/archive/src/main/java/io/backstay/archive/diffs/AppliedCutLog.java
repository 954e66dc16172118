package io.backstay.archive.diffs;

import io.backstay.model.Cut;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.zip.CRC32C;

/**
 * Records the cuts of diffs that were deleted after being applied to an image. If a proxy offers
 * such a diff later, the archive can still tell whether the offer is a duplicate or a conflict. The
 * file is {@code applied-cuts}, next to the diffs; integers are little-endian.
 *
 * <pre>
 *   off  size  entry, 24 bytes, one after the other
 *     0     4  CRC32C of bytes 4 .. 23
 *     4     4  session
 *     8     8  gid
 *    16     8  {@link Cut#fingerprint}
 * </pre>
 *
 * <p>Invalid entries, caused by an interrupted write or by damage, are ignored. A missing entry is
 * harmless, because diffs that are older than the image are not needed. For the same reason, the
 * oldest entries may be removed when the file is too large.
 *
 * <p>Thread-safe.
 */
final class AppliedCutLog {
  static final String NAME = "applied-cuts";

  static final int ENTRY_BYTES = 24;

  /** Enough for more than two weeks with a cut every 5 s. */
  private static final int ENTRIES_MAX = 300_000;

  /** Number of cuts written per fsync. */
  private static final int CUTS_PER_BATCH = 20_000;

  /** The file is read in parts of this size, a multiple of both 4096 and the entry size. */
  private static final int PART_BYTES = 2048 * ENTRY_BYTES;

  private final DiffFiles diffFiles;
  private final Directory directory;
  private final ChainReadCache chainCache;
  private final CloseableLock lock = new CloseableLock();

  /** The gid range of each part of the file, computed on first use. */
  private Optional<List<LongSummaryStatistics>> parts = Optional.empty();

  AppliedCutLog(DiffFiles diffFiles, ChainReadCache chainCache) {
    this.diffFiles = diffFiles;
    this.directory = diffFiles.directory();
    this.chainCache = chainCache;
  }

  /** The mark of a cut. Empty if the cut is not known. */
  OptionalLong markOf(int session, long gid) throws IOException {
    try (var _ = lock.acquire()) {
      if (parts.isEmpty()) parts = Optional.of(partRanges());
      for (int number = parts.get().size() - 1; number >= 0; number--) {
        LongSummaryStatistics gids = parts.get().get(number);
        if (gid < gids.getMin() || gid > gids.getMax()) continue;
        ByteBuffer in = part(number);
        for (int at = in.limit() - ENTRY_BYTES; at >= 0; at -= ENTRY_BYTES) {
          boolean found = in.getLong(at + 8) == gid && in.getInt(at + 4) == session;
          if (found && in.getInt(at) == checksum(in, at))
            return OptionalLong.of(in.getLong(at + 16));
        }
      }
      return OptionalLong.empty();
    }
  }

  /** Compares an offered diff with the applied cuts. Empty if the diff is not known. */
  Optional<DiffOfferVerdict> compare(DiffSidecar offered) throws IOException {
    int session = offered.session().number();
    OptionalLong begin = markOf(session, offered.begin().gid());
    OptionalLong end = markOf(session, offered.endCut().gid());
    if (begin.isPresent() && !offered.begin().hasFingerprint(begin.getAsLong())
        || end.isPresent() && !offered.endCut().hasFingerprint(end.getAsLong()))
      return Optional.of(
          new DiffOfferVerdict.Conflict(
              "gids %d to %d were already applied, but with different cuts"
                  .formatted(offered.begin().gid(), offered.endCut().gid())));
    return begin.isPresent() && end.isPresent()
        ? Optional.of(new DiffOfferVerdict.AlreadyStored("it was applied"))
        : Optional.empty();
  }

  private List<LongSummaryStatistics> partRanges() throws IOException {
    List<LongSummaryStatistics> found = new ArrayList<>();
    long bytes = sizeBytes();
    for (int number = 0; (long) number * PART_BYTES < bytes; number++) {
      ByteBuffer in = part(number);
      LongSummaryStatistics gids = new LongSummaryStatistics();
      for (int at = 0; at < in.limit(); at += ENTRY_BYTES)
        if (in.getInt(at) == checksum(in, at)) gids.accept(in.getLong(at + 8));
      found.add(gids);
    }
    return found;
  }

  private long sizeBytes() throws IOException {
    return directory.exists(NAME) ? directory.sizeBytes(NAME) : 0;
  }

  private ByteBuffer part(int number) throws IOException {
    byte[] bytes =
        chainCache.applied.get(new ChainReadCache.OwnedKey<>(this, number), () -> read(number));
    return ByteBuffer.wrap(bytes)
        .order(ByteOrder.LITTLE_ENDIAN)
        .limit(bytes.length - bytes.length % ENTRY_BYTES);
  }

  private byte[] read(int number) throws IOException {
    try (BlockDevice file = directory.openDevice(NAME)) {
      long position = (long) number * PART_BYTES;
      int bytes = Math.clamp(file.sizeBytes() - position, 0, PART_BYTES);
      return bytes == 0 ? new byte[0] : chainCache.reads.read(file, position, bytes);
    }
  }

  /** Records the cuts of diffs that are about to be deleted. Durable when this returns. */
  void record(List<StoredDiff> diffs) throws IOException {
    List<Cut> cuts = new ArrayList<>();
    for (StoredDiff storedDiff : diffs) {
      if (cuts.isEmpty() || !cuts.getLast().equals(storedDiff.begin()))
        cuts.add(storedDiff.begin());
      cuts.addAll(cutsOf(storedDiff));
      if (cuts.size() < CUTS_PER_BATCH) continue;
      append(cuts);
      cuts.clear();
    }
    append(cuts);
  }

  private List<Cut> cutsOf(StoredDiff storedDiff) throws IOException {
    try {
      return storedDiff.cuts() == 1
          ? List.of(storedDiff.end())
          : storedDiff.readSidecar(diffFiles).cuts();
    } catch (DamagedDiffException e) {
      return List.of(storedDiff.end());
    }
  }

  private void append(List<Cut> all) throws IOException {
    if (all.isEmpty()) return;
    try (var _ = lock.acquire()) {
      appendAlone(all);
    }
  }

  private void appendAlone(List<Cut> all) throws IOException {
    List<Cut> cuts = all.subList(Math.max(0, all.size() - ENTRIES_MAX), all.size());
    parts = Optional.empty();
    chainCache.invalidate(this);
    trim();
    boolean isNew = !directory.exists(NAME);
    try (AppendFile file = directory.openForAppend(NAME)) {
      // Remove any partial entry left by a crash, which would misalign all later entries.
      long torn = file.sizeBytes() % ENTRY_BYTES;
      if (torn > 0) file.truncate(file.sizeBytes() - torn);
      ByteBuffer out =
          ByteBuffer.allocate(cuts.size() * ENTRY_BYTES).order(ByteOrder.LITTLE_ENDIAN);
      for (Cut cut : cuts) {
        int at = out.position();
        out.putInt(0).putInt(cut.session()).putLong(cut.gid()).putLong(cut.fingerprint());
        out.putInt(at, checksum(out, at));
      }
      file.append(out.flip());
      file.sync();
    }
    if (isNew) directory.sync();
  }

  /** Removes the older half if there are too many entries. */
  private void trim() throws IOException {
    if (sizeBytes() / ENTRY_BYTES <= ENTRIES_MAX) return;
    byte[] bytes = directory.read(NAME);
    int entries = bytes.length / ENTRY_BYTES;
    byte[] newer = new byte[entries / 2 * ENTRY_BYTES];
    System.arraycopy(bytes, (entries - entries / 2) * ENTRY_BYTES, newer, 0, newer.length);
    directory.writeAtomically(NAME, newer);
  }

  private static int checksum(ByteBuffer bytes, int at) {
    CRC32C crc = new CRC32C();
    crc.update(bytes.slice(at + 4, ENTRY_BYTES - 4));
    return (int) crc.getValue();
  }
}
