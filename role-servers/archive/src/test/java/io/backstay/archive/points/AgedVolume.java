package io.backstay.archive.points;

import io.backstay.archive.diffs.BundlePlan;
import io.backstay.archive.diffs.ChainReadCache;
import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.chain.Snap;
import io.backstay.diff.DiffDraft;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.Hold;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wlog.SessionUuid;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.LongStream;

/**
 * Writes the files that an archive would have for a logged volume after days of continuous backup,
 * much faster than servers would. It writes no index, like an archive of an earlier release.
 *
 * <p>There is a cut every 5 s, and each has 8 scattered blocks of 4 KiB, each half compressible.
 * The history has, in this order: a full backup; diffs that were merged; a hash backup, after which
 * a new log begins; and a second full backup, made while the volume was written. Every 5,000th
 * point is a snapshot with a label, and the first of them is locked.
 *
 * @param points the number of restore points, at least 100
 * @param sizeBytes a multiple of 1 MiB
 * @param newest the time of the last point
 * @param days if positive, the history starts with this many daily points, as retention leaves
 *     them, and the hash backup follows an outage of two hours
 */
public record AgedVolume(int points, long sizeBytes, Instant newest, int days) {
  public static final Duration CUT_INTERVAL = Duration.ofSeconds(5);
  public static final int BLOCK_BYTES = 4096;
  public static final int LABEL_INTERVAL = 5000;
  private static final int BLOCKS_IN_CUT = 8;
  private static final int MIB = 1 << 20;

  /** The first diffs after the image were each merged from this many. */
  private static final int MERGED_CUTS = 12;

  private static final int MERGED_DIFFS = 3;

  /** The hash backup skips this many cuts, so their gids are not points. */
  private static final int GAP_CUTS = 10;

  /** The second image was read during this many cuts. */
  private static final int DIRTY_CUTS = 3;

  private static final Duration OUTAGE = Duration.ofHours(2);

  public AgedVolume(int points, long sizeBytes, Instant newest) {
    this(points, sizeBytes, newest, 0);
  }

  // ---- the model

  private long mergedDiffs() {
    return days > 0 ? days : MERGED_DIFFS;
  }

  public long lastGid() {
    return points - 1L + mergedDiffs() * (MERGED_CUTS - 1) + GAP_CUTS;
  }

  /** The last gid of the first log. */
  public long hashBackupGid() {
    return mergedDiffs() * MERGED_CUTS + points / 20;
  }

  /** The gid at which the second full backup started. */
  public long secondImageGid() {
    return hashBackupGid() + GAP_CUTS + 1 + points / 20;
  }

  public boolean isPoint(long gid) {
    if (gid < mergedDiffs() * MERGED_CUTS) return gid >= 0 && gid % MERGED_CUTS == 0;
    return gid <= hashBackupGid() || gid > hashBackupGid() + GAP_CUTS && gid <= lastGid();
  }

  public Instant time(long gid) {
    long lastMerged = (long) days * MERGED_CUTS;
    if (gid < lastMerged)
      return time(lastMerged).minus(Duration.ofDays(lastMerged - gid).dividedBy(MERGED_CUTS));
    Duration outage = days > 0 && gid <= hashBackupGid() ? OUTAGE : Duration.ZERO;
    return newest.minus(CUT_INTERVAL.multipliedBy(lastGid() - gid)).minus(outage);
  }

  public Optional<String> label(long gid) {
    return gid > 0 && gid % LABEL_INTERVAL == 0 ? Optional.of("label-" + gid) : Optional.empty();
  }

  /** The numbers of the blocks that were written before the cut with this gid. */
  public int[] blocks(long gid) {
    return new SplittableRandom(gid)
        .ints(BLOCKS_IN_CUT, 0, (int) (sizeBytes / BLOCK_BYTES))
        .toArray();
  }

  /** The data written to a block before the cut with this gid. */
  public static byte[] content(long gid, int block) {
    byte[] random = new byte[BLOCK_BYTES / 2];
    new SplittableRandom(gid << 32 | block).nextBytes(random);
    return Arrays.copyOf(random, BLOCK_BYTES);
  }

  /** The volume at a cut. */
  public State contentAt(long gid) {
    int[] writers = new int[(int) (sizeBytes / BLOCK_BYTES)];
    for (int cut = 1; cut <= gid; cut++) for (int block : blocks(cut)) writers[block] = cut;
    return block -> writers[block] == 0 ? new byte[BLOCK_BYTES] : content(writers[block], block);
  }

  /** The content of each block. */
  public interface State {
    byte[] block(int number);

    default byte[] bytes(long offset, int length) {
      ByteBuffer bytes = ByteBuffer.allocate(length);
      while (bytes.hasRemaining())
        bytes.put(block((int) ((offset + bytes.position()) / BLOCK_BYTES)));
      return bytes.array();
    }
  }

  private LogSession session(long gid) {
    int number = gid <= hashBackupGid() ? 1 : 2;
    long first = number == 1 ? 0 : hashBackupGid() + GAP_CUTS + 1;
    return new LogSession(number, new SessionUuid(42, number), Optional.of(first), 0);
  }

  private Cut cut(long gid) {
    LogSession session = session(gid);
    long cuts = gid - session.firstGid().orElseThrow();
    return new Cut(
        session.number(),
        cuts * 2 * BLOCKS_IN_CUT,
        gid,
        time(gid),
        cuts == 0 ? Optional.empty() : Optional.of(time(gid - 1).plusMillis(100)),
        label(gid).isPresent(),
        label(gid),
        Optional.empty(),
        cuts == 0 ? Optional.empty() : Optional.of(sizeBytes),
        Optional.empty(),
        Optional.of(new SplittableRandom(-gid).nextInt()));
  }

