package io.backstay.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.device.FileDirectory;
import io.backstay.model.Bytes;
import io.backstay.model.CatalogVersion;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A catalog with several nodes (rules C5, C6, C7, C11 and C13). */
class CatalogNodeIT {

  private static final String[] THREE = {"c0", "c1", "c2"};

  @TempDir private Path root;

  private static Command write(int number) {
    return new Command.WriteServer(CatalogFixtures.server("a" + number, number), 0);
  }

  @Test
  void oneNodeBecomesThreeThatOutliveTheirLeaderAndThenOneAgain() throws Exception {
    try (CatalogCluster catalogCluster = new CatalogCluster(root)) {
      catalogCluster.assertSucceeds(write(1));
      CatalogVersion single = catalogCluster.records().version();
      catalogCluster.setMembers(3, THREE);

      String leader = catalogCluster.leader();
      catalogCluster.stop(leader);
      catalogCluster.assertSucceeds(write(2));
      catalogCluster.start(leader);
      catalogCluster.awaitSameState(THREE);

      catalogCluster.setMembers(1, "c0");
      catalogCluster.assertSucceeds(write(3));
      catalogCluster.stop("c0");
      catalogCluster.start("c0");
      assertThat(catalogCluster.records().servers())
          .map(ServerRecord::name)
          .contains("a1", "a2", "a3");
      assertThat(catalogCluster.records().version().history()).isEqualTo(single.history());
      assertThat(catalogCluster.directory("c0").resolve("raft")).doesNotExist();
    }
  }

  @Test
  void anIsolatedLeaderAnswersNeitherReadsNorInvalidCommandsNorChanges() throws Exception {
    try (CatalogCluster catalogCluster = CatalogCluster.startThreeNodes(root)) {
      String leader = catalogCluster.leader();
      catalogCluster.records();
      catalogCluster.isolate(leader);

      Command mayDestroy =
          new Command.CheckDestroyAllowed("vol0", OperationKind.DELETE_POINT, "run", 0, null);
      for (Command command : List.of(mayDestroy, new Command.ReadCatalog(), write(1)))
        assertThat(catalogCluster.callNode(leader, command)).isInstanceOf(Reply.NotLeader.class);

      catalogCluster.assertSucceeds(write(2));
      catalogCluster.reconnect();
      catalogCluster.awaitSameState(THREE);
      assertThat(catalogCluster.records().servers())
          .map(ServerRecord::name)
          .contains("a2")
          .doesNotContain("a1");
    }
  }

  private enum FileFault {
    ALL_FILES_LOST,
    VOTE_LOST,
    LOG_LOST,
    LOG_DAMAGED,
    SNAPSHOT_LOST,
    SNAPSHOT_DAMAGED;

    void inflict(Path directory) throws IOException {
      switch (this) {
        case ALL_FILES_LOST -> {
          FileDirectory.openOrCreate(directory).delete("raft");
          RaftFiles.createEmpty(FileDirectory.openOrCreate(directory));
        }
        case VOTE_LOST -> Files.delete(find(directory, "raft-meta"));
        case LOG_LOST -> {
          Files.delete(find(directory, "log_inprogress_\\d+"));
          // The snapshot that a clean stop writes holds the same entries.
          Files.delete(find(directory, "snapshot\\.\\d+_\\d+"));
        }
        case LOG_DAMAGED -> flip(find(directory, "log_inprogress_\\d+"));
        case SNAPSHOT_LOST -> Files.delete(find(directory, "snapshot\\.\\d+_\\d+"));
        case SNAPSHOT_DAMAGED -> flip(find(directory, "snapshot\\.\\d+_\\d+"));
      }
    }

    private static Path find(Path directory, String name) throws IOException {
      try (Stream<Path> files = Files.walk(directory.resolve("raft"))) {
        return files
            .filter(file -> file.getFileName().toString().matches(name))
            .findFirst()
            .orElseThrow();
      }
    }

    private static void flip(Path file) throws IOException {
      byte[] content = Files.readAllBytes(file);
      content[50] ^= 1;
      Files.write(file, content);
    }
  }

