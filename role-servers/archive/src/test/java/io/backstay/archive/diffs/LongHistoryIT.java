package io.backstay.archive.diffs;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.points.AgedVolume;
import io.backstay.chain.Snap;
import io.backstay.diff.DiffDraft;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The index of a history with several segments: the work that it saves, and that it is only a
 * cache.
 */
class LongHistoryIT {
  private static final int POINTS = 2200;
  private static final int MIB = 1 << 20;
  private static final AgedVolume AGED = new AgedVolume(POINTS, 16 * MIB, SampleDiffs.BEGIN);
  private static final MemoryDisk UNINDEXED = new MemoryDisk();
  private static MemoryDisk indexed;

  private MemoryDisk disk = indexed.copy();
  private final ChainReadCache memory = new ChainReadCache();
  private DiffStore store;

  @BeforeAll
  static void writeTheHistory() throws IOException {
    AGED.writeDiffs(UNINDEXED.directory("/volume"), "vol0", 1, List.of("a0"));
    indexed = UNINDEXED.copy();
    buildIndexes(DiffStore.open(indexed.directory("/volume")));
  }

  private static void buildIndexes(DiffStore store) throws IOException {
    while (store.buildNextMissingIndex(chain(store, AGED.lastGid()))) {}
  }

  private static DiffList chain(DiffStore store, long gid) {
    return store.all().longestChain(Snap.clean(0), gid);
  }

  private DiffStore open() throws IOException {
    disk.killProcess();
    store = DiffStore.open(disk.directory("/volume"), Optional.empty(), memory);
    return store;
  }

  private Directory files() {
    return disk.directory("/volume/diffs");
  }

  private Directory index() {
    return disk.directory("/volume/diffs/index");
  }

  private DiffLayer layer(long gid) throws IOException {
    DiffList chain = chain(store, gid);
    assertThat(chain.getLast().toGid()).isEqualTo(gid);
    return DiffLayer.open(store.pin(chain).orElseThrow(), chain, memory);
  }

  private void assertPointIsRight(long gid) throws IOException {
    try (DiffLayer layer = layer(gid)) {
      assertIsRight(layer, gid);
    }
  }

  /** Reads as a restore does. The first image has only zeroes. */
  private static void assertIsRight(DiffLayer layer, long gid) throws IOException {
    AgedVolume.State state = AGED.contentAt(gid);
    ByteBuffer range = BufferPool.allocateAligned(MIB);
    for (long at = 0; at < AGED.sizeBytes(); at += MIB) {
      DiffLayer.Overlay overlay = layer.overlayForRange(at, MIB);
      overlay.prefetch(Env.system()).close();
      overlay.copyInto(range.clear().put(new byte[MIB]).flip());
      assertThat(range.mismatch(ByteBuffer.wrap(state.bytes(at, MIB))))
          .as("gid %d at byte %d", gid, at)
          .isNegative();
    }
  }

  /** Counts how often files with this suffix are opened or read from now on, by name. */
  private Map<String, Integer> countUses(String suffix) {
    Map<String, Integer> uses = new ConcurrentHashMap<>();
    disk.beforeEachOperation(operation -> {
      boolean isUse = operation.startsWith(suffix.equals(".side") ? "read " : "open ");
      if (isUse && operation.endsWith(suffix)) uses.merge(operation, 1, Integer::sum);
    });
    return uses;
  }

  /** Rule G3. */
  @Test
  void startupReadsNoSidecarThatTheIndexCovers() throws IOException {
    List<StoredDiff> expected =
        List.copyOf(DiffStore.open(UNINDEXED.copy().directory("/volume")).all());
    Map<String, Integer> sidecars = countUses(".side");
    assertThat(open().all()).hasSize(POINTS - 1).isEqualTo(expected);
    assertThat(sidecars.size()).isBetween(1, DiffListSegment.STORED_DIFFS_MIN);
  }

  /** Rule G2. */
  @ParameterizedTest
  @ValueSource(longs = {1000, 1024, 2047, 2200})
  void openingAPointReadsOnlyItsNewestDiffs(long gid) throws IOException {
    open();
    Map<String, Integer> wdiffs = countUses(".wdiff");
    layer(gid).close();
    assertThat(wdiffs.size()).isBetween(1, 32);
    assertPointIsRight(gid);
  }

