package io.backstay.archive.diffs;

import io.backstay.chain.Snap;
import io.backstay.diff.DiffDraft;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.BufferPool;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wlog.SessionUuid;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * A volume with writes, and the diffs that a proxy would make from them: a wdiff with its sidecar
 * between consecutive cuts. It remembers the data of the volume at each cut.
 */
public final class DiffGenerator {
  public static final Instant BEGIN = Instant.parse("2026-11-21T08:00:00Z");
  private static final int SECTOR = 512;
  private static final List<Compression.Type> FAST =
      List.of(
          Compression.Type.NONE,
          Compression.Type.SNAPPY,
          Compression.Type.LZ4,
          Compression.Type.ZSTD);

  private final RandomGenerator random;
  private final LogSession session;
  private byte[] currentImage;
  private Kind[] changed;
  private long lsid = 1000;
  private Optional<Instant> firstWrite = Optional.empty();
  private Cut lastCut;
  private final Map<Long, byte[]> images = new HashMap<>();
  private final Map<Long, Cut> cuts = new HashMap<>();

  /** A wdiff in the form in which a proxy sends it. */
  @SuppressWarnings("ArrayRecordComponent") // only for tests
  public record GeneratedDiff(DiffSidecar sidecar, byte[] wdiff) {}

  /** A volume of zeroes with one cut. */
  public DiffGenerator(RandomGenerator random, int sectors, int sessionNumber, long firstGid) {
    this.random = random;
    this.session =
        new LogSession(
            sessionNumber, new SessionUuid(7, sessionNumber), Optional.of(firstGid), lsid);
    this.currentImage = new byte[sectors * SECTOR];
    this.changed = new Kind[sectors];
    this.lastCut = remember(firstGid, false, Optional.empty());
  }

  private Cut remember(long gid, boolean explicit, Optional<String> label) {
    Cut cut =
        RecordFixtures.cut(
            session.number(), lsid, gid, BEGIN.plusSeconds(5 * gid), firstWrite, explicit, label);
    images.put(gid, currentImage.clone());
    cuts.put(gid, cut);
    firstWrite = Optional.empty();
    return cut;
  }

  public LogSession session() {
    return session;
  }

  public Cut lastCut() {
    return lastCut;
  }

  public Cut cut(long gid) {
    return cuts.get(gid);
  }

  public byte[] currentImage() {
    return currentImage.clone();
  }

  /** The data of the volume at a cut. */
  public byte[] imageAt(long gid) {
    return images.get(gid);
  }

  public void grow(int sectors) {
    currentImage = Arrays.copyOf(currentImage, sectors * SECTOR);
    changed = Arrays.copyOf(changed, sectors);
  }

  /** Makes one write, sometimes of zeroes, or one discard. */
  public void write() {
    int sectors = 1 + random.nextInt(random.nextInt(8) == 0 ? 3000 : 60);
    int at = random.nextInt(changed.length);
    sectors = Math.min(sectors, changed.length - at);
    Kind kind = Kind.values()[Math.max(0, random.nextInt(8) - 5)];
    write(at, sectors, kind);
  }

  public void write(int at, int sectors, Kind kind) {
    byte[] content = new byte[sectors * SECTOR];
    if (kind == Kind.NORMAL) random.nextBytes(content);
    // Half of the data is compressible.
    if (random.nextBoolean()) Arrays.fill(content, content.length / 2, content.length, (byte) 0);
    if (kind == Kind.NORMAL) content[content.length - 1] = 1;
    System.arraycopy(content, 0, currentImage, at * SECTOR, content.length);
    Arrays.fill(changed, at, at + sectors, kind);
    lsid += 1 + sectors / 8;
    if (firstWrite.isEmpty()) firstWrite = Optional.of(lastCut.time().plusMillis(1700));
  }

  public GeneratedDiff cut() throws IOException {
    return cut(false, Optional.empty());
  }

  /** Makes a cut. Returns the diff with all writes since the last one. */
  public GeneratedDiff cut(boolean explicit, Optional<String> label) throws IOException {
    return cut(1, 1, explicit, label);
  }

