package io.backstay.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.device.FileDirectory;
import io.backstay.model.Bytes;
import io.backstay.model.CatalogVersion;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Env;
import io.backstay.wire.Command;
import io.backstay.wire.NodeInfo;
import io.backstay.wire.Reply;
import java.io.IOException;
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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A catalog with several nodes (rules C5, C6, C7, C11 and C13). */
class CatalogNodeIT {

  private static final String[] THREE = {"c0", "c1", "c2"};

  @TempDir private Path root;

  private static Command write(int number) {
    return new Command.WriteServer(Catalogs.server("a" + number, number), 0);
  }

  @Test
  void oneNodeBecomesThreeThatOutliveTheirLeaderAndThenOneAgain() throws Exception {
    try (Nodes nodes = new Nodes(root)) {
      nodes.done(write(1));
      CatalogVersion single = nodes.records().version();
      nodes.list(3, THREE);

      String leader = nodes.leader();
      nodes.stop(leader);
      nodes.done(write(2));
      nodes.start(leader);
      nodes.awaitSameState(THREE);

      nodes.list(1, "c0");
      nodes.done(write(3));
      nodes.stop("c0");
      nodes.start("c0");
      assertThat(nodes.records().servers()).map(ServerRecord::name).contains("a1", "a2", "a3");
      assertThat(nodes.records().version().history()).isEqualTo(single.history());
      assertThat(nodes.directory("c0").resolve("raft")).doesNotExist();
    }
  }

  @Test
  void aLeaderThatIsCutOffAnswersNeitherReadsNorRefusalsNorChanges() throws Exception {
    try (Nodes nodes = Nodes.three(root)) {
      String leader = nodes.leader();
      nodes.records();
      nodes.isolate(leader);

      Command mayDestroy =
          new Command.CheckDestroyAllowed("vol0", OperationKind.DELETE_POINT, "run", 0, null);
      for (Command command : List.of(mayDestroy, new Command.ReadCatalog(), write(1)))
        assertThat(nodes.askAt(leader, command)).isInstanceOf(Reply.NotLeader.class);

      nodes.done(write(2));
      nodes.reconnect();
      nodes.awaitSameState(THREE);
      assertThat(nodes.records().servers())
          .map(ServerRecord::name)
          .contains("a2")
          .doesNotContain("a1");
    }
  }

  private enum Harm {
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

  @Test
  void aNodeWithLostOrDamagedFilesNeverVotesAsItsFormerSelf() throws Exception {
    try (Nodes nodes = Nodes.three(root)) {
      for (Harm harm : Harm.values()) {
        nodes.done(write(1 + harm.ordinal()));
        nodes.awaitSameState(THREE);
        String victim = nodes.besides(nodes.leader()).getFirst();
        String former = nodes.info(victim).id().orElseThrow();
        nodes.stop(victim);
        harm.inflict(nodes.directory(victim));
        RaftFiles.Inspection seen =
            RaftFiles.inspect(FileDirectory.openOrCreate(nodes.directory(victim)));
        assertThat(seen.damage().isPresent())
            .as("%s: %s", harm, seen)
            .isEqualTo(harm != Harm.ALL_FILES_LOST);

        nodes.start(victim);
        assertThat(nodes.info(victim).id()).as("%s", harm).isNotEqualTo(Optional.of(former));
        nodes.await(
            "a new id",
            () ->
                nodes.info(victim).id().filter(nodes.info(victim).voters()::contains).isPresent()
                    && !nodes.info(victim).voters().contains(former));
        nodes.awaitSameState(THREE);
      }
    }
  }

  @Test
  @Tag("campaign")
  void aDamagedNodeKeepsItsFilesAndMakesNoMajorityWhileThereIsNoLeader() throws Exception {
    try (Nodes nodes = Nodes.three(root)) {
      nodes.done(write(1));
      nodes.close();
      Harm.VOTE_LOST.inflict(nodes.directory("c1"));
      nodes.start("c1");
      nodes.start("c2");

      nodes.await("a candidate", () -> nodes.info("c2").state() == NodeInfo.State.CANDIDATE);
      assertThat(nodes.askAt("c2", write(2))).isInstanceOf(Reply.NotLeader.class);
      assertThat(nodes.info("c1").state()).isEqualTo(NodeInfo.State.DAMAGED);
      assertThat(nodes.directory("c1").resolve("raft/node")).exists();

      nodes.start("c0");
      nodes.awaitSameState(THREE);
    }
  }