  // ---- the files

  /** Writes the history of a volume that the archive knows but has no backup of yet. */
  public void writeTo(VolumeMetadataStore<ArchiveVolumeMetadata> store, String volume, Env env)
      throws IOException, InterruptedException {
    writeImage(store, volume, 0, 0);
    writeImage(store, volume, secondImageGid(), secondImageGid() + DIRTY_CUTS);
    VolumeRecord record = store.get(volume).record().orElseThrow();
    writeBundledDiffs(
        store.ensureVolumeDirectory(volume), volume, record.version(), record.archives());
    if (lastGid() > LABEL_INTERVAL) {
      Hold lock = Hold.forRetentionLock(LABEL_INTERVAL, env.now().plus(Duration.ofDays(30)));
      store.update(volume, before -> before.withHold(lock));
    }
  }

  /** Writes the diffs as the bundler leaves them: those that do not fill a bundle are loose. */
  private void writeBundledDiffs(
      Directory directory, String volume, long version, List<String> archives) throws IOException {
    Directory diffs = directory.child(DiffStore.DIRECTORY);
    DiffStore store =
        DiffStore.open(
            directory, Optional.of(new MemoryDisk().directory("/cache")), new ChainReadCache());
    ByteBuffer memory = BufferPool.allocateAligned(MIB);
    List<DiffGenerator.GeneratedDiff> waiting = new ArrayList<>();
    for (long from = 0, to = 1; to <= lastGid(); to++) {
      if (!isPoint(to)) continue;
      waiting.add(diff(volume, version, archives, from, to));
      if (from == hashBackupGid() || to == lastGid()) {
        for (DiffGenerator.GeneratedDiff diff : waiting) writeLoose(diffs, diff, memory);
        waiting.clear();
      } else if (waiting.size() == BundlePlan.DIFFS_MAX)
        waiting.subList(0, DiffGenerator.storeBundle(store, waiting, memory)).clear();
      from = to;
    }
  }

  /** Writes only the diffs into the directory of a volume, all as loose files. */
  public void writeDiffs(Directory directory, String volume, long version, List<String> archives)
      throws IOException {
    Directory diffs = directory.child(DiffStore.DIRECTORY);
    ByteBuffer memory = BufferPool.allocateAligned(MIB);
    for (long from = 0, to = 1; to <= lastGid(); to++) {
      if (!isPoint(to)) continue;
      writeLoose(diffs, diff(volume, version, archives, from, to), memory);
      from = to;
    }
  }

  static void writeLoose(Directory diffs, DiffGenerator.GeneratedDiff diff, ByteBuffer memory)
      throws IOException {
    DiffSidecar sidecar = diff.sidecar();
    boolean isMergeable = !sidecar.compared() && !sidecar.begin().explicit();
    write(diffs, sidecar.fileName(), sidecar.encodeFile());
    // As the archive writes it: a pool would keep an appended file among its names.
    try (DiffDraft draft = new DiffDraft(diffs, "draft", memory)) {
      draft.write(ByteBuffer.wrap(diff.wdiff()));
      draft.finish();
      draft.rename(sidecar.toDiff(isMergeable).fileName());
    }
  }

  /** The diff between two points. */
  public DiffGenerator.GeneratedDiff diff(
      String volume, long version, List<String> archives, long from, long to) throws IOException {
    TreeMap<Integer, Long> writers = new TreeMap<>();
    for (long gid = from + 1; gid <= to; gid++)
      for (int block : blocks(gid)) writers.put(block, gid);
    boolean isHashBackup = from == hashBackupGid();
    ByteArrayOutputStream wdiff = new ByteArrayOutputStream();
    Compression compression = Compression.DEFAULT;
    try (SortedDiffWriter writer =
        new SortedDiffWriter(
            Channels.newChannel(wdiff)::write, session(to).uuid(), compression, PACK.get())) {
      int sectors = BLOCK_BYTES / 512;
      for (var entry : writers.entrySet()) {
        ByteBuffer content = ByteBuffer.wrap(content(entry.getValue(), entry.getKey()));
        writer.add((long) entry.getKey() * sectors, sectors, Kind.NORMAL, content);
      }
      writer.finish();
      DiffSidecar sidecar =
          new DiffSidecar(
              volume,
              session(to),
              Snap.clean(from),
              Snap.clean(to),
              cut(from),
              LongStream.rangeClosed(isHashBackup ? to : from + 1, to).mapToObj(this::cut).toList(),
              isHashBackup,
              sizeBytes,
              version,
              archives,
              writer.bytesWritten(),
              writer.packStartSectors(),
              writer.checksums(),
              Optional.of("hash-backup").filter(_ -> isHashBackup),
              Point.ConsistencyProof.FROZEN,
              Optional.empty());
      return new DiffGenerator.GeneratedDiff(sidecar, wdiff.toByteArray());
    }
  }

  /**
   * Reused for every diff. Each thread has its own, because tests generate histories in parallel.
   */
  private static final ThreadLocal<ByteBuffer> PACK =
      ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(SortedDiffWriter.MEMORY_BYTES));

  private static void write(Directory directory, String name, byte[] content) throws IOException {
    try (AppendFile file = directory.openForAppend(name)) {
      file.append(ByteBuffer.wrap(content));
    }
  }

  private void writeImage(
      VolumeMetadataStore<ArchiveVolumeMetadata> store, String volume, long begin, long end)
      throws IOException, InterruptedException {
    State state = contentAt(begin);
    TestImages.add(
        store,
        volume,
        new ImageCutInterval(session(begin), cut(begin), cut(end)),
        sizeBytes,
        offset -> state.bytes(offset, MIB));
  }
}