  /** Rule G2. */
  @Test
  void aSequentialReadOpensEachDiffOnce() throws IOException {
    open();
    try (DiffLayer layer = layer(AGED.lastGid())) {
      Map<String, Integer> wdiffs = countUses(".wdiff");
      assertIsRight(layer, AGED.lastGid());
      assertThat(wdiffs.size()).isGreaterThan(1000);
      // The first ranges are read directly, and two readers may share the diff at their border.
      assertThat(wdiffs.values().stream().mapToInt(uses -> uses - 1).sum()).isLessThan(400);
    }
  }

  @Test
  void aFullDiskOnlyMakesAReadSlower() throws IOException {
    open();
    disk.capacity(1L << 40);
    disk.capacity((1L << 40) - files().usableBytes() + 2 * MIB);
    assertThat(files().usableBytes()).isLessThan(AGED.sizeBytes() / 4);
    assertPointIsRight(AGED.lastGid());
  }

  enum Damage {
    DELETED,
    EMPTY,
    TRUNCATED,
    FIRST_BYTES,
    LAST_BYTES,
    EXCHANGED
  }

  private void damageIndex(Damage damage) throws IOException {
    List<String> names = index().list();
    byte[] previous = index().read(names.getLast());
    for (String name : names) {
      byte[] bytes = index().read(name);
      String path = "/volume/diffs/index/" + name;
      switch (damage) {
        case DELETED -> index().delete(name);
        case EMPTY -> index().writeAtomically(name, new byte[0]);
        case TRUNCATED -> index().writeAtomically(name, Arrays.copyOf(bytes, bytes.length / 2));
        case FIRST_BYTES -> disk.flipBit(path, 30, 2);
        case LAST_BYTES -> disk.flipBit(path, bytes.length - 5, 2);
        case EXCHANGED -> index().writeAtomically(name, previous);
      }
      previous = bytes;
    }
  }

  /** Rule G1. */
  @ParameterizedTest
  @EnumSource
  void aDamagedIndexLosesNoPoint(Damage damage) throws IOException {
    List<StoredDiff> before = List.copyOf(open().all());
    damageIndex(damage);
    memory.evictUnownedCaches();
    assertThat(store.all()).as("while the archive runs").isEqualTo(before);
    assertPointIsRight(AGED.lastGid());
    damageIndex(damage);
    assertThat(open().all()).as("after a start").isEqualTo(before);
    assertThat(store.excludedDiffs()).isEmpty();
    assertPointIsRight(1500);
  }

  /** As after running an older release, or if the index directory was rolled back. */
  @Test
  void anOutdatedIndexIsNotTrusted() throws IOException {
    Map<String, byte[]> old = new TreeMap<>();
    for (String name : index().list()) old.put(name, index().read(name));
    open().setMergeProtected(700, true);
    merge(1100, 1160);
    store.deleteDiffs(store.all().endingBetween(2150, Long.MAX_VALUE), "nothing");
    List<StoredDiff> now = List.copyOf(store.all());
    files().delete("index");
    for (var entry : old.entrySet())
      files().child("index").writeAtomically(entry.getKey(), entry.getValue());
    assertThat(open().all()).isEqualTo(now);
    assertPointIsRight(2150);
  }

  private void merge(long from, long to) throws IOException {
    DiffGenerator.GeneratedDiff merged = AGED.diff("vol0", 1, List.of("a0"), from, to);
    try (DiffDraft draft = store.createDraft(BufferPool.allocateAligned(8192))) {
      draft.write(ByteBuffer.wrap(merged.wdiff()));
      store.replaceWithMerged(
          List.copyOf(store.all().withinGidRange(from, to)), draft, merged.sidecar());
    }
  }