  @Test
  @Tag("campaign")
  void aNodeThatWasResetToASnapshotCatchesUpEvenAfterTheLogWasPurged() throws Exception {
    try (Nodes nodes = Nodes.three(root)) {
      String victim = nodes.besides(nodes.leader()).getFirst();
      Path saved = root.resolve("saved");
      for (int changes : new int[] {5, 3000}) {
        nodes.stop(victim);
        assertThat(
                new ProcessBuilder("cp", "-a", nodes.directory(victim).toString(), saved.toString())
                    .start()
                    .waitFor())
            .isZero();
        nodes.start(victim);
        for (int i = 0; i < changes; i++)
          nodes.done(
              i % 2 == 0 ? new Command.RecordRun(run(i)) : new Command.RemoveRun("run" + (i - 1)));
        nodes.awaitSameState(THREE);

        nodes.stop(victim);
        FileDirectory.openOrCreate(root).delete(victim);
        Files.move(saved, nodes.directory(victim));
        nodes.start(victim);
        nodes.awaitSameState(THREE);
      }
      // Together, the entries took 12 MiB.
      try (Stream<Path> files = Files.walk(nodes.directory(nodes.leader()))) {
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
        Catalogs.NOON,
        Optional.empty(),
        Optional.empty(),
        false);
  }

  @Test
  @Tag("campaign")
  void aStandbyThatWasPromotedCanBeElected() throws Exception {
    try (Nodes nodes = Nodes.three(root)) {
      nodes.list(3, "c0", "c1", "c2", "c3");
      assertThat(nodes.info(nodes.leader()).standbys()).map(NodeInfo::nameOf).containsExactly("c3");
      nodes.stop("c2");
      nodes.list(3, "c0", "c1", "c3");

      // Only c3 can now reach a majority.
      nodes.cut("c0", "c1");
      nodes.cut("c0", "c3");
      nodes.cut("c1", "c0");
      nodes.cut("c1", "c3");
      nodes.await("c3 as the leader", () -> nodes.askAt("c3", write(1)) instanceof Reply.Written);
    }
  }

  @Test
  @Tag("campaign")
  void aLeaderWhoseClockIsWrongHandsOver() throws Exception {
    try (Nodes nodes = Nodes.three(root)) {
      String leader = nodes.leader();
      nodes.setClock(leader, Duration.ofMinutes(6));

      nodes.await(
          "another leader",
          () ->
              nodes.besides(leader).stream()
                  .anyMatch(other -> nodes.askAt(other, write(1)) instanceof Reply.Written));
      nodes.awaitSameState(THREE);
    }
  }

  @Test
  @Tag("campaign")
  void underRandomFaultsNoAcknowledgedChangeIsLostAndNoEpochIsGivenTwice() throws Exception {
    long seed = Env.system().random().nextLong();
    Random random = new Random(seed);
    try (Nodes nodes = Nodes.three(root)) {
      Queue<Reservation> given = new ConcurrentLinkedQueue<>();
      AtomicBoolean isOver = new AtomicBoolean();
      List<FutureTask<Void>> clients = new ArrayList<>();
      for (String volume : List.of("vol0", "vol1", "vol2")) {
        clients.add(
            new FutureTask<>(() -> {
              for (int i = 0; !isOver.get(); i++) {
                Reservation held =
                    Catalogs.reserved(
                        nodes.ask(
                            Catalogs.reserve(volume, OperationKind.ADD_VOLUME, volume + "-" + i)));
                given.add(held);
                nodes.done(new Command.ReleaseReservation(volume, held.epoch()));
              }
              return null;
            }));
        Env.system().fork("client", clients.getLast());
      }
      for (int fault = 0; fault < 20; fault++) {
        String victim = random.nextBoolean() ? nodes.leader() : THREE[random.nextInt(3)];
        int kind = random.nextInt(3);
        if (kind == 0) nodes.stop(victim);
        else if (kind == 1) nodes.isolate(victim);
        else nodes.besides(victim).forEach(other -> nodes.cut(victim, other));
        int before = given.size();
        nodes.await("progress with seed " + seed, () -> given.size() > before + 30);
        if (kind == 0) nodes.start(victim);
        nodes.reconnect();
      }
      isOver.set(true);
      for (FutureTask<Void> client : clients) client.get();

      nodes.awaitSameState(THREE);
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
    try (Nodes nodes = Nodes.three(root)) {
      String leader = nodes.leader();
      List<String> others = nodes.besides(leader);
      others.forEach(other -> nodes.cut(other, leader));

      nodes.await(
          "another leader",
          () ->
              others.stream()
                  .anyMatch(other -> nodes.info(other).state() == NodeInfo.State.LEADER));
    }
  }

  /** Each term begins another log segment. */
  @Test
  @Tag("campaign")
  void allNodesRestartTogetherAsThemselves() throws Exception {
    try (Nodes nodes = Nodes.three(root)) {
      List<String> voters = nodes.info("c0").voters();
      for (int round = 1; round <= 3; round++) {
        nodes.done(write(round));
        for (String name : THREE) nodes.stop(name);
        for (String name : THREE) nodes.start(name);
        nodes.awaitSameState(THREE);
      }
      assertThat(nodes.info("c0").voters()).isEqualTo(voters);
      assertThat(nodes.records().servers()).map(ServerRecord::name).contains("a1", "a2", "a3");
    }
  }
}
