package io.backstay.archive.diffs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.diffs.DiffGenerator.GeneratedDiff;
import io.backstay.chain.BundleName;
import io.backstay.chain.Snap;
import io.backstay.diff.DiffDraft;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wdiff.DiffSidecarBuilder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Rule Z9: small diffs move into bundles, and keep their names and bytes. */
class BundlesIT {
  private static final String DIFFS = "/volume/diffs/";
  private static final String FIRST = "1-0-4-1.bundle";
  private static final String SECOND = "1-4-8-2.bundle";

  private final ByteBuffer buffer = BufferPool.allocateAligned(256 << 10);
  private final ChainReadCache memory = new ChainReadCache();

  /** By first gid. The second diff has several frames. */
  private final List<GeneratedDiff> history = new ArrayList<>();

  private MemoryDisk disk = new MemoryDisk();
  private DiffStore store;

  private interface Step {
    void run() throws IOException;
  }

  @BeforeEach
  void storeNineDiffs() throws IOException {
    DiffGenerator generator = new DiffGenerator(new Random(1), 1024, 1, 0);
    for (int gid = 0; gid < 12; gid++) {
      generator.write(gid, gid == 1 ? 400 : 48, DiffRecord.Kind.NORMAL);
      history.add(generator.cut());
    }
    reopen();
    for (GeneratedDiff diff : history.subList(0, 9)) DiffGenerator.store(store, diff);
  }

  @Test
  void onlyFullBundlesAreWritten() throws IOException {
    List<StoredDiff> before = List.copyOf(store.all());
    assertThat(store.bundleNext(10)).isFalse();
    bundle();
    assertThat(files().list()).hasSize(4).contains(FIRST, SECOND);
    reopen();
    assertThat(store.all()).isEqualTo(before);
    assertIntact(0, 9);
    assertThat(store.storedBytes())
        .isLessThan(store.all().bytes())
        .isEqualTo(
            files().sizeBytes(FIRST) + files().sizeBytes(SECOND) + history.get(8).wdiff().length);
  }

  @Test
  @Tag("campaign")
  void bundlingSurvivesACrashAtEveryStep() throws IOException {
    crashAtEveryStep(
        () -> store.bundleNext(4),
        () -> assertIntact(0, 9),
        () -> assertThat(files().list()).contains(FIRST));
  }

  @Test
  @Tag("campaign")
  void aBatchIsStoredEntirelyOrNotAtAll() throws IOException {
    crashAtEveryStep(
        () -> storeBundle(9, 12),
        () -> assertIntact(0, store.all().size() == 9 ? 9 : 12),
        () -> assertIntact(0, 12));
  }

  @Test
  @Tag("campaign")
  void deletionSurvivesACrashAtEveryStep() throws IOException {
    bundle();
    crashAtEveryStep(
        () -> store.deleteUpTo(6, "an image"),
        () -> {
          store.deleteUpTo(6, "an image");
          assertIntact(6, 9);
        },
        () -> assertIntact(6, 9));
  }

  @Test
  @Tag("campaign")
  void keepingAPointSurvivesACrashAtEveryStep() throws IOException {
    bundle();
    crashAtEveryStep(
        () -> store.setMergeProtected(5, true),
        () -> assertIntact(0, 9),
        () ->
            assertThat(store.all().filter(diff -> !diff.diff().mergeable()))
                .extracting(StoredDiff::fromGid)
                .containsExactly(5L));
  }

  @Test
  @Tag("campaign")
  void healingSurvivesACrashAtEveryStep() throws IOException {
    bundle();
    flipMiddleBit(FIRST);
    crashAtEveryStep(
        () -> heal(1), () -> assertThat(readable()).contains(0L, 2L, 3L), () -> assertIntact(0, 9));
  }

  @Test
  void aBatchThatOverlapsStoredDiffsIsRefused() throws IOException {
    assertThat(storeBundle(8, 12)).isZero();
    reopen();
    assertIntact(0, 9);
  }