  @Test
  void theIndexesOfMergedDiffsAreReplaced() throws IOException {
    List<String> before = index().list();
    open();
    for (long gid = 1024; gid < 2048; gid += 64) merge(gid, gid + 64);
    assertPointIsRight(AGED.lastGid());
    buildIndexes(store);
    store.deleteIndexesExcept(List.of(chain(store, AGED.lastGid())));
    store.deleteObsoleteSegments();
    store.deleteObsoleteSegments();
    assertThat(index().list().size()).isLessThan(before.size() - 25);
    Map<String, Integer> wdiffs = countUses(".wdiff");
    layer(AGED.lastGid()).close();
    assertThat(wdiffs.size()).isLessThanOrEqualTo(32);
  }

  @Test
  void mergedDiffsAreKeptForTheirReaderAndDeletedAfterACrash() throws IOException {
    open();
    DiffLayer reader = layer(AGED.lastGid());
    for (long gid = 1000; gid < 2000; gid += 50) merge(gid, gid + 50);
    merge(1000, 2000);
    store.deleteObsoleteSegments();
    store.deleteObsoleteSegments();
    memory.evictUnownedCaches();
    assertIsRight(reader, AGED.lastGid());
    List<StoredDiff> merged = List.copyOf(store.all());
    MemoryDisk crashed = disk.copy();
    reader.close();
    assertThat(files().list()).hasSize(2 * merged.size() + 1);
    disk = crashed;
    assertThat(open().all()).isEqualTo(merged);
    assertThat(files().list()).hasSize(2 * merged.size() + 1);
  }

  /** Rules G1 and G3. */
  @Test
  void aLostDiffIsNeverAcknowledgedAndIsReported() throws IOException {
    DiffSidecar lost = open().readSidecar(store.all().get(1500));
    DiffSidecar alsoLost = store.readSidecar(store.all().get(500));
    assertThat(store.offerClassifier().checkPresence(lost, List.of()))
        .isInstanceOf(DiffOfferVerdict.AlreadyStored.class);
    files().delete(lost.toDiff(true).fileName());
    files().delete(alsoLost.toDiff(true).fileName());
    assertThat(store.offerClassifier().checkPresence(lost, List.of()))
        .isInstanceOf(DiffOfferVerdict.Wanted.class);
    store.excludeMissing();
    assertThat(store.excludedDiffs()).hasSize(2);
    assertThat(chain(store, Long.MAX_VALUE)).hasSize(500);
  }

  @Test
  void theAuditFindsATruncatedDiffThatTheIndexLists() throws IOException {
    StoredDiff stored = open().all().get(1500);
    files().writeAtomically(stored.diff().fileName(), new byte[100]);
    assertThat(open().excludedDiffs()).isEmpty();
    for (DiffListSpan span : store.all().spans()) store.reconcileWithFiles(span);
    assertThat(store.excludedDiffs()).singleElement().asString().contains("it has 100 bytes");
    assertThat(store.all().findWithSameFiles(stored)).isEmpty();
  }

  @Test
  void aLossOfPowerAtAnyStepOfIndexingIsHarmless() throws IOException {
    AgedVolume small = new AgedVolume(100, 16 * MIB, SampleDiffs.BEGIN);
    MemoryDisk start = new MemoryDisk();
    small.writeDiffs(start.directory("/volume"), "vol0", 1, List.of("a0"));
    boolean died = true;
    for (int step = 1; died; step++) {
      disk = start.copy();
      died = indexUntil(step);
      assertThat(open().all()).hasSize(99);
      try (DiffLayer layer = layer(small.lastGid())) {
        ByteBuffer range = BufferPool.allocateAligned(MIB);
        layer.overlayForRange(0, MIB).copyInto(range);
        assertThat(range)
            .isEqualTo(ByteBuffer.wrap(small.contentAt(small.lastGid()).bytes(0, MIB)));
      }
    }
  }

  /** Returns whether the power was lost before indexing had made this many changes. */
  private boolean indexUntil(int step) throws IOException {
    AtomicInteger steps = new AtomicInteger();
    disk.beforeEachOperation(operation -> {
      boolean isChange = operation.contains("/index") && !operation.matches("(has|read|list) .*");
      if (isChange && steps.incrementAndGet() == step) disk.powerLoss(new Random(step));
    });
    try {
      buildIndexes(open());
      return false;
    } catch (ProcessDiedError expected) {
      return true;
    } finally {
      disk.beforeEachOperation(_ -> {});
    }
  }
}