  /** Makes many cuts. Returns their merged diff, which lists some of them. */
  public GeneratedDiff mergedCuts(int count, int listed) throws IOException {
    return cut(count, listed, false, Optional.empty());
  }

  private GeneratedDiff cut(int count, int listed, boolean explicit, Optional<String> label)
      throws IOException {
    Cut begin = lastCut;
    lastCut = remember(begin.gid() + count, explicit, label);
    List<Cut> between = new ArrayList<>();
    for (long gid = lastCut.gid() - listed + 1; gid < lastCut.gid(); gid++)
      between.add(
          RecordFixtures.cut(
              session.number(),
              lsid,
              gid,
              BEGIN.plusSeconds(5 * gid),
              Optional.empty(),
              false,
              Optional.empty()));
    between.add(lastCut);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    // Uses the slow compression types only occasionally.
    Compression.Type[] types =
        random.nextInt(20) == 0 ? Compression.Type.values() : FAST.toArray(Compression.Type[]::new);
    Compression compression = new Compression(types[random.nextInt(types.length)], 0);
    try (SortedDiffWriter writer =
        new SortedDiffWriter(
            buffer -> {
              byte[] more = new byte[buffer.remaining()];
              buffer.get(more);
              bytes.writeBytes(more);
            },
            session.uuid(),
            compression)) {
      writeChanges(writer);
      writer.finish();
      Arrays.fill(changed, null);
      return new GeneratedDiff(sidecar(begin, between, writer), bytes.toByteArray());
    }
  }

  private void writeChanges(SortedDiffWriter writer) throws IOException {
    for (int at = 0; at < changed.length; ) {
      Kind kind = changed[at];
      int end = at + 1;
      while (end < changed.length && changed[end] == kind) end++;
      if (kind != null)
        writer.add(
            at,
            end - at,
            kind,
            ByteBuffer.wrap(currentImage, at * SECTOR, (end - at) * SECTOR).slice());
      at = end;
    }
  }

  private DiffSidecar sidecar(Cut begin, List<Cut> listed, SortedDiffWriter writer) {
    return new DiffSidecar(
        "vol0",
        session,
        Snap.clean(begin.gid()),
        Snap.clean(lastCut.gid()),
        begin,
        listed,
        false,
        currentImage.length,
        1,
        List.of("a0"),
        writer.bytesWritten(),
        writer.packStartSectors(),
        writer.checksums());
  }

  /** Makes this number of writes. */
  public void write(int writes) {
    for (int i = 0; i < writes; i++) write();
  }

  /** Stores a diff as an archive does. */
  public static StoredDiff store(DiffStore store, GeneratedDiff generatedDiff) throws IOException {
    try (DiffDraft draft = store.createDraft(BufferPool.allocateAligned(8192))) {
      draft.write(ByteBuffer.wrap(generatedDiff.wdiff()));
      return store.commitDraft(
          draft, generatedDiff.sidecar(), !generatedDiff.sidecar().begin().explicit());
    }
  }

  /** Stores the first diffs as one bundle, as a replication does. Returns how many it stored. */
  public static int storeBundle(DiffStore store, List<GeneratedDiff> diffs, ByteBuffer memory)
      throws IOException {
    BundlePlan plan = new BundlePlan();
    for (GeneratedDiff diff : diffs)
      if (!plan.add(diff.sidecar(), !diff.sidecar().begin().explicit())) break;
    try (BundleDraft draft = store.createBundleDraft(plan, memory)) {
      for (GeneratedDiff diff : diffs.subList(0, plan.diffs().size()))
        draft.write(ByteBuffer.wrap(diff.wdiff()));
      return store.commitBundle(draft, plan) ? plan.diffs().size() : 0;
    }
  }

  /** All diffs in order. */
  public List<GeneratedDiff> cuts(int count, int writesEach) throws IOException {
    List<GeneratedDiff> all = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      write(random.nextInt(writesEach + 1));
      all.add(cut(random.nextInt(5) == 0, Optional.empty()));
    }
    return all;
  }
}