  @Test
  void mergedDiffsThatAreStillInTheirBundleAreRemovedAgainAtStartup() throws IOException {
    bundle();
    // The store does not look at the merged data.
    DiffSidecar merged =
        DiffSidecarBuilder.builder(history.get(3).sidecar())
            .from(Snap.clean(2))
            .begin(history.get(2).sidecar().begin())
            .cuts(List.of(history.get(2).sidecar().endCut(), history.get(3).sidecar().endCut()))
            .build();
    try (DiffDraft draft = store.createMergeDraft(buffer.clear())) {
      draft.write(ByteBuffer.wrap(history.get(3).wdiff()));
      store.replaceWithMerged(store.all().subList(2, 4), draft, merged);
    }
    assertThat(bundles()).containsExactly(FIRST, SECOND);
    reopen();
    assertThat(store.all())
        .extracting(StoredDiff::toGid)
        .containsExactly(1L, 2L, 4L, 5L, 6L, 7L, 8L, 9L);
    store.compactBundles();
    assertThat(bundles()).containsExactly("1-0-2-3.bundle", SECOND);
  }

  @Test
  void aDeletionRewritesOnlyTheBundleInWhichItEnds() throws IOException {
    bundle();
    store.deleteUpTo(7, "an image");
    assertThat(bundles()).containsExactly("1-7-8-3.bundle");
  }

  @Test
  void aDeletionSucceedsWithoutSpaceToRewriteABundle() throws IOException {
    bundle();
    disk.capacity(0);
    store.deleteDiffs(store.all().subList(0, 6), "an image");
    assertThat(bundles()).containsExactly(SECOND);
    assertIntact(6, 9);
    disk.capacity(Long.MAX_VALUE);
    store.compactBundles();
    reopen();
    assertIntact(6, 9);
  }

  @Test
  void aReaderOutlivesBundlingRenamingAndDeletion() throws IOException {
    StoredDiff second = store.all().get(1);
    try (DiffStore.Pin pin = store.pin(List.of(second)).orElseThrow()) {
      bundle();
      try (BlockDevice early = pin.openDiff(second)) {
        store.setMergeProtected(1, true);
        store.deleteUpTo(8, "an image");
        assertContent(early, second);
      }
      assertContent(pin, second);
    }
    assertThat(bundles()).isEmpty();
  }

  @Test
  void aReaderOfADetachedStoreFindsTheBundlesOfItsSuccessor() throws IOException {
    StoredDiff first = store.all().getFirst();
    try (DiffStore.Pin pin = store.pin(List.of(first)).orElseThrow()) {
      store.detach();
      assertThat(store.bundleNext(4)).isFalse();
      reopen();
      bundle();
      assertContent(pin, first);
    }
  }

  @Test
  void aDamagedDiffStaysLoose() throws IOException {
    String damaged = store.all().get(2).diff().fileName();
    flipMiddleBit(damaged);
    bundle();
    assertThat(files().list()).contains(FIRST, SECOND, damaged);
    assertThat(readable()).hasSize(8).doesNotContain(2L);
  }

  @Test
  void aDamagedFrameCostsOnlyItsDiffEvenAfterARewrite() throws IOException {
    bundle();
    flipMiddleBit(FIRST);
    store.setMergeProtected(3, true);
    assertThat(bundles()).doesNotContain(FIRST);
    assertThat(readable()).hasSize(8).doesNotContain(1L);
  }

  @Test
  void aTemporaryReadErrorIsNotCopiedIntoANewBundle() throws IOException {
    bundle();
    long middle = files().sizeBytes(FIRST) / 2;
    disk.failReads(DIFFS + FIRST, middle, middle + 1);
    store.deleteUpTo(1, "an image");
    disk.clearFaults();
    store.compactBundles();
    reopen();
    assertIntact(1, 9);
  }

