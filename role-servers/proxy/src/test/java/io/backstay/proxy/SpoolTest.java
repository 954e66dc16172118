package io.backstay.proxy;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.chain.Diff;
import io.backstay.chain.Snap;
import io.backstay.diff.DiffDraft;
import io.backstay.fake.ManualEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Bytes;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.proxy.IntervalConverter.ConvertedDiff;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

class SpoolTest {
  private static final List<String> ARCHIVES = List.of("a0");
  private static final LogSession SESSION =
      new LogSession(1, new SessionUuid(1, 2), Optional.of(0L), 0);
  private static final int BACKLOG = Spool.BOOKMARK_INTERVAL + 10;
  private final MemoryDisk disk = new MemoryDisk();

  /**
   * Rule X2, invariant 6. Regression test: the deletion of the sidecar was durable, but the
   * deletion of the wdiff was not.
   */
  @Test
  void aLossOfPowerLeavesNoWdiffWithoutItsSidecar() throws IOException {
    Random random = new Random(1);
    for (int i = 0; i < 100; i++) {
      Spool spool = Spool.open("vol0", directory(), Env.system());
      add(spool, 2L * i);
      SpooledDiff delivered = next(spool, "a0");
      spool.markDelivered(delivered, "a0", ARCHIVES);
      disk.powerLoss(random);
      assertThat(withoutSidecar()).isEmpty();
    }
  }

  /**
   * Rule X1: a storage that did not get the answer may send the same log again during the deletion.
   */
  @Test
  void aDiffThatArrivesAgainDuringItsDeletionIsIntact() throws Exception {
    Spool spool = Spool.open("vol0", directory(), Env.system());
    add(spool, 6);
    List<Thread> again = new ArrayList<>();
    disk.beforeEachOperation(operation -> {
      if (!operation.startsWith("delete") || !operation.endsWith(".wdiff")) return;
      disk.beforeEachOperation(_ -> {});
      again.add(Thread.ofVirtual().start(() -> addAgain(spool, 6)));
      // Until the diff has been added or its thread is blocked.
      while (again.getFirst().isAlive() && again.getFirst().getState() != Thread.State.WAITING)
        Thread.onSpinWait();
    });
    spool.markDelivered(next(spool, "a0"), "a0", ARCHIVES);
    again.getFirst().join();
    assertThat(withoutSidecar()).isEmpty();
    assertThat(spool.files().sidecar(next(spool, "a0").id()).endCut()).isEqualTo(cut(7));
    spool.files().open(next(spool, "a0")).close();
  }

  /** Rule X2. Regression test: after a disk error, the diff was kept but never offered again. */
  @Test
  void aDiffThatCannotBeQuarantinedIsOfferedAgain() throws IOException {
    Spool spool = Spool.open("vol0", directory(), Env.system());
    add(spool, 6);
    SpooledDiff refused = next(spool, "a0");
    disk.failNextFlush("/spool");
    assertThatThrownBy(() -> spool.markRejected(refused, "a0", ARCHIVES))
        .isInstanceOf(IOException.class);
    assertThat(next(spool, "a0")).isEqualTo(refused);
    spool.markRejected(refused, "a0", ARCHIVES);
    assertThat(spool.files().quarantineCount()).isEqualTo(1);
  }

  /** Administrators delete the file manually. Regression test: status kept showing it forever. */
  @Test
  void aQuarantinedDiffIsKeptUntilItIsDeletedManually() throws IOException {
    Spool spool = Spool.open("vol0", directory(), Env.system());
    add(spool, 6);
    SpooledDiff refused = next(spool, "a0");
    spool.markRejected(refused, "a0", ARCHIVES);
    String name = "aside-" + refused.diff().fileName();
    assertThat(directory().list()).containsExactly(name);
    spool = Spool.open("vol0", directory(), Env.system());
    assertThat(spool.files().quarantineCount()).isEqualTo(1);
    assertThat(spool.nextToSend("a0")).isEmpty();
    directory().delete(name);
    assertThat(spool.files().quarantineCount()).isZero();
  }

  /** Regression test: the whole spool failed to open, so none of the volume's diffs were sent. */
  @Test
  void aPermanentlyUnreadableFileDoesNotBlockTheOthers() throws IOException {
    Spool spool = Spool.open("vol0", directory(), Env.system());
    add(spool, 6);
    add(spool, 8);
    SpooledDiff bad = next(spool, "a0");
    disk.failReads("/spool/" + bad.id().sidecarName(), 0, Long.MAX_VALUE);
    ManualEnv time = new ManualEnv(Instant.EPOCH, 1);
    Spool again = Spool.open("vol0", directory(), time);
    assertThatThrownBy(() -> again.find(bad.id()))
        .as("it may be read a moment later")
        .isInstanceOf(IOException.class);
    time.advance(Duration.ofMinutes(2));
    assertThat(again.find(bad.id())).isEmpty();
    assertThat(again.lostCount()).isEqualTo(1);
    assertThat(next(again, "a0").id().gid()).isEqualTo(9);
    assertThat(directory().list())
        .contains("damaged-" + bad.diff().fileName(), "damaged-" + bad.id().sidecarName());
    assertThat(open().count()).isEqualTo(1);
  }

