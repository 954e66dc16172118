package io.backstay.archive.diffs;

import static io.backstay.archive.diffs.SampleDiffs.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.diff.DiffDraft;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Rule X3: how a volume's diffs are stored. Rule X2: how an offered diff is recognised. */
class DiffStoreIT extends DiffStoreFixture {
  private static List<String> gids(DiffStore store) {
    return store.all().stream().map(stored -> stored.diff().formatGids()).toList();
  }

  @Test
  void aDiffIsFoundByTheNextProcessAsItWasCommitted() throws IOException {
    StoredDiff stored = add(store, 5, 6);
    assertThat(crashAndReopen().all()).containsExactly(stored);
    assertThat(store.readSidecar(stored)).isEqualTo(sidecar(5, 6));
    assertThat(files().list()).containsExactly("1-5-6.side", "20261121080030-M--5-6.wdiff");
  }

  @Test
  void diffsAreAcceptedInAnyOrderAndListedByGid() throws IOException {
    add(store, 7, 8);
    add(store, 5, 6);
    add(store, 6, 7);
    assertThat(gids(store)).containsExactly("5-6", "6-7", "7-8");
    assertThat(store.nextGid()).isEqualTo(9);
  }

  @Test
  void anUncommittedDraftLeavesNoTrace() throws IOException {
    try (DiffDraft draft = store.createDraft(BufferPool.allocateAligned(8192))) {
      draft.write(ByteBuffer.wrap(content(5, 6)));
    }
    assertThat(files().list()).isEmpty();
    store.createDraft(BufferPool.allocateAligned(8192)).write(ByteBuffer.wrap(content(5, 6)));
    assertThat(crashAndReopen().all()).isEmpty();
    assertThat(files().list()).isEmpty();
  }

  /** Rule X3. */
  @Test
  void aForeignFileIsNeverReplaced() throws IOException {
    for (String name : List.of("1-5-6.side", "20261121080030-M--5-6.wdiff")) {
      add(store, 7, 8);
      files().writeAtomically(name, new byte[] {1, 2, 3});
      assertThatThrownBy(() -> add(store, 5, 6)).isInstanceOf(FileAlreadyExistsException.class);
      assertThat(files().read(name)).containsExactly(1, 2, 3);
      files().delete(name);
      store.deleteUpTo(8, "nothing");
    }
    add(store, 5, 6);
    assertThat(gids(store)).containsExactly("5-6");
  }

  @Test
  void aDraftWhoseSizeDiffersFromItsSidecarIsRefused() throws IOException {
    try (DiffDraft draft = store.createDraft(BufferPool.allocateAligned(8192))) {
      draft.write(ByteBuffer.wrap(new byte[7]));
      assertThatThrownBy(() -> store.commitDraft(draft, sidecar(5, 6), true))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("7 bytes");
    }
  }

  @Test
  @Tag("campaign")
  void acknowledgedDiffsSurviveACrashBeforeAnyDiskOperation() throws IOException {
    for (boolean power : List.of(true, false)) {
      for (long seed = 0; seed < 6; seed++) {
        long operations = commitThree(power, seed, Long.MAX_VALUE);
        for (long at = 1; at <= operations; at++) commitThree(power, seed, at);
      }
    }
  }

  private static long commitThree(boolean power, long seed, long crashAt) throws IOException {
    MemoryDisk disk = new MemoryDisk();
    AtomicLong operations = new AtomicLong();
    List<String> notified = new ArrayList<>();
    crashAt(disk, operations, crashAt, power, seed);
    try {
      DiffStore store = DiffStore.open(disk.directory(VOLUME));
      for (long gid : new long[] {5, 7, 6})
        notified.add(add(store, gid, gid + 1).diff().formatGids());
    } catch (ProcessDiedError expected) {
      // the intended crash
    }
    disk.beforeEachOperation(operation -> {});
    if (power) disk.powerLoss(new Random(seed));
    else disk.killProcess();
    DiffStore after = DiffStore.open(disk.directory(VOLUME));
    String how = "power %s seed %d at %d".formatted(power, seed, crashAt);
    assertThat(gids(after)).as(how).containsAll(notified);
    assertThat(after.excludedDiffs()).as(how).isEmpty();
    for (StoredDiff stored : after.all())
      assertThat(bytes(after, stored))
          .as(how)
          .isEqualTo(content(stored.begin().gid(), stored.end().gid()));
    return operations.get();
  }

