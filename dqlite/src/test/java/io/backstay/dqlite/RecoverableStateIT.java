package io.backstay.dqlite;

import static io.backstay.dqlite.NodeDirectoryBuilder.newest;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.dqlite.RecoverableState.Completeness;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RecoverableStateIT {
  @TempDir Path directory;
  private NodeDirectoryBuilder one;
  private NodeDirectoryBuilder two;
  private NodeDirectoryBuilder three;

  @BeforeEach
  void nodes() {
    one = new NodeDirectoryBuilder(directory, 1);
    two = new NodeDirectoryBuilder(directory, 2);
    three = new NodeDirectoryBuilder(directory, 3);
  }

  /** A leader begins its term with a new entry, and often with a new segment. */
  @Test
  void anOpenSegmentMayBeginWithANewTerm() throws IOException {
    one.closedSegment(1, 9, 1).openSegment(3, 10, 2, 2);
    assertThat(newest(one).endPosition()).isEqualTo(new RaftPosition(2, 11));
    assertThat(newest(one).entries()).hasSize(11);
  }

  /** The first node lost its leadership and continued to write without a majority. */
  @Test
  void aLaterTermIsNewerThanALongerLog() throws IOException {
    one.closedSegment(1, 20, 1);
    two.closedSegment(1, 10, 1).closedSegment(11, 12, 2);
    assertThat(newest(one, two).endPosition()).isEqualTo(new RaftPosition(2, 12));
    assertThat(newest(one, two).newestCopies())
        .extracting(NodeDirectoryCopy::directory)
        .containsExactly(two.directory());
  }

  /** The third node was recovered alone; then the other two were restarted. */
  @Test
  void oldNodesThatKeptRunningAfterARecoveryAreADifferentCluster() throws Exception {
    three.closedSegment(1, 20, 1);
    ClusterConfiguration alone = new ClusterConfiguration(List.of(NodeDirectoryBuilder.member(3)));
    Path made =
        ClusterRebuilder.write(newest(three), alone, directory.resolve("ready"))
            .getFirst()
            .directory();
    one.closedSegment(1, 20, 1);
    NodeDirectoryCopy recovered = NodeDirectoryReader.read(made);
    assertThat(
            RecoverableState.assemble(List.of(one.read(), recovered))
                .orElseThrow()
                .detectSplitCluster())
        .isEmpty();
    one.closedSegment(21, 90, 5000);
    two.closedSegment(1, 15, 1);
    RecoverableState recoverableState =
        RecoverableState.assemble(List.of(one.read(), two.read(), recovered)).orElseThrow();
    assertThat(recoverableState.completeness()).isEqualTo(Completeness.SPLIT);
    assertThat(recoverableState.detectSplitCluster().orElseThrow().old())
        .extracting(NodeDirectoryCopy::directory)
        .containsExactly(one.directory());
    assertThatThrownBy(recoverableState::requireOneCluster)
        .hasMessageContaining("two different clusters");
  }

  @Test
  void aLongerLogOfAnUnrelatedClusterIsNeverChosen() throws IOException {
    RaftSegmentBuilder unrelated = new RaftSegmentBuilder();
    for (int index = 11; index <= 40; index++)
      unrelated.add(1, DqliteLogEntry.COMMAND, NodeDirectoryBuilder.data(index + 100, 1));
    one.closedSegment(1, 10, 1).write("%016d-%016d".formatted(11, 40), unrelated.toBytes());
    two.closedSegment(1, 20, 1);
    three.closedSegment(1, 20, 1);

    RecoverableState recoverableState = newest(one, two, three);

    assertThat(recoverableState.completeness()).isEqualTo(Completeness.SPLIT);
    assertThat(recoverableState.detectSplitCluster().orElseThrow().index()).isEqualTo(11);
    assertThatThrownBy(recoverableState::requireOneCluster)
        .hasMessageContaining("two different clusters");
  }

  @Test
  void aMajorityOfVotersHasAllThatWasAcknowledged() throws IOException {
    one.closedSegment(1, 20, 1);
    two.closedSegment(1, 25, 1);
    assertThat(newest(one, two).completeness()).isEqualTo(Completeness.ALL);
    assertThat(newest(two).completeness()).isEqualTo(Completeness.UNKNOWN);
  }

  /** LXD has no info file. */
  @Test
  void aCopyWithoutInfoIsNamedByItsAddress() throws IOException {
    one.closedSegment(1, 20, 1).delete("info.yaml");
    assertThat(newest(one).intactVoters()).isEmpty();
    Path named = directory.resolve(NodeDirectoryBuilder.member(1).address());
    Files.move(one.directory(), named);
    RecoverableState recoverableState =
        RecoverableState.assemble(List.of(NodeDirectoryReader.read(named))).orElseThrow();
    assertThat(recoverableState.intactVoters()).containsExactly(NodeDirectoryBuilder.member(1));
  }

  @Test
  void aCopyWithoutItsEndProvesNothing() throws IOException {
    one.closedSegment(1, 20, 1).truncate("0000000000000001-0000000000000020", 500);
    two.closedSegment(1, 15, 1);
    assertThat(newest(one, two).completeness()).isEqualTo(Completeness.UNKNOWN);
    three.closedSegment(1, 20, 1);
    assertThat(newest(one, two, three).completeness()).isEqualTo(Completeness.ALL);
    assertThat(newest(one, three).intactVoters())
        .as("all that is missing in the first copy is in the other one")
        .hasSize(2);
  }

  @Test
  void aMissingPartComesFromAnotherNode() throws IOException {
    one.closedSegment(1, 5, 1).closedSegment(6, 9, 1).closedSegment(10, 20, 1);
    one.delete("0000000000000006-0000000000000009");
    two.closedSegment(1, 12, 1);
    RecoverableState recoverableState = newest(one, two);
    assertThat(recoverableState.endPosition()).isEqualTo(new RaftPosition(1, 20));
    assertThat(recoverableState.entries()).hasSize(20);
    assertThat(recoverableState.completeness()).isEqualTo(Completeness.ALL);
  }

  /** Otherwise dqlite reports "closed segment is past last snapshot" and does not start. */
  @Test
  void aSegmentPastTheLastSnapshotGetsTheSnapshotOfAnotherNode() throws IOException {
    one.snapshot(1, 5).closedSegment(12, 20, 1);
    two.snapshot(1, 14);
    RecoverableState recoverableState = newest(one, two);
    assertThat(recoverableState.endPosition()).isEqualTo(new RaftPosition(1, 20));
    assertThat(recoverableState.snapshot().orElseThrow().index()).isEqualTo(14);
    assertThat(recoverableState.entries()).hasSize(6);
    assertThat(recoverableState.completeness()).isEqualTo(Completeness.ALL);
  }

  @Test
  void theLossIsReportedIfThereIsNoOtherNode() throws IOException {
    one.of(1).snapshot(1, 5).closedSegment(12, 20, 1);
    RecoverableState recoverableState = newest(one);
    assertThat(recoverableState.endPosition()).isEqualTo(new RaftPosition(1, 5));
    assertThat(recoverableState.copyAfterLogGap()).isPresent();
    assertThat(recoverableState.completeness()).isEqualTo(Completeness.INCOMPLETE);
  }

  /** The library itself would write entries 16 and 17 to the database as 10 and 11. */
  @Test
  void anOpenSegmentIsPutWhereItBelongs() throws IOException {
    one.closedSegment(1, 9, 1).closedSegment(10, 15, 1).openSegment(3, 16, 1, 1);
    one.delete("0000000000000010-0000000000000015");
    two.closedSegment(1, 16, 1);
    RecoverableState recoverableState = newest(one, two);
    assertThat(recoverableState.endPosition()).isEqualTo(new RaftPosition(1, 17));
    assertThat(recoverableState.entries().getLast().readData())
        .isEqualTo(NodeDirectoryBuilder.data(17, 1));
    assertThat(recoverableState.copies().getFirst().isDamaged()).isTrue();
  }

  /** The open segments of the other nodes are correct, although they contradict the first node. */
  @Test
  void onlyTheMisplacedSegmentIsMoved() throws IOException {
    one.closedSegment(1, 9, 1).openSegment(3, 16, 1, 1, 1);
    two.closedSegment(1, 9, 1).openSegment(3, 10, 1, 1, 1, 1, 1, 1, 1);
    for (RecoverableState recoverableState : List.of(newest(one, two), newest(two, one))) {
      assertThat(recoverableState.endPosition()).isEqualTo(new RaftPosition(1, 18));
      assertThat(recoverableState.entries().get(9).readData())
          .isEqualTo(NodeDirectoryBuilder.data(10, 1));
      assertThat(recoverableState.completeness()).isEqualTo(Completeness.ALL);
    }
    one.openSegment(3, 30, 1, 1, 1);
    three.closedSegment(1, 9, 1).openSegment(3, 10, 1, 1, 1, 1);
    assertThat(newest(one, two, three).endPosition()).isEqualTo(new RaftPosition(1, 16));
    assertThat(newest(one, two, three).completeness()).isEqualTo(Completeness.ALL);
  }

  @Test
  void oneCopyAloneProvesNothingAboutItsEnd() throws IOException {
    one.of(1).closedSegment(1, 9, 1).openSegment(1, 10, 1, 1).write("open-2", new byte[8 << 20]);
    assertThat(newest(one).completeness()).isEqualTo(Completeness.UNCONFIRMED);

    one.truncate("open-1", 0);
    assertThat(newest(one).completeness()).isEqualTo(Completeness.UNKNOWN);
    assertThat(one.read().isDamaged()).isTrue();
  }

  @Test
  void quarantinedEntriesAreUsedUnlessOtherChangesReplacedThem() throws IOException {
    one.of(1).closedSegment(1, 9, 1).closedSegment(10, 15, 1).openSegment(1, 16, 1, 1);
    one.quarantine(100, "0000000000000010-0000000000000015").quarantine(101, "open-1");
    assertThat(newest(one).entries()).hasSize(17);
    assertThat(newest(one).completeness()).isEqualTo(Completeness.UNCONFIRMED);

    one.write(
        "0000000000000010-0000000000000010",
        new RaftSegmentBuilder().add(2, DqliteLogEntry.BARRIER, new byte[8]).toBytes());
    assertThat(newest(one).entries().getLast().readData())
        .isEqualTo(NodeDirectoryBuilder.data(17, 1));

    one.openSegment(1, 11, 2);
    assertThat(newest(one).endPosition()).isEqualTo(new RaftPosition(2, 11));
    assertThat(newest(one).completeness()).isEqualTo(Completeness.INCOMPLETE);
  }

  @Test
  void aQuarantinedOpenSegmentIsPlacedByAnotherCopy() throws IOException {
    one.closedSegment(1, 9, 1).openSegment(1, 10, 1, 1, 1).quarantine(100, "open-1");
    two.closedSegment(1, 10, 1);

    assertThat(newest(one).endPosition()).isEqualTo(new RaftPosition(1, 9));
    assertThat(newest(one, two).endPosition()).isEqualTo(new RaftPosition(1, 12));
  }

  /** Each batch has 48 bytes: 32 of headers, then 16 of data. */
  @ParameterizedTest
  @ValueSource(ints = {10, 40})
  void copiesThatAreDamagedInDifferentPlacesCompleteEachOther(int byteOfBatch) throws IOException {
    String name = "0000000000000002-0000000000000020";
    one.closedSegment(1, 1, 1).closedSegment(2, 20, 1).flip(name, 8 + 48 * 3 + byteOfBatch);
    two.closedSegment(1, 1, 1).closedSegment(2, 20, 1).flip(name, 8 + 48 * 9 + byteOfBatch);

    RecoverableState recoverableState = newest(one, two);

    assertThat(recoverableState.entries()).hasSize(20);
    for (DqliteLogEntry entry : recoverableState.entries().subList(1, 20))
      assertThat(entry.readData()).isEqualTo(NodeDirectoryBuilder.data(entry.index(), 1));
    assertThat(recoverableState.completeness()).isEqualTo(Completeness.ALL);
  }

  @Test
  void aSnapshotThatAnotherNodeConfirmsIsPreferred() throws IOException {
    for (NodeDirectoryBuilder node : List.of(one, two, three))
      node.snapshot(1, 5).closedSegment(6, 9, 1);
    byte[] sound = two.bytes("snapshot-1-5-1");
    one.flip("snapshot-1-5-1", 60);

    for (RecoverableState recoverableState :
        List.of(newest(one, two, three), newest(two, three, one)))
      assertThat(recoverableState.snapshot().orElseThrow().file()).hasBinaryContent(sound);
  }

  @Test
  void anOpenSegmentWhosePlaceIsUnknownIsNotUsed() throws IOException {
    one.closedSegment(1, 9, 1).openSegment(3, 30, 1, 1);
    two.closedSegment(1, 16, 1);
    RecoverableState recoverableState = newest(one, two);
    assertThat(recoverableState.endPosition()).isEqualTo(new RaftPosition(1, 16));
    assertThat(recoverableState.completeness()).isEqualTo(Completeness.UNKNOWN);
  }
}