  /** Otherwise the storage would be told that the proxy has the diff, and would release its log. */
  @Test
  void aDiffThatWasDamagedDuringARestartDoesNotCountAsStored() throws IOException {
    Spool spool = open();
    for (int gid = 0; gid < 2; gid++) add(spool, gid);
    directory().writeAtomically(next(spool, "a0").diff().fileName(), new byte[100]);
    directory().writeAtomically(new DiffId(1, 2).sidecarName(), new byte[100]);
    spool = open();
    assertThat(spool.find(new DiffId(1, 1))).isEmpty();
    assertThat(spool.newestCut(SESSION)).isEmpty();
    assertThat(spool.lostCount()).isEqualTo(2);
    assertThat(spool.bytes()).isZero();
    assertThat(directory().list()).hasSize(4).allMatch(name -> name.startsWith("damaged-"));
  }

  /** Rule G1. */
  @Test
  void aRestartReadsNoSidecarAndSendsNewDiffsBeforeTheAcknowledgedOnes() throws IOException {
    backlogForA1();
    List<String> reads = new ArrayList<>();
    disk.beforeEachOperation(operation -> {
      if (operation.startsWith("read") && operation.endsWith(".side")) reads.add(operation);
    });
    Spool spool = open();
    assertThat(reads).isEmpty();
    assertThat(spool.nextToSend("a0")).contains(new DiffId(1, Spool.BOOKMARK_INTERVAL + 1));
    assertThat(spool.backlog("a0").oldest()).contains(cut(Spool.BOOKMARK_INTERVAL + 1).time());
    assertThat(spool.backlog("a1"))
        .isEqualTo(new Spool.Backlog(BACKLOG, 8192L * BACKLOG, Optional.of(cut(1).time())));
  }

  /** Rule G1: the archive may have been rolled back since the bookmark was written. */
  @Test
  void noDiffIsDeletedBasedOnABookmarkAlone() throws IOException {
    backlogForA1();
    Spool spool = open();
    assertThat(deliverAll(spool, "a1")).isEqualTo(BACKLOG);
    assertThat(spool.count()).isEqualTo(BACKLOG);
    assertThat(spool.archivedUpTo(1, BACKLOG)).isZero();
    spool.markMissingAtArchive("a0", new DiffId(1, 1));
    assertThat(spool.nextToSend("a0")).contains(new DiffId(1, 1));
    assertThat(deliverAll(spool, "a0")).isEqualTo(BACKLOG);
    assertThat(directory().list()).isEmpty();
  }

  @Test
  void aWrongOrDamagedBookmarkSkipsNoDiff() throws IOException {
    for (String content : List.of("1-999998-999999.side", "garbage", "")) {
      Spool spool = open();
      for (int gid = 0; gid < 3; gid++) add(spool, gid);
      directory().writeAtomically("bookmark-a0", content.getBytes(US_ASCII));
      assertThat(deliverAll(open(), "a1")).isEqualTo(3);
      spool = open();
      assertThat(deliverAll(spool, "a0") + deliverAll(spool, "a1")).isEqualTo(6);
      assertThat(directory().list()).isEmpty();
    }
  }

  /** a0 has all diffs, and a1 has none. */
  private void backlogForA1() throws IOException {
    Spool spool = open();
    for (int gid = 0; gid < BACKLOG; gid++) add(spool, gid);
    deliverAll(spool, "a0");
  }

  private static int deliverAll(Spool spool, String archive) throws IOException {
    int count = 0;
    for (; spool.nextToSend(archive).isPresent(); count++)
      spool.markDelivered(next(spool, archive), archive, List.of("a0", "a1"));
    return count;
  }

  private Spool open() throws IOException {
    return Spool.open("vol0", directory(), Env.system());
  }

  private static SpooledDiff next(Spool spool, String archive) throws IOException {
    return spool.find(spool.nextToSend(archive).orElseThrow()).orElseThrow();
  }

  private static void addAgain(Spool spool, long gid) {
    try {
      add(spool, gid);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Directory directory() {
    return disk.directory("/spool");
  }

  private Set<String> withoutSidecar() throws IOException {
    List<String> names = directory().list();
    Set<String> wdiffs = new HashSet<>();
    for (String name : names)
      Diff.parseFileName(name).ifPresent(diff -> wdiffs.add(diff.formatGids()));
    for (String name : names) DiffSidecar.parseGidsFromFileName(name).ifPresent(wdiffs::remove);
    return wdiffs;
  }

  private static void add(Spool spool, long gid) throws IOException {
    ByteBuffer content = BufferPool.allocateAligned(8192);
    int[] checksums = Payload.checksumsOf(content.duplicate());
    ByteBuffer bytes =
        ByteBuffer.allocate(Integer.BYTES * checksums.length).order(ByteOrder.LITTLE_ENDIAN);
    for (int checksum : checksums) bytes.putInt(checksum);
    DiffSidecar sidecar =
        new DiffSidecar(
            "vol0",
            SESSION,
            Snap.clean(gid),
            Snap.clean(gid + 1),
            cut(gid),
            List.of(cut(gid + 1)),
            false,
            1 << 20,
            1,
            ARCHIVES,
            content.remaining(),
            Bytes.of(new byte[0]),
            Bytes.of(bytes.array()));
    try (DiffDraft draft = spool.files().createDraft(BufferPool.allocateAligned(8192))) {
      draft.write(content);
      spool.add(new ConvertedDiff(sidecar, sidecar.toDiff(true), draft));
    }
  }

  private static Cut cut(long gid) {
    return RecordFixtures.cut(
        1,
        10 * gid,
        gid,
        Instant.parse("2026-11-21T08:00:00Z").plusSeconds(gid),
        Optional.empty(),
        false,
        Optional.empty());
  }
}
