package io.backstay.pool;

import static io.backstay.pool.TestPool.MIB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.fake.MemoryPoolMounts;
import io.backstay.model.BackstayException;
import io.backstay.model.PoolFileCheckReport;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.NoSpaceException;
import io.backstay.wire.PoolInfo;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Rules Q13 and Q15 to Q17: disks that fail, rot, fill up and return. */
class PoolFaultsIT {
  private static final Pool.CheckProgressListener FAST = (read, file) -> {};

  @AutoClose private TestPool pool = TestPool.create("4+2", 6);

  private void use(String scheme, int disks) throws IOException {
    pool.close();
    pool = TestPool.create(scheme, disks);
  }

  private void overwrite(String name, byte[] content, int offset, int length) throws IOException {
    for (int i = offset; i < offset + length; i++) content[i] ^= 0x55;
    try (BlockDevice file = pool.root.openDevice(name)) {
      file.write(offset, ByteBuffer.wrap(content, offset, length));
      file.flush();
    }
  }

  private void assertContent(String name, byte[] content) throws IOException {
    assertThat(Arrays.mismatch(pool.root.read(name), content)).as(name).isEqualTo(-1);
  }

  private void addDisk(String path) throws Exception {
    pool.mounts.mount(path).capacity(256 * MIB);
    pool.pool.initDisk(path);
    pool.pool.addDisk(path);
  }