  @Test
  void aReadErrorThatHidesFramesIsNotReportedAsCorruption() throws IOException {
    bundle();
    disk.failReads(DIFFS + FIRST, files().sizeBytes(FIRST) / 2, Long.MAX_VALUE);
    reopen();
    StoredDiff last = store.all().get(3);

    try (DiffStore.Pin pin = store.pin(List.of(last)).orElseThrow()) {
      assertThatThrownBy(() -> assertContent(pin, last))
          .isInstanceOf(IOException.class)
          .isNotInstanceOf(DamagedDiffException.class);
      disk.clearFaults();
      assertContent(pin, last);
    }
  }

  @Test
  void aTruncatedBundleKeepsItsFirstDiffsAndCanBeHealed() throws IOException {
    bundle();
    try (AppendFile file = files().openForAppend(FIRST)) {
      file.truncate(file.sizeBytes() - 5000);
    }
    reopen();
    assertThat(readable()).hasSize(8).doesNotContain(3L);
    heal(3);
    store.compactBundles();
    assertThat(bundles()).doesNotContain(FIRST);
    assertIntact(0, 9);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 50, -50, -2})
  void oneDamagedTableIsRepaired(int offset) throws IOException {
    bundle();
    disk.flipBit(DIFFS + FIRST, Math.floorMod(offset, files().sizeBytes(FIRST)), 1);
    reopen();
    assertIntact(0, 9);
    assertThat(store.repairSidecar(store.all().getFirst())).isTrue();
    assertThat(store.repairSidecar(store.all().getFirst())).isFalse();
    assertIntact(0, 9);
  }

  @Test
  void anUnreadableBundleIsAGapAndIsKeptUntilTheGapIsFilled() throws IOException {
    bundle();
    files().writeAtomically(SECOND, new byte[9000]);
    reopen();
    assertThat(gaps()).containsExactly("4-8");
    storeBundle(5, 7);
    assertThat(store.retryUnreadable()).isTrue();
    assertThat(gaps()).containsExactly("4-5", "7-8");
    DiffGenerator.store(store, history.get(7));
    store.deleteUpTo(5, "an image");
    assertThat(store.retryUnreadable()).isFalse();
    assertThat(bundles()).doesNotContain(SECOND);
    assertIntact(5, 9);
  }

  @Test
  void aBundleThatBecomesReadableAgainYieldsToNewerCopies() throws IOException {
    bundle();
    disk.failReads(DIFFS + SECOND, 0, Long.MAX_VALUE);
    reopen();
    DiffGenerator.store(store, history.get(5));
    store.setMergeProtected(5, true);
    disk.clearFaults();
    assertThat(store.retryUnreadable()).isFalse();
    assertIntact(0, 9);
    reopen();
    assertIntact(0, 9);
    assertThat(store.all().get(5).diff().mergeable()).isFalse();
  }

  @Test
  void anUnreadableBundleIsNotDeletedWhileItsDiffsAreListed() throws IOException {
    bundle();
    disk.failReads(DIFFS + FIRST, 0, Long.MAX_VALUE);
    store.deleteUpTo(1, "an image");
    assertThat(store.retryUnreadable()).isTrue();
    disk.clearFaults();
    assertThat(readable()).hasSize(8);
  }

  @Test
  void aVanishedBundleIsNoticedAlthoughItsTableIsCached() throws IOException {
    bundle();
    assertIntact(0, 9);
    files().delete(SECOND);
    assertThat(store.offerClassifier().checkPresence(history.get(4).sidecar(), List.of()))
        .isInstanceOf(DiffOfferVerdict.Wanted.class);
    store.excludeMissing();
    assertThat(gaps()).containsExactly("4-5", "5-6", "6-7", "7-8");
    storeBundle(4, 8);
    assertIntact(0, 9);
  }

  /** After each crash, also checks that deleting all diffs leaves none of their files. */
  private void crashAtEveryStep(Step action, Step afterCrash, Step afterSuccess)
      throws IOException {
    files().sync();
    MemoryDisk start = disk;
    boolean isComplete = false;
    for (int step = 1; !isComplete; step++)
      for (int seed = 0; seed < 4; seed++) {
        disk = start.copy();
        reopen();
        Random random = new Random(31L * step + seed);
        Runnable crash = seed == 0 ? disk::killProcess : () -> disk.powerLoss(random);
        AtomicInteger left = new AtomicInteger(step);
        disk.beforeEachOperation(_ -> {
          if (left.decrementAndGet() == 0) crash.run();
        });
        try {
          action.run();
          isComplete = true;
        } catch (ProcessDiedError expected) {
          isComplete = false;
        }
        disk.beforeEachOperation(_ -> {});
        crash.run();
        reopen();
        assertThatCode((isComplete ? afterSuccess : afterCrash)::run)
            .as("step %d, seed %d", step, seed)
            .doesNotThrowAnyException();
        store.deleteUpTo(history.size(), "an image");
        assertThat(files().list())
            .as("step %d, seed %d", step, seed)
            .containsExactly("applied-cuts");
      }
  }

  private void reopen() throws IOException {
    store = DiffStore.open(disk.directory("/volume"), Optional.empty(), memory);
  }

  private void bundle() throws IOException {
    for (boolean expected : List.of(true, true, false))
      assertThat(store.bundleNext(4)).isEqualTo(expected);
  }

  private int storeBundle(int fromGid, int toGid) throws IOException {
    return DiffGenerator.storeBundle(store, history.subList(fromGid, toGid), buffer.clear());
  }

  private void heal(int gid) throws IOException {
    try (DiffDraft draft = store.createDraft(buffer.clear())) {
      draft.write(ByteBuffer.wrap(history.get(gid).wdiff()));
      store.replaceDamagedFile(store.all().get(gid), draft);
    }
  }

  private void flipMiddleBit(String name) throws IOException {
    disk.flipBit(DIFFS + name, files().sizeBytes(name) / 2, 1);
  }

  private void assertIntact(long fromGid, long toGid) throws IOException {
    assertThat(store.excludedDiffs()).isEmpty();
    assertThat(readable()).isEqualTo(LongStream.range(fromGid, toGid).boxed().toList());
  }

  /** The first gids of the diffs that have their original bytes. */
  private List<Long> readable() throws IOException {
    List<Long> gids = new ArrayList<>();
    try (DiffStore.Pin pin = store.pin(store.all()).orElseThrow()) {
      for (StoredDiff stored : store.all())
        try (BlockDevice wdiff = pin.openDiff(stored)) {
          assertThat(pin.readSidecar(stored))
              .isEqualTo(history.get((int) stored.fromGid()).sidecar());
          if (isOriginal(wdiff, stored)) gids.add(stored.fromGid());
        } catch (DamagedDiffException e) {
          assertThat(e).hasMessageContaining(BundleName.SUFFIX);
        }
    }
    return gids;
  }

  private void assertContent(DiffStore.Pin pin, StoredDiff stored) throws IOException {
    try (BlockDevice wdiff = pin.openDiff(stored)) {
      assertContent(wdiff, stored);
    }
  }

  private void assertContent(BlockDevice wdiff, StoredDiff stored) throws IOException {
    assertThat(isOriginal(wdiff, stored)).isTrue();
  }

  private boolean isOriginal(BlockDevice wdiff, StoredDiff stored) throws IOException {
    wdiff.read(0, buffer.clear().limit((int) wdiff.sizeBytes()));
    return buffer.flip().equals(ByteBuffer.wrap(history.get((int) stored.fromGid()).wdiff()));
  }

  private List<String> gaps() {
    return store.excludedDiffs().stream().map(gap -> gap.diff().formatGids()).toList();
  }

  private List<String> bundles() throws IOException {
    return files().list().stream().filter(name -> name.endsWith(BundleName.SUFFIX)).toList();
  }

  private Directory files() {
    return disk.directory("/volume/diffs");
  }
}