  private static void crashAt(
      MemoryDisk disk, AtomicLong operations, long at, boolean power, long seed) {
    disk.beforeEachOperation(operation -> {
      if (operations.incrementAndGet() != at) return;
      if (power) disk.powerLoss(new Random(seed));
      else disk.killProcess();
    });
  }

  private static byte[] bytes(DiffStore store, StoredDiff stored) throws IOException {
    try (DiffStore.Pin pin = store.pin(List.of(stored)).orElseThrow()) {
      return bytes(pin, stored);
    }
  }

  private static byte[] bytes(DiffStore.Pin pin, StoredDiff stored) throws IOException {
    try (BlockDevice device = pin.openDiff(stored)) {
      ByteBuffer buffer = BufferPool.allocateAligned((int) device.sizeBytes());
      device.read(0, buffer);
      byte[] content = new byte[buffer.capacity()];
      buffer.flip().get(content);
      return content;
    }
  }

  @Test
  void theSameDiffFromTwoProxiesIsStoredOnce() throws IOException {
    try (DiffDraft first = store.createDraft(BufferPool.allocateAligned(8192));
        DiffDraft second = store.createDraft(BufferPool.allocateAligned(8192))) {
      first.write(ByteBuffer.wrap(content(5, 6)));
      second.write(ByteBuffer.wrap(content(5, 6)));
      store.commitDraft(first, sidecar(5, 6), true);
      store.commitDraft(second, sidecar(5, 6), true);
    }
    assertThat(gids(store)).containsExactly("5-6");
    assertThat(files().list()).hasSize(2);
  }

  @Test
  void aDiffWhoseNameCouldNotBeMadeDurableDoesNotCountAsStored() throws IOException {
    disk.beforeEachOperation(operation -> {
      if (operation.startsWith("rename to 2026")) disk.failNextFlush(VOLUME + "/diffs");
    });
    assertThatThrownBy(() -> add(store, 5, 6)).isInstanceOf(IOException.class);
    assertThat(store.offerClassifier().checkPresence(sidecar(5, 6), List.of()))
        .isInstanceOf(DiffOfferVerdict.Wanted.class);
    disk.beforeEachOperation(operation -> {});
    add(store, 5, 6);
    disk.powerLoss(new Random(1));
    assertThat(gids(open())).containsExactly("5-6");
  }

  @Test
  void theInputsOfAMergeAreDeletedOnlyAfterItsResultIsStored() throws IOException {
    for (long seed = 0; seed < 6; seed++) {
      long operations = mergeThree(seed, Long.MAX_VALUE);
      for (long at = 1; at <= operations; at++) mergeThree(seed, at);
    }
  }

  private static long mergeThree(long seed, long crashAt) throws IOException {
    MemoryDisk disk = new MemoryDisk();
    DiffStore store = DiffStore.open(disk.directory(VOLUME));
    for (long gid = 5; gid < 8; gid++) add(store, gid, gid + 1);
    AtomicLong operations = new AtomicLong();
    crashAt(disk, operations, crashAt, true, seed);
    try {
      List<StoredDiff> parts = store.all();
      merge(store, parts);
    } catch (ProcessDiedError expected) {
      // the intended crash
    }
    disk.beforeEachOperation(operation -> {});
    disk.powerLoss(new Random(seed));
    DiffStore after = DiffStore.open(disk.directory(VOLUME));
    assertThat(gids(after))
        .as("seed %d at %d", seed, crashAt)
        .isIn(List.of("5-8"), List.of("5-6", "6-7", "7-8"));
    assertThat(after.excludedDiffs()).isEmpty();
    return operations.get();
  }

  private static void merge(DiffStore store, List<StoredDiff> parts) throws IOException {
    long from = parts.getFirst().begin().gid();
    long to = parts.getLast().end().gid();
    try (DiffDraft draft = store.createDraft(BufferPool.allocateAligned(4096))) {
      draft.write(ByteBuffer.wrap(content(from, to)));
      store.replaceWithMerged(parts, draft, sidecar(from, to));
    }
  }

  /** Rule X10: a point that was marked as kept must stay. */
  @Test
  void aPointMarkedAsKeptDuringAMergeIsKept() throws IOException {
    for (long gid = 5; gid < 8; gid++) add(store, gid, gid + 1);
    List<StoredDiff> parts = store.all();
    assertThat(store.setMergeProtected(6, true)).isTrue();
    assertThatThrownBy(() -> merge(store, parts))
        .hasMessageContaining("has since been marked to be kept");
    assertThat(gids(crashAndReopen())).containsExactly("5-6", "6-7", "7-8");
  }

