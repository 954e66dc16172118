package io.backstay.dqlite;

import static io.backstay.dqlite.NodeDirectoryBuilder.newest;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule P21. */
class ClusterRebuilderTest {
  @TempDir Path directory;

  @Test
  void allNodesGetTheSameDataAndTheNewMembers() throws IOException {
    NodeDirectoryBuilder one =
        new NodeDirectoryBuilder(directory, 1).snapshot(2, 5).closedSegment(6, 9, 2).term(7);
    NodeDirectoryBuilder two =
        new NodeDirectoryBuilder(directory, 2)
            .closedSegment(1, 8, 2)
            .write("cluster.crt", new byte[3]);
    ClusterConfiguration wanted =
        new ClusterConfiguration(
            List.of(
                NodeDirectoryBuilder.member(2),
                NodeDirectoryBuilder.member(4),
                NodeDirectoryBuilder.member(5)));
    Path target = directory.resolve("ready");

    List<ClusterRebuilder.RebuiltNode> made =
        ClusterRebuilder.write(newest(one, two), wanted, target);

    assertThat(made).extracting(ClusterRebuilder.RebuiltNode::node).isEqualTo(wanted.members());
    assertThat(made.getFirst().otherFiles()).containsExactly("cluster.crt");
    assertThat(made.getLast().hadCopy()).isFalse();
    for (ClusterRebuilder.RebuiltNode node : made) {
      NodeDirectoryCopy copy = NodeDirectoryReader.read(node.directory());
      assertThat(copy.node()).contains(node.node());
      assertThat(copy.endPosition())
          .isEqualTo(new RaftPosition(7 + ClusterRebuilder.TERMS_AHEAD, 10));
      assertThat(copy.term()).isEqualTo(copy.endPosition().term());
      assertThat(copy.damages()).isEmpty();
      RecoverableState again = RecoverableState.assemble(List.of(copy)).orElseThrow();
      assertThat(again.configuration()).isEqualTo(wanted);
      assertThat(again.entries().get(2).readData()).isEqualTo(NodeDirectoryBuilder.data(8, 2));
    }
  }

  /** An old member that returns asks the new nodes for their votes. */
  @Test
  void noOldNodeHasANewerLog() throws IOException {
    NodeDirectoryBuilder one =
        new NodeDirectoryBuilder(directory, 1).closedSegment(1, 9, 2).term(7);
    NodeDirectoryBuilder lost =
        new NodeDirectoryBuilder(directory, 2)
            .closedSegment(1, 9, 2)
            .closedSegment(10, 500, 30)
            .term(31);
    assertThat(ClusterRebuilder.rebuiltLogEnd(newest(one)).isNewerThan(lost.read().endPosition()))
        .isTrue();
  }

  @Test
  void aFailureLeavesNothingBehind() throws IOException {
    NodeDirectoryBuilder one = new NodeDirectoryBuilder(directory, 1).closedSegment(1, 9, 2);
    RecoverableState recoverableState = newest(one);
    one.flip("0000000000000001-0000000000000009", 300);
    Path target = directory.resolve("ready");
    assertThatThrownBy(
            () -> ClusterRebuilder.write(recoverableState, NodeDirectoryBuilder.cluster(3), target))
        .isInstanceOf(DamagedFileException.class)
        .hasMessageContaining("changed");
    assertThat(directory.toFile().list()).containsExactly("node1");
    assertThat(one.directory()).exists();
  }
}
