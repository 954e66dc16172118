package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.*;
import static io.backstay.model.OperationKind.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.ErrorCode;
import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.NoSpaceException;
import io.backstay.space.ReserveBackedDirectory;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class FileCatalogStoreTest {
  private static final long NEVER = Long.MAX_VALUE;
  private static final String LOG = "/catalog/log-0000000001";
  private static final String SNAPSHOT = "snapshot-0000000001";
  private static final String SECOND = "second-snapshot-0000000001";

  private final MemoryDisk disk = new MemoryDisk();

  @Test
  void acknowledgedChangesSurviveARestart() throws IOException {
    FileCatalogStore store = open(NEVER);
    fill(store, 10);
    CatalogState before = store.state();
    disk.killProcess();
    assertThat(open(NEVER).state()).isEqualTo(before);
  }

  @Test
  void anEmptyDirectoryBecomesTheCatalogOfANewGroup() throws IOException {
    assertThat(open(NEVER).state()).isEqualTo(CatalogFixtures.EMPTY);
    assertThat(directory().list()).containsExactly("log-0000000001", SECOND, SNAPSHOT);
  }

  @Test
  void theCatalogOfAnotherGroupIsNotOpened() throws IOException {
    open(NEVER);
    assertThatThrownBy(() -> CatalogFixtures.open(directory(), "other", NEVER))
        .hasMessageContaining("belongs to group g, but this server is configured for group other");
  }

  // ---- compaction

  @Test
  void aLogThatHasGrownIsReplacedByASnapshotAndLosesNothing() throws IOException {
    FileCatalogStore store = open(500);
    fill(store, 50);
    assertThat(store.logBytes()).isLessThan(1000);
    List<String> names = directory().list();
    assertThat(names).hasSize(3).noneMatch(name -> name.endsWith("-0000000001"));
    CatalogState before = store.state();
    disk.killProcess();
    assertThat(open(500).state()).isEqualTo(before);
  }

  /** Rule K2: epochs never decrease, also after compaction and removal of the volume. */
  @Test
  void epochsKeepIncreasingAfterCompactionRemovalAndRestart() throws IOException {
    FileCatalogStore store = open(1); // each change causes a compaction
    execute(store, reserve("vol0", ADD_VOLUME, "r1"));
    execute(store, new Command.WriteVolumeRecord(1, record("vol0", 1)));
    execute(store, new Command.RemoveVolumeRecord(1, "vol0"));
    execute(store, new Command.ReleaseReservation("vol0", 1));
    disk.killProcess();
    store = open(1);
    assertThat(reservationOf(execute(store, reserve("vol0", ADD_VOLUME, "r2"))).epoch())
        .isEqualTo(2);
  }

  // ---- failures of the disk

  @Test
  void aCommandWhoseSyncFailedGetsAnErrorAndTheNextIsDurable() throws IOException {
    FileCatalogStore store = open(NEVER);
    fill(store, 3);
    disk.failNextFlush(LOG);
    assertThatThrownBy(() -> execute(store, reserve("vol0", ADD_VOLUME, "r1")))
        .isInstanceOf(IOException.class);
    // The run retries. The change from its first attempt may already exist.
    assertThat(reservationOf(execute(store, reserve("vol0", ADD_VOLUME, "r1"))).epoch())
        .isEqualTo(1);
    assertThat(directory().list())
        .containsExactly("log-0000000002", "second-snapshot-0000000002", "snapshot-0000000002");
    CatalogState before = store.state();
    disk.powerLoss(new Random(1));
    assertThat(open(NEVER).state()).isEqualTo(before);
  }

  @Test
  void readersSeeOnlyDurableChanges() throws IOException {
    FileCatalogStore store = open(NEVER);
    disk.failNextFlush(LOG);
    disk.failWrites("/catalog/log-0000000002", 0, NEVER);
    assertThatThrownBy(() -> execute(store, reserve("vol0", ADD_VOLUME, "r1")))
        .isInstanceOf(IOException.class);
    assertThatThrownBy(() -> execute(store, new Command.ReadCatalog()))
        .isInstanceOf(IOException.class);
    disk.clearFaults();
    assertThat(((Reply.CatalogRecords) execute(store, new Command.ReadCatalog())).reservations())
        .hasSize(1);
  }

  @Test
  void aFullDiskBlocksChangesUntilSpaceIsFreedButNeverReads() throws IOException {
    FileCatalogStore store = open(NEVER);
    execute(store, new Command.WriteServer(server("a0", 1), 0));
    disk.capacity(1);
    assertThatThrownBy(() -> execute(store, new Command.WriteServer(server("a1", 1), 0)))
        .isInstanceOf(NoSpaceException.class)
        .hasMessageContaining("0 bytes free");
    assertThat(((Reply.CatalogRecords) execute(store, new Command.ReadCatalog())).servers())
        .hasSize(1);
    disk.capacity(NEVER);
    assertThat(execute(store, new Command.WriteServer(server("a1", 1), 0)))
        .isEqualTo(new Reply.Written(1));
    CatalogState before = store.state();
    disk.powerLoss(new Random(2));
    assertThat(open(NEVER).state()).isEqualTo(before);
  }

  /** Rule X11: without the catalog, nothing could be deleted. */
  @Test
  void theCatalogUsesItsReservedSpaceOnAFullDisk() throws IOException {
    disk.capacity(1L << 30);
    Directory reserved = ReserveBackedDirectory.wrap(disk.directory("/server"), 8 << 20);
    Directory other = disk.directory("/other");
    try (AppendFile file = other.openForAppend("file")) {
      file.allocate(other.usableBytes());
    }
    FileCatalogStore store = CatalogFixtures.open(reserved.child("catalog"), "g", 10_000);
    fill(store, 200);
    assertThat(other.usableBytes()).isLessThan(1 << 20);
    CatalogState before = store.state();
    disk.powerLoss(new Random(2));
    assertThat(CatalogFixtures.open(disk.directory("/server/catalog"), "g", NEVER).state())
        .isEqualTo(before);
  }

  @Test
  void nothingIsWrittenAfterTheCatalogWasClosed() throws IOException {
    FileCatalogStore store = open(NEVER);
    store.close();
    assertThatThrownBy(() -> execute(store, reserve("vol0", ADD_VOLUME, "r1")))
        .hasMessageContaining("shutting down");
    assertThat(directory().list()).containsExactly("log-0000000001", SECOND, SNAPSHOT);
  }

  // ---- damage

  @Test
  void aTornTailIsTruncated() throws IOException {
    FileCatalogStore store = open(NEVER);
    fill(store, 5);
    CatalogState before = store.state();
    long length = store.logBytes();
    execute(store, reserve("vol9", ADD_VOLUME, "r1"));
    disk.flipBit(LOG, length + 30, 3);
    disk.killProcess();
    assertThat(open(NEVER).state()).isEqualTo(before);
  }

  @Test
  void damageAnywhereElsePreventsStartupAndChangesNothing() throws IOException {
    FileCatalogStore store = open(NEVER);
    fill(store, 5);
    CatalogState before = store.state();
    disk.killProcess();
    int logBytes = directory().read("log-0000000001").length;
    int lastEntry = logBytes - entryBytes(directory());
    for (int at = 0; at < lastEntry; at++) refusesWithBitFlipped(LOG, at);
    disk.flipBit("/catalog/" + SECOND, 30, 3);
    int snapshotBytes = directory().read(SNAPSHOT).length;
    for (int at = 0; at < snapshotBytes; at++) refusesWithBitFlipped("/catalog/" + SNAPSHOT, at);
    assertThat(open(NEVER).state()).isEqualTo(before);
  }

  @Test
  void aSnapshotThatIsLostOrDamagedIsReplacedByTheSecondOne() throws IOException {
    FileCatalogStore store = open(NEVER);
    fill(store, 5);
    CatalogState before = store.state();
    disk.killProcess();
    disk.flipBit("/catalog/" + SNAPSHOT, 30, 3);
    assertThat(open(NEVER).state()).isEqualTo(before);
    directory().delete("snapshot-0000000002");
    assertThat(open(NEVER).state()).isEqualTo(before);
    assertThat(directory().list()).hasSize(3).contains("snapshot-0000000003");
  }

  @Test
  void aCatalogThatHasLostBothSnapshotsNeverStartsEmpty() throws IOException {
    fill(open(NEVER), 5);
    disk.killProcess();
    open(NEVER); // the log of this generation is still empty
    disk.killProcess();
    directory().delete("snapshot-0000000002");
    directory().delete("second-snapshot-0000000002");
    assertThatThrownBy(() -> open(NEVER))
        .isInstanceOf(DamagedLogException.class)
        .hasMessageContaining("snapshot-0000000002 is missing from /catalog");
  }

  private void refusesWithBitFlipped(String path, int at) throws IOException {
    disk.flipBit(path, at, at % 8);
    TreeMap<String, String> found = content();
    assertThatThrownBy(() -> open(NEVER))
        .as("%s byte %d", path, at)
        .isInstanceOf(IOException.class)
        .hasMessageContaining(path.substring("/catalog/".length()));
    assertThat(content()).isEqualTo(found);
    disk.flipBit(path, at, at % 8);
  }

  @Test
  void aLogWithoutItsSnapshotOrASnapshotWithoutItsLogIsRefused() throws IOException {
    fill(open(NEVER), 5);
    disk.killProcess();
    Directory directory = directory();
    directory.delete(SECOND);
    directory.rename(SNAPSHOT, "elsewhere");
    assertThatThrownBy(() -> open(NEVER))
        .isInstanceOf(DamagedLogException.class)
        .hasMessageContaining("log-0000000001 in /catalog has entries, but " + SNAPSHOT);
    directory.rename("elsewhere", SNAPSHOT);
    directory.rename("log-0000000001", "elsewhere");
    assertThatThrownBy(() -> open(NEVER))
        .isInstanceOf(DamagedLogException.class)
        .hasMessageContaining("log-0000000001 in /catalog is missing");
  }

  // ---- concurrent writers

  @Test
  @Timeout(60)
  void changesThatArriveDuringASyncAreWrittenTogether() throws Exception {
    FileCatalogStore store = open(NEVER);
    CountDownLatch syncing = new CountDownLatch(1);
    CountDownLatch resume = new CountDownLatch(1);
    AtomicInteger syncs = new AtomicInteger();
    disk.beforeEachOperation(operation -> {
      if (!operation.startsWith("flush") || syncs.getAndIncrement() > 0) return;
      syncing.countDown();
      awaitQuietly(resume);
    });
    List<Thread> writers = new ArrayList<>();
    writers.add(writer(store, 0));
    syncing.await();
    for (int i = 1; i <= 20; i++) writers.add(writer(store, i));
    while (store.state().revision() < 21) Thread.sleep(0); // times out
    resume.countDown();
    for (Thread writer : writers) writer.join();
    assertThat(syncs).hasValue(2);
    assertThat(store.state().reservations()).hasSize(21);
  }

  @Test
  @Timeout(60)
  void writersWaitWhenTooManyChangesArePending() throws Exception {
    FileCatalogStore store = open(NEVER);
    CountDownLatch syncing = new CountDownLatch(1);
    CountDownLatch resume = new CountDownLatch(1);
    disk.beforeEachOperation(operation -> {
      if (!operation.startsWith("flush")) return;
      syncing.countDown();
      awaitQuietly(resume);
    });
    List<Thread> writers = new ArrayList<>();
    writers.add(writer(store, 0));
    syncing.await();
    int more = FileCatalogStore.PENDING_MAX + 40;
    for (int i = 1; i <= more; i++) writers.add(writer(store, i));
    while (store.state().revision() <= FileCatalogStore.PENDING_MAX) Thread.sleep(0); // as above
    assertThat(store.state().revision()).isEqualTo(FileCatalogStore.PENDING_MAX + 1);
    resume.countDown();
    for (Thread writer : writers) writer.join();
    assertThat(store.state().reservations()).hasSize(1 + more);
    disk.powerLoss(new Random(3));
    assertThat(open(NEVER).state()).isEqualTo(store.state());
  }

  private static Thread writer(FileCatalogStore store, int i) {
    return Env.system()
        .startVirtualThread(
            "writer " + i,
            () -> {
              try {
                execute(store, reserve("vol" + i, ADD_VOLUME, "r" + i));
              } catch (IOException e) {
                throw new AssertionError(e);
              }
            });
  }

  private static void awaitQuietly(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  @Timeout(60)
  void aSecondReservationIsRefusedEvenBeforeTheFirstIsDurable() throws Exception {
    FileCatalogStore store = open(NEVER);
    List<Reply> replies = new ArrayList<>();
    CountDownLatch syncing = new CountDownLatch(1);
    CountDownLatch resume = new CountDownLatch(1);
    disk.beforeEachOperation(operation -> {
      if (!operation.startsWith("flush")) return;
      syncing.countDown();
      awaitQuietly(resume);
    });
    Thread first = writer(store, 0);
    syncing.await();
    Thread second =
        Env.system()
            .startVirtualThread(
                "second",
                () -> {
                  try {
                    replies.add(execute(store, reserve("vol0", ADD_VOLUME, "other")));
                  } catch (IOException e) {
                    throw new AssertionError(e);
                  }
                });
    resume.countDown();
    first.join();
    second.join();
    assertThat(replies).hasSize(1);
    assertThat(errorCode(replies.getFirst())).isEqualTo(ErrorCode.ALREADY_RUNNING);
  }

  // ----

  private FileCatalogStore open(long logBytesMax) throws IOException {
    return CatalogFixtures.open(directory(), "g", logBytesMax);
  }

  private Directory directory() {
    return disk.directory("/catalog");
  }

  private TreeMap<String, String> content() throws IOException {
    TreeMap<String, String> content = new TreeMap<>();
    for (String name : directory().list()) {
      content.put(name, Arrays.toString(directory().read(name)));
    }
    return content;
  }

  /** Size of the last entry of {@link #fill}. */
  private static int entryBytes(Directory directory) throws IOException {
    CatalogLogFormat.Contents log =
        CatalogLogFormat.read(
            "log", CatalogLogFormat.CatalogFileKind.LOG, 1, directory.read("log-0000000001"));
    return CatalogLogFormat.ENTRY_HEADER_BYTES + log.entries().getLast().body().length;
  }

  private static void fill(FileCatalogStore store, int commands) throws IOException {
    for (int i = 0; i < commands; i++) {
      execute(store, new Command.WriteServer(server("a" + i % 3, i), i / 3));
    }
  }

  private static Reply execute(FileCatalogStore store, Command.ForCatalogLeader command)
      throws IOException {
    return store.decideAndCommit(state -> decide(state, command));
  }
}