  private static long recordedCommit(Path node) {
    try {
      return new RaftFiles(FileDirectory.openOrCreate(node)).identity().orElseThrow().committed();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void aNodeWithLostOrDamagedFilesNeverVotesAsItsFormerSelf() throws Exception {
    try (CatalogCluster catalogCluster = CatalogCluster.startThreeNodes(root)) {
      for (FileFault fileFault : FileFault.values()) {
        catalogCluster.assertSucceeds(write(1 + fileFault.ordinal()));
        catalogCluster.awaitSameState(THREE);
        String victim = catalogCluster.nodesExcept(catalogCluster.leader()).getFirst();
        String former = catalogCluster.info(victim).id().orElseThrow();
        // A node detects a lost log by its recorded commit index, which is 0 just after it joins.
        catalogCluster.await(
            "a recorded commit index", () -> recordedCommit(catalogCluster.directory(victim)) > 0);
        catalogCluster.stop(victim);
        fileFault.inflict(catalogCluster.directory(victim));
        RaftFiles.Inspection seen =
            RaftFiles.inspect(FileDirectory.openOrCreate(catalogCluster.directory(victim)));
        assertThat(seen.damage().isPresent())
            .as("%s: %s", fileFault, seen)
            .isEqualTo(fileFault != FileFault.ALL_FILES_LOST);

        catalogCluster.start(victim);
        assertThat(catalogCluster.info(victim).id())
            .as("%s", fileFault)
            .isNotEqualTo(Optional.of(former));
        catalogCluster.await(
            "a new id",
            () ->
                catalogCluster
                        .info(victim)
                        .id()
                        .filter(catalogCluster.info(victim).voters()::contains)
                        .isPresent()
                    && !catalogCluster.info(victim).voters().contains(former));
        catalogCluster.awaitSameState(THREE);
      }
    }
  }

  @Test
  @Tag("campaign")
  void aDamagedNodeKeepsItsFilesAndMakesNoMajorityWhileThereIsNoLeader() throws Exception {
    try (CatalogCluster catalogCluster = CatalogCluster.startThreeNodes(root)) {
      catalogCluster.assertSucceeds(write(1));
      catalogCluster.close();
      FileFault.VOTE_LOST.inflict(catalogCluster.directory("c1"));
      catalogCluster.start("c1");
      catalogCluster.start("c2");

      catalogCluster.await(
          "a candidate",
          () -> catalogCluster.info("c2").state() == CatalogNodeInfo.State.CANDIDATE);
      assertThat(catalogCluster.callNode("c2", write(2))).isInstanceOf(Reply.NotLeader.class);
      assertThat(catalogCluster.info("c1").state()).isEqualTo(CatalogNodeInfo.State.DAMAGED);
      assertThat(catalogCluster.directory("c1").resolve("raft/node")).exists();

      catalogCluster.start("c0");
      catalogCluster.awaitSameState(THREE);
    }
  }

  @Test
  @Tag("campaign")
  void aNodeThatWasResetToASnapshotCatchesUpEvenAfterTheLogWasPurged() throws Exception {
    try (CatalogCluster catalogCluster = CatalogCluster.startThreeNodes(root)) {
      String victim = catalogCluster.nodesExcept(catalogCluster.leader()).getFirst();
      Path saved = root.resolve("saved");
      for (int changes : new int[] {5, 3000}) {
        catalogCluster.stop(victim);
        assertThat(
                new ProcessBuilder(
                        "cp", "-a", catalogCluster.directory(victim).toString(), saved.toString())
                    .start()
                    .waitFor())
            .isZero();
        catalogCluster.start(victim);
        for (int i = 0; i < changes; i++)
          catalogCluster.assertSucceeds(
              i % 2 == 0 ? new Command.RecordRun(run(i)) : new Command.RemoveRun("run" + (i - 1)));
        catalogCluster.awaitSameState(THREE);

        catalogCluster.stop(victim);
        FileDirectory.openOrCreate(root).delete(victim);
        Files.move(saved, catalogCluster.directory(victim));
        catalogCluster.start(victim);
        catalogCluster.awaitSameState(THREE);
      }
      // Together, the entries took 12 MiB.
      try (Stream<Path> files = Files.walk(catalogCluster.directory(catalogCluster.leader()))) {
        assertThat(files.mapToLong(file -> file.toFile().length()).sum()).isLessThan(8 << 20);
      }
    }
  }

  private static OpenRun run(int number) {
    return new OpenRun(
        "id" + number,
        "run" + number,
        "Restore",
        Bytes.of(new byte[8192]),
        CatalogFixtures.NOON,
        Optional.empty(),
        Optional.empty(),
        false);
  }

  /** The leader is cut off before the standby learns that its promotion to voter is committed. */
  @Test
  @Tag("campaign")
  void aStandbyThatWasPromotedCanBeElected() throws Exception {
    try (CatalogCluster catalogCluster = CatalogCluster.startThreeNodes(root)) {
      catalogCluster.withholdCommits("c3");
      catalogCluster.changeMembers(3, "c0", "c1", "c2", "c3");
      assertThat(catalogCluster.info(catalogCluster.leader()).standbys())
          .map(CatalogNodeInfo::nodeNameOfRaftId)
          .containsExactly("c3");
      catalogCluster.stop("c2");
      catalogCluster.changeMembers(3, "c0", "c1", "c3");
      long promotion = catalogCluster.info(catalogCluster.leader()).lastIndex();
      catalogCluster.await(
          "the promotion in c3's log", () -> catalogCluster.info("c3").lastIndex() >= promotion);

      // Only c3 can now reach a majority.
      catalogCluster.cutLink("c0", "c1");
      catalogCluster.cutLink("c0", "c3");
      catalogCluster.cutLink("c1", "c0");
      catalogCluster.cutLink("c1", "c3");
      catalogCluster.await(
          "c3 as the leader",
          () -> catalogCluster.callNode("c3", write(1)) instanceof Reply.Written);
    }
  }

  /** The founder needs the votes of nodes that do not know yet that they are members. */
  @Test
  @Tag("campaign")
  void theChangeToThreeVotersResumesAfterTheFounderRestarts() throws Exception {
    try (CatalogCluster catalogCluster = new CatalogCluster(root)) {
      catalogCluster.dropAppends(
          request -> !request.getInitializing() || hasThreeVoters(request, 1));
      catalogCluster.requestMembers(3, THREE);
      catalogCluster.await(
          "the joint configuration", () -> catalogCluster.info("c0").voters().size() == 3);

      assertChangeResumesAfterRestart(catalogCluster, "c0");
    }
  }

  /** The new nodes restart with a log that ends with the joint configuration. */
  @Test
  @Tag("campaign")
  void theChangeToThreeVotersResumesAfterAllNodesRestart() throws Exception {
    try (CatalogCluster catalogCluster = new CatalogCluster(root)) {
      catalogCluster.dropAppends(request -> hasThreeVoters(request, 0));
      catalogCluster.requestMembers(3, THREE);
      catalogCluster.await(
          "the joint configuration",
          () ->
              Stream.of("c1", "c2")
                  .anyMatch(name -> catalogCluster.info(name).voters().size() == 3));

      assertChangeResumesAfterRestart(catalogCluster, THREE);
    }
  }

  /** Whether the request carries such a configuration. Only a joint one has old voters. */
  private static boolean hasThreeVoters(AppendEntriesRequestProto request, int oldVoters) {
    return request.getEntriesList().stream()
        .map(LogEntryProto::getConfigurationEntry)
        .anyMatch(entry -> entry.getPeersCount() == 3 && entry.getOldPeersCount() == oldVoters);
  }

  private static void assertChangeResumesAfterRestart(
      CatalogCluster catalogCluster, String... names) throws Exception {
    for (String name : names) catalogCluster.stop(name);
    catalogCluster.reconnect();
    for (String name : names) catalogCluster.start(name);

    catalogCluster.assertSucceeds(write(1));
    catalogCluster.awaitMembers(3, THREE);
    catalogCluster.awaitSameState(THREE);
    catalogCluster.stop(catalogCluster.leader());
    catalogCluster.assertSucceeds(write(2));
    assertThat(catalogCluster.records().servers())
        .map(ServerRecord::name)
        .contains("c0", "c1", "c2", "a1", "a2");
  }

  @Test
  @Tag("campaign")
  void aLeaderWhoseClockIsWrongHandsOver() throws Exception {
    try (CatalogCluster catalogCluster = CatalogCluster.startThreeNodes(root)) {
      String leader = catalogCluster.leader();
      catalogCluster.setClock(leader, Duration.ofMinutes(6));

      catalogCluster.await(
          "another leader",
          () ->
              catalogCluster.nodesExcept(leader).stream()
                  .anyMatch(
                      other -> catalogCluster.callNode(other, write(1)) instanceof Reply.Written));
      catalogCluster.awaitSameState(THREE);
    }
  }

  @Test
  @Tag("campaign")
  void underRandomFaultsNoAcknowledgedChangeIsLostAndNoEpochIsIssuedTwice() throws Exception {
    long seed = Env.system().random().nextLong();
    Random random = new Random(seed);
    try (CatalogCluster catalogCluster = CatalogCluster.startThreeNodes(root)) {
      Queue<Reservation> given = new ConcurrentLinkedQueue<>();
      AtomicBoolean isOver = new AtomicBoolean();
      List<FutureTask<Void>> clients = new ArrayList<>();
      for (String volume : List.of("vol0", "vol1", "vol2")) {
        clients.add(
            new FutureTask<>(() -> {
              for (int i = 0; !isOver.get(); i++) {
                Reservation held =
                    CatalogFixtures.reservationOf(
                        catalogCluster.callLeader(
                            CatalogFixtures.reserve(
                                volume, OperationKind.ADD_VOLUME, volume + "-" + i)));
                given.add(held);
                catalogCluster.assertSucceeds(new Command.ReleaseReservation(volume, held.epoch()));
              }
              return null;
            }));
        Env.system().startVirtualThread("client", clients.getLast());
      }
      for (int fault = 0; fault < 20; fault++) {
        String victim = random.nextBoolean() ? catalogCluster.leader() : THREE[random.nextInt(3)];
        int kind = random.nextInt(3);
        if (kind == 0) catalogCluster.stop(victim);
        else if (kind == 1) catalogCluster.isolate(victim);
        else
          catalogCluster
              .nodesExcept(victim)
              .forEach(other -> catalogCluster.cutLink(victim, other));
        int before = given.size();
        catalogCluster.await("progress with seed " + seed, () -> given.size() > before + 30);
        if (kind == 0) catalogCluster.start(victim);
        catalogCluster.reconnect();
      }
      isOver.set(true);
      for (FutureTask<Void> client : clients) client.get();

      catalogCluster.awaitSameState(THREE);
      // A lost change would repeat an epoch, and a change applied twice would skip one.
      given.stream()
          .collect(Collectors.groupingBy(Reservation::volume))
          .forEach((volume, all) ->
              assertThat(all)
                  .as("seed %d", seed)
                  .map(Reservation::epoch)
                  .isEqualTo(LongStream.rangeClosed(1, all.size()).boxed().toList()));
    }
  }

  @Test
  @Tag("campaign")
  void aLeaderThatAcceptsNoConnectionsStepsDown() throws Exception {
    try (CatalogCluster catalogCluster = CatalogCluster.startThreeNodes(root)) {
      String leader = catalogCluster.leader();
      List<String> others = catalogCluster.nodesExcept(leader);
      others.forEach(other -> catalogCluster.cutLink(other, leader));

      catalogCluster.await(
          "another leader",
          () ->
              others.stream()
                  .anyMatch(
                      other -> catalogCluster.info(other).state() == CatalogNodeInfo.State.LEADER));
    }
  }

  /** Each term begins another log segment. */
  @Test
  @Tag("campaign")
  void allNodesRestartTogetherAsThemselves() throws Exception {
    try (CatalogCluster catalogCluster = CatalogCluster.startThreeNodes(root)) {
      List<String> voters = catalogCluster.info("c0").voters();
      for (int round = 1; round <= 3; round++) {
        catalogCluster.assertSucceeds(write(round));
        for (String name : THREE) catalogCluster.stop(name);
        for (String name : THREE) catalogCluster.start(name);
        catalogCluster.awaitSameState(THREE);
      }
      assertThat(catalogCluster.info("c0").voters()).isEqualTo(voters);
      assertThat(catalogCluster.records().servers())
          .map(ServerRecord::name)
          .contains("a1", "a2", "a3");
    }
  }
}