  /** Rule Z3. */
  @Test
  void aLinkedFileIsRepairedAndKeepsItsShardsUntilItsLastNameIsDeleted() throws Exception {
    MemoryDisk unreachable = pool.unplug("/d0").getFirst();
    byte[] image = pool.write("image", MIB);
    pool.root.link("link", pool.root, "image");
    pool.root.child("other").link("link", pool.root, "image");
    pool.root.delete("image");
    pool.root.sync();
    pool.mounts.mount("/d0", unreachable);
    pool.restart().awaitHealthy();
    assertThat(pool.root.linkCount("link")).isEqualTo(2);

    pool.root.delete("other");
    pool.root.sync();
    assertThat(pool.restart().scrub().lostStripes()).isZero();
    assertContent("link", image);
    assertThat(pool.shards("/d0")).hasSize(1);

    pool.root.delete("link");
    pool.await(
        "the shards to be removed",
        _ -> {
          try {
            return pool.shards("/d0").isEmpty();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
  }

  @Test
  void aRepairThatKeepsFailingReportsTheReasonUntilItSucceeds() throws Exception {
    MemoryDisk unreachable = pool.unplug("/d0").getFirst();
    byte[] image = pool.write("image", 12 * MIB);
    pool.mounts.beforeEachOperation((path, operation) -> {
      if (path.equals("/d0") && operation.matches("write.*shards/.*"))
        MemoryPoolMounts.fail(new NoSpaceException("/d0 is full"));
    });
    pool.mounts.mount("/d0", unreachable);
    assertThat(pool.await("the failure", info -> !info.failures().isEmpty()).failures())
        .containsExactly("the pool keeps failing to repair: image: /d0 is full");

    pool.mounts.beforeEachOperation((path, operation) -> {});
    pool.await("the repair", info -> info.failures().isEmpty() && info.tolerance() == 2);
    assertContent("image", image);
  }

  @Test
  void aDiskInAnOlderFormatIsNotTakenForABlankOne() throws Exception {
    pool.mounts.mount("/old").capacity(256 * MIB);
    var disk = pool.mounts.createPoolDirectory("/old");
    byte[] label =
        "backstay-metadata 1 crc32c=297bd0aa bytes=2\n{}".getBytes(StandardCharsets.US_ASCII);
    disk.writeAtomically("label", label);
    assertThatThrownBy(() -> pool.pool.initDisk("/old")).hasMessageContaining("not blank");
    assertThatThrownBy(() -> pool.pool.addDisk("/old")).hasMessageContaining("another release");
    assertThat(disk.list()).containsExactly("label");
    assertThat(disk.read("label")).isEqualTo(label);
  }

  @Test
  void aCopyOfADiskIsNotAdded() throws Exception {
    pool.mounts.mount("/d6").capacity(256 * MIB);
    pool.pool.initDisk("/d6");
    pool.mounts.mount("/copy").capacity(256 * MIB);
    DiskLabel.read(pool.mounts.openPoolDirectory("/d6").orElseThrow())
        .orElseThrow()
        .write(pool.mounts.createPoolDirectory("/copy"));
    pool.pool.addDisk("/d6");
    assertThatThrownBy(() -> pool.pool.addDisk("/copy")).hasMessageContaining("a copy");
    pool.unplug("/d6");
    assertThatThrownBy(() -> pool.pool.addDisk("/copy")).hasMessageContaining("a copy");
  }

  @Test
  void aReadOnlyDiskIsNotTriedAtEveryPoll() throws Exception {
    MemoryDisk unreachable = pool.unplug("/d0").getFirst();
    AtomicInteger polls = new AtomicInteger();
    AtomicInteger attempts = new AtomicInteger();
    pool.mounts.beforeEachOperation((path, operation) -> {
      if (!path.equals("/d0")) return;
      if (operation.matches("read.*/label")) polls.incrementAndGet();
      if (!operation.contains("overwrites")) return;
      attempts.incrementAndGet();
      MemoryPoolMounts.fail(new IOException("Read-only file system"));
    });
    pool.mounts.mount("/d0", unreachable);
    pool.await("twenty looks", info -> polls.get() >= 20);
    assertThat(attempts.get()).isBetween(1, 9);
  }

  @Test
  void theFiveStepsReplaceADisk() throws Exception {
    byte[] image = pool.write("image", 3 * MIB + 17);
    pool.unplug("/d2");
    assertThat(pool.pool.info().tolerance()).isEqualTo(1);
    pool.pool.failDisk("/d2", Pool.DataLossPolicy.REFUSED);
    byte[] later = pool.write("later", 70_000);
    assertThat(pool.pool.info().repair().waitingFiles()).isEqualTo(2);

    addDisk("/d2");
    pool.awaitHealthy();

    assertThat(pool.restart().pool.info().disks()).hasSize(6).allMatch(disk -> disk.shards() == 2);
    pool.unplug("/d0", "/d1");
    assertContent("image", image);
    assertContent("later", later);
  }

  @Test
  void smallFilesAreRebuiltSideBySideAndEachIsCountedOnce() throws Exception {
    List<byte[]> diffs = new ArrayList<>();
    for (int i = 0; i < 21; i++) diffs.add(pool.write("diff-" + i, 70_000 + i));
    pool.unplug("/d2");
    pool.pool.failDisk("/d2", Pool.DataLossPolicy.REFUSED);

    addDisk("/d2");
    pool.awaitHealthy();

    pool.await("the count", info -> info.repair().doneFiles() == diffs.size());
    pool.unplug("/d0", "/d1");
    for (int i = 0; i < diffs.size(); i++) assertContent("diff-" + i, diffs.get(i));
  }

  @Test
  void aDiskThatReturnsGetsWhatItMissedAndBringsBackNothingThatWasDeleted() throws Exception {
    byte[] image = pool.write("image", 3 * MIB);
    pool.write("deleted", MIB);
    List<MemoryDisk> unreachable = pool.unplug("/d0", "/d5");
    overwrite("image", image, 100_000, 300_000);
    pool.root.delete("deleted");
    pool.root.writeAtomically("lock", new byte[] {1});
    pool.close();
    pool.mounts.mount("/d5", unreachable.get(0));
    pool.mounts.mount("/d0", unreachable.get(1));

    assertThat(pool.open().root.list()).containsExactly("image", "lock");
    assertContent("image", image);
    pool.awaitHealthy();
    pool.unplug("/d2", "/d3");
    assertContent("image", image);
    pool.await("orphans to go", info -> shardCount("/d0") == 1 && shardCount("/d5") == 1);
  }

  private int shardCount(String path) {
    try {
      return pool.shards(path).size();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void withThreeDisksGoneNothingIsChangedAndAllIsBackWhenOneReturns() throws Exception {
    byte[] image = pool.write("image", MIB);
    pool.unplug("/d0", "/d1");
    overwrite("image", image, 0, 4096);
    MemoryDisk third = pool.unplug("/d2").getFirst();
    pool.await("the halt", info -> pool.halts.get() == 1);
    assertThatThrownBy(() -> pool.root.delete("image")).hasMessageContaining("/d0, /d1, /d2");
    pool.close();

    List<String> changes = new CopyOnWriteArrayList<>();
    pool.mounts.beforeEachOperation((path, operation) -> {
      if (operation.matches("(write|append|create|rename|delete|zero).*")) changes.add(operation);
    });
    pool.start().await("the reason", info -> info.reason().endsWith("/d0, /d1, /d2"));
    assertThatThrownBy(() -> pool.pool.failDisk("/d2", Pool.DataLossPolicy.ACCEPTED))
        .hasMessageContaining("only 3 disks");
    assertThat(changes).isEmpty();

    pool.mounts.mount("/d2", third);
    pool.awaitRoot();
    assertThat(changes).isNotEmpty();
    assertContent("image", image);
  }

  @Test
  void staleDisksDoNotStandInForOneThatHasNewerData() throws Exception {
    byte[] old = pool.write("old", MIB);
    List<MemoryDisk> stale = pool.unplug("/d0", "/d1");
    pool.root.writeAtomically("lock", new byte[] {1});
    pool.write("new", MIB);
    pool.close();
    pool.mounts.mount("/d0", stale.get(0));
    pool.mounts.mount("/d1", stale.get(1));
    MemoryDisk needed = pool.mounts.unplug("/d2");

    pool.start()
        .await("the reason", info -> info.reason().contains("only on disks that are missing"));
    assertThatThrownBy(() -> pool.pool.failDisk("/d2", Pool.DataLossPolicy.REFUSED))
        .isInstanceOf(BackstayException.class);
    pool.pool.failDisk("/d2", Pool.DataLossPolicy.ACCEPTED);

    assertThat(pool.awaitRoot().root.list()).containsExactly("lock", "new", "old");
    assertContent("old", old);
    pool.await("the report", info -> info.repair().lostPaths().equals(List.of("new")));
    assertThatThrownBy(() -> pool.root.read("new")).hasMessageContaining("too few intact shards");

    pool.mounts.mount("/d2", needed);
    pool.pool.addDisk("/d2");
    pool.awaitHealthy();
    assertThat(pool.root.read("new")).hasSize(MIB);
  }

  @Test
  void oneHalfOfAMirrorDoesNotStartIfTheOtherMayHaveGoneOnAlone() throws Exception {
    use("1+1", 2);
    MemoryDisk first = pool.unplug("/d0").getFirst();
    pool.root.writeAtomically("lock", new byte[] {1});
    pool.restart().close();
    MemoryDisk second = pool.mounts.unplug("/d1");
    pool.mounts.mount("/d0", first);

    pool.start()
        .await("the reason", info -> info.reason().contains("only on disks that are missing"));
    pool.mounts.mount("/d1", second);
    assertThat(pool.awaitRoot().root.list()).containsExactly("lock");
  }

  @Test
  void withoutRedundancyLargeWritesWaitUntilTheMissingDisksAreMarkedFailed() throws Exception {
    pool.write("image", MIB);
    pool.unplug("/d0");
    pool.root.requireSpace(MIB);
    pool.unplug("/d1");
    assertThat(pool.pool.info().state()).isEqualTo(PoolInfo.State.RESTORE_ONLY);
    assertThatThrownBy(() -> pool.root.requireSpace(MIB)).isInstanceOf(NoRedundancyException.class);
    pool.root.writeAtomically("hold", new byte[] {1});
    assertThatThrownBy(() -> pool.pool.failDisk("/d2", Pool.DataLossPolicy.ACCEPTED))
        .isInstanceOf(BackstayException.class);

    pool.pool.failDisk("/d0", Pool.DataLossPolicy.REFUSED);
    pool.pool.failDisk("/d1", Pool.DataLossPolicy.REFUSED);
    pool.root.requireSpace(MIB);
  }

  @Test
  void aReadAnswersFromTheOtherShardsAndRepairsTheBadUnits() throws Exception {
    byte[] image = pool.write("image", MIB);
    String shard = pool.shards("/d0").getFirst();
    for (int disk = 0; disk < 6; disk++)
      pool.corrupt("/d" + disk, shard, 4096 + disk / 2 * StripeUnitBuffer.BYTES);
    assertThat(pool.pool.verifyFile("image", FAST).shards())
        .allMatch(checked ->
            checked.state() == PoolFileCheckReport.ShardState.CORRUPT
                && checked.detail().contains("expected"));

    assertContent("image", image);

    assertThat(pool.pool.verifyFile("image", FAST).shards())
        .allMatch(checked -> checked.state() == PoolFileCheckReport.ShardState.OK);
    assertThat(pool.pool.info().disks())
        .allMatch(disk -> disk.state() == PoolInfo.DiskState.SUSPECT);
  }

  @Test
  void aRepairedShardHasTheChecksumThatItHadBefore() throws Exception {
    pool.write("image", MIB);
    List<Integer> before =
        pool.pool.verifyFile("image", FAST).shards().stream()
            .map(PoolFileCheckReport.Shard::crc32c)
            .toList();
    pool.corrupt("/d0", pool.shards("/d0").getFirst(), 4096);

    List<PoolFileCheckReport.Shard> repaired = pool.pool.repairFile("image", FAST).shards();

    assertThat(repaired)
        .anyMatch(shard -> shard.state() == PoolFileCheckReport.ShardState.REPAIRED);
    assertThat(repaired).map(PoolFileCheckReport.Shard::crc32c).isEqualTo(before);
  }

  @Test
  void aScrubFindsAFlippedBitInEachKindOfFile() throws Exception {
    byte[] image = pool.write("image", MIB);
    pool.restart().root.writeAtomically("small", new byte[100]);
    for (String kind : List.of("label", "label-copy", "table-.*", "journal-.*", "shards/.*")) {
      pool.root.writeAtomically("small", new byte[100]);
      // Each scrub adds a metadata table to the pool. Merge the tables now, because a background
      // merge would rewrite the corrupted file before the scrub reads it.
      pool.pool.requireOpen().runMaintenance();
      String file =
          pool.files("/d3").stream().filter(name -> name.matches(kind)).findFirst().orElseThrow();
      pool.corrupt("/d3", file, 20);
      assertThat(pool.scrub().repairedUnits()).as(kind).isEqualTo(1);
      assertThat(pool.scrub().repairedUnits()).as(kind).isZero();
    }
    assertThat(pool.scrub().fileBytes()).isEqualTo(pool.pool.totalStripedFileBytes());
    assertContent("image", image);
  }

  @Test
  void aLostTableIsReplacedWithoutAScrub() throws Exception {
    pool.write("image", MIB);
    pool.restart().close();
    String table =
        pool.files("/d0").stream()
            .filter(name -> name.startsWith("table-"))
            .findFirst()
            .orElseThrow();
    pool.mounts.openPoolDirectory("/d0").orElseThrow().delete(table);
    pool.open();
    pool.await("a new copy", info -> has("/d0", table));
  }

  private boolean has(String path, String file) {
    try {
      return pool.files(path).contains(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void deletedAndTruncatedShardsAreNeverReadAsZeroes() throws Exception {
    byte[] image = pool.write("image", 9 * MIB);
    String[] shard = pool.shards("/d0").getFirst().split("/");
    pool.close();
    pool.mounts
        .openPoolDirectory("/d0")
        .orElseThrow()
        .child(shard[0])
        .child(shard[1])
        .delete(shard[2]);
    try (AppendFile file =
        pool.mounts
            .openPoolDirectory("/d1")
            .orElseThrow()
            .child(shard[0])
            .child(shard[1])
            .openForAppend(shard[2])) {
      file.truncate(30_000);
    }
    pool.open();
    assertContent("image", image);
    assertThat(pool.scrub().lostStripes()).isZero();
    pool.awaitHealthy();
    pool.unplug("/d2", "/d3");
    assertContent("image", image);
  }

  @Test
  void aStripeWithTooFewUnitsIsReportedAndKeptUntilItIsOverwritten() throws Exception {
    byte[] image = pool.write("image", MIB);
    String shard = pool.shards("/d0").getFirst();
    for (int disk = 0; disk < 3; disk++) pool.corrupt("/d" + disk, shard, 5000);

    assertThat(pool.pool.repairFile("image", FAST).lostStripes()).isEqualTo(1);
    assertThatThrownBy(() -> pool.root.read("image")).hasMessageContaining("pool:/image");
    pool.restart().await("the report", info -> info.repair().lostPaths().equals(List.of("image")));
    pool.root.link("link", pool.root, "image");
    pool.await("both names", info -> info.repair().lostPaths().equals(List.of("image", "link")));
    assertThat(pool.pool.info().repair().lostFiles()).isOne();
    pool.root.delete("link");
    pool.await("one name", info -> info.repair().lostPaths().equals(List.of("image")));

    overwrite("image", image, 0, 4 * StripeUnitBuffer.BYTES);
    pool.awaitHealthy();
    assertContent("image", image);
  }

  @Test
  void aDrainMovesEveryShardWhileTheFileIsWrittenAndNeverLowersTheRedundancy() throws Exception {
    byte[] image = pool.write("image", 6 * MIB);
    assertThatThrownBy(() -> pool.pool.drainDisk("/d1")).hasMessageContaining("only 5 others");
    addDisk("/spare");
    pool.pool.drainDisk("/d1");
    Random random = new Random(1);
    while (pool.pool.info().disks().size() > 6) {
      assertThat(pool.pool.info().tolerance()).isEqualTo(2);
      if (pool.shards("/d1").isEmpty())
        pool.await("the disk to leave", info -> info.disks().size() == 6);
      else overwrite("image", image, random.nextInt(5 * MIB), 70_000);
    }
    assertThat(pool.scrub().repairedUnits()).isZero();
    pool.close();
    List.of("/d1", "/d2", "/d3").forEach(pool.mounts::unplug);
    pool.own = new MemoryDisk();
    pool.open();
    assertContent("image", image);
  }

  @Test
  void aSpareDiskTakesTheShardsOfAMissingOne() throws Exception {
    byte[] image = pool.write("image", MIB);
    addDisk("/spare");
    pool.unplug("/d4");
    assertThat(pool.pool.info().repair().waitingFiles()).isEqualTo(1);
    pool.pool.expediteRepair();
    pool.await("the rebuild", info -> pool.disk("/d4").shards() == 0);
    pool.pool.failDisk("/d4", Pool.DataLossPolicy.REFUSED);
    pool.awaitHealthy();
    pool.unplug("/d0", "/d1");
    assertContent("image", image);
  }

  @Test
  void badDisksAreRefusedByNameAndLeftUnchanged() throws Exception {
    pool.mounts.mount("/used").directory("/").writeAtomically("letter", new byte[1]);
    try (TestPool other = TestPool.create("1+0", 1)) {
      other.close();
      pool.mounts.mount("/foreign", other.mounts.unplug("/d0"));
    }
    MemoryDisk older = pool.mounts.disk("/d4").copy();
    pool.restart().pool.failDisk("/d5", Pool.DataLossPolicy.REFUSED);
    pool.unplug("/d4");
    pool.mounts.mount("/d4", older);
    List<String> changes = new CopyOnWriteArrayList<>();
    Map<String, String> reasons =
        Map.of(
            "/none",
            "mounted",
            "/used",
            "blank",
            "/foreign",
            "another pool",
            "/d5",
            "given up",
            "/d4",
            "older copy");
    pool.mounts.beforeEachOperation((path, operation) -> {
      if (reasons.containsKey(path)
          && operation.matches("(write|append|create|rename|delete|zero).*"))
        changes.add(path + operation);
    });

    reasons.forEach((path, reason) -> {
      assertThatThrownBy(() -> pool.pool.initDisk(path)).hasMessageContainingAll(path, reason);
      assertThatThrownBy(() -> pool.pool.addDisk(path))
          .isInstanceOf(BackstayException.class)
          .hasMessageContaining(path);
    });
    assertThat(pool.restart().disk("/d4").detail()).contains("older copy");
    assertThat(changes).isEmpty();
  }

  @Test
  void oneFullDiskIsAFullPoolAndDeletingFreesSpace() throws Exception {
    byte[] image = pool.write("image", MIB);
    pool.write("old", 32 * MIB);
    Directory others = pool.mounts.disk("/d3").directory("/others");
    try (AppendFile file = others.openForAppend("file")) {
      file.allocate(others.usableBytes());
    }
    assertThatThrownBy(() -> pool.root.requireSpace(MIB)).isInstanceOf(NoSpaceException.class);
    assertThatThrownBy(() -> pool.write("new", 24 * MIB)).isInstanceOf(NoSpaceException.class);
    assertThat(pool.scrub().lostStripes()).isZero();
    overwrite("image", image, 0, 4096);

    pool.root.delete("new");
    pool.root.delete("old");
    pool.root.requireSpace(MIB);
    assertThat(pool.restart().pool.info().state()).isEqualTo(PoolInfo.State.HEALTHY);
    assertContent("image", image);
  }

  @Test
  void aDiskThatHangsIsLeftOutAndReturnsWhenItAnswersAgain() throws Exception {
    byte[] image = pool.write("image", MIB);
    CompletableFuture<Void> answers = new CompletableFuture<>();
    pool.impatient = true;
    pool.mounts.beforeEachOperation((path, operation) -> {
      if (path.equals("/d1") && operation.startsWith("write")) answers.join();
    });
    overwrite("image", image, 0, MIB / 2);
    pool.impatient = false;
    assertThat(pool.disk("/d1").detail()).contains("has not answered");
    overwrite("image", image, 4096, MIB / 2);

    answers.complete(null);
    pool.awaitHealthy();
    pool.unplug("/d0", "/d2");
    assertContent("image", image);
  }

  @Test
  void aMissingDiskSaysThatAnotherOneHasTakenItsMountPoint() throws Exception {
    pool.mounts.mount("/d0", pool.unplug("/d0", "/d1").getLast());

    pool.await(
        "the reason",
        info ->
            info.disks().stream().anyMatch(disk -> disk.detail().equals(MountPointRegistry.TAKEN)));
  }

  @Test
  void aNewDiskShowsItsSmartWarningOrWhyThatIsUnknown() throws Exception {
    pool.mounts.hideSmart("/d6");
    pool.mounts.warn("/d7", "bad sectors");
    addDisk("/d6");
    addDisk("/d7");

    pool.await(
        "SMART data of every disk",
        info -> info.disks().stream().noneMatch(disk -> disk.detail().endsWith("not read yet")));

    assertThat(pool.disk("/d7").state()).isEqualTo(PoolInfo.DiskState.SUSPECT);
    assertThat(pool.disk("/d7").detail()).isEqualTo("bad sectors");
    assertThat(pool.disk("/d6").detail()).isEqualTo("SMART unknown: it is asleep");
    assertThat(pool.disk("/d0").detail()).isEmpty();
  }

  @Test
  void aThinFileOfSeveralTibIsCheckedWithoutReadingItsHoles() throws Exception {
    try (BlockDevice file = pool.root.createDevice("thin", 4L << 40)) {
      file.write(3L << 40, ByteBuffer.wrap(new byte[] {1}));
      file.flush();
      file.zero(0, 2L << 40);
      assertThat(file.nextDataOffset(0)).isEqualTo(3L << 40);
    }
    pool.pool.failDisk("/d0", Pool.DataLossPolicy.REFUSED);
    addDisk("/d0");
    pool.awaitHealthy();
    assertThat(pool.scrub().readBytes()).isEqualTo(6 * StripeUnitBuffer.BYTES);
  }

  @Test
  void manyNamesSurviveCheckpointsMergesAndAReturningDisk() throws Exception {
    Directory volume = pool.root.child("volume");
    MemoryDisk unreachable = pool.unplug("/d0").getFirst();
    SortedSet<String> names = new TreeSet<>();
    for (int i = 0; i < 4000; i++) {
      try (AppendFile file = volume.openForAppend("file-" + i)) {
        file.append(ByteBuffer.allocate(i % 2000));
      }
      names.add("file-" + i);
      if (i % 3 == 0 && names.remove("file-" + i / 2)) volume.delete("file-" + i / 2);
      if (i == 3000) pool.mounts.mount("/d0", unreachable);
    }
    pool.awaitHealthy();
    pool.restart().unplug("/d1", "/d2");

    assertThat(pool.root.child("volume").list()).isEqualTo(List.copyOf(names));
    assertThat(pool.root.child("volume").sizeBytes("file-3999")).isEqualTo(1999);
    assertThat(pool.pool.listFiles("", Optional.of("volume/file-3997"), 2))
        .containsExactly("volume/file-3998", "volume/file-3999");
    assertThat(pool.scrub().repairedUnits()).isZero();
    pool.root.delete("volume");
    assertThat(pool.restart().root.list()).isEmpty();
  }
}