  @Test
  void aKeepFlagSetDuringAMergeIsRecordedInTheMergedDiffsName() throws IOException {
    for (long gid = 5; gid < 8; gid++) add(store, gid, gid + 1);
    List<StoredDiff> parts = store.all();
    assertThat(store.setMergeProtected(5, true)).isTrue();
    merge(store, parts);
    assertThat(crashAndReopen().all().getFirst().diff().mergeable()).isFalse();
  }

  @Test
  void theMergeableFlagIsRecordedInTheFileName() throws IOException {
    add(store, 5, 6);
    assertThat(store.setMergeProtected(5, true)).isTrue();
    assertThat(store.setMergeProtected(6, true)).isFalse();
    disk.powerLoss(new Random(1));
    store = open();
    assertThat(store.all().getFirst().diff().mergeable()).isFalse();
    assertThat(store.setMergeProtected(5, false)).isTrue();
    assertThat(files().list()).contains("20261121080030-M--5-6.wdiff");
  }

  @Test
  void aReaderKeepsItsFilesWhateverHappensToTheDiff() throws IOException {
    StoredDiff stored = add(store, 5, 6);
    DiffStore.Pin first = store.pin(List.of(stored)).orElseThrow();
    DiffStore.Pin second = store.pin(List.of(stored)).orElseThrow();
    store.setMergeProtected(5, true);
    store.deleteUpTo(6, "image |6|");
    assertThat(store.all()).isEmpty();
    assertThat(store.pin(List.of(stored))).isEmpty();
    first.close();
    assertThat(bytes(second, stored)).isEqualTo(content(5, 6));
    second.close();
    assertThat(files().list()).containsExactly("applied-cuts");
  }

  @Test
  void aWdiffWithoutItsSidecarIsReportedAndLeftInPlace() throws IOException {
    add(store, 5, 6);
    add(store, 6, 7);
    files().delete("1-5-6.side");
    crashAndReopen();
    assertThat(gids(store)).containsExactly("6-7");
    assertThat(store.excludedDiffs()).singleElement().asString().contains("no sidecar");
    assertThat(files().list()).contains("20261121080030-M--5-6.wdiff");
  }

  @Test
  void aWdiffLostWhileTheArchiveWasStoppedIsReportedAndCanBePutBack() throws IOException {
    add(store, 5, 6);
    add(store, 6, 7);
    String wdiff = "20261121080030-M--5-6.wdiff";
    files().rename(wdiff, "elsewhere");
    crashAndReopen();
    assertThat(store.excludedDiffs()).singleElement().asString().contains("its data is missing");

    files().rename("elsewhere", wdiff);
    assertThat(gids(crashAndReopen())).containsExactly("5-6", "6-7");
  }

  /**
   * Rule X3: the file may become readable later, and no proxy will resend the diff, because it is
   * already stored here.
   */
  @Test
  void anUnreadableSidecarIsReportedAndRetried() throws IOException {
    add(store, 5, 6);
    add(store, 6, 7);
    disk.failReads(VOLUME + "/diffs/1-5-6.side", 0, Long.MAX_VALUE);
    crashAndReopen();
    long version = store.modificationCount();
    for (int i = 0; i < 2; i++) {
      assertThat(gids(store)).containsExactly("6-7");
      assertThat(store.excludedDiffs()).singleElement().asString().contains("Input/output error");
      assertThat(store.retryUnreadable()).isTrue();
    }
    disk.clearFaults();
    assertThat(store.retryUnreadable()).isFalse();
    assertThat(gids(store)).containsExactly("5-6", "6-7");
    assertThat(store.excludedDiffs()).isEmpty();
    assertThat(store.modificationCount()).isGreaterThan(version);
  }

  @Test
  void aDamagedSidecarIsReportedAndItsWdiffLeftInPlace() throws IOException {
    add(store, 5, 6);
    String sidecar = VOLUME + "/diffs/1-5-6.side";
    disk.flipBit(sidecar, 40, 3);
    crashAndReopen();
    assertThat(store.all()).as("there is a second copy").hasSize(1);
    disk.flipBit(sidecar, files().sizeBytes("1-5-6.side") - 40, 3);
    crashAndReopen();
    assertThat(store.all()).isEmpty();
    assertThat(store.excludedDiffs()).singleElement().asString().contains("checksum");
    assertThat(files().list()).hasSize(2);
  }
}
