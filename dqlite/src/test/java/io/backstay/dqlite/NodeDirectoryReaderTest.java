package io.backstay.dqlite;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.dqlite.NodeFileDamage.Kind;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads node directories: one that dqlite 1.11.1 wrote, and damaged ones. */
class NodeDirectoryReaderTest {
  private static final String SNAPSHOT = "snapshot-1-1024-5055643";
  @TempDir Path directory;

  @Test
  void theFilesOfARealNodeAreRead() throws Exception {
    NodeDirectoryCopy copy = NodeDirectoryReader.read(real());
    assertThat(copy.damages()).isEmpty();
    assertThat(copy.term()).isOne();
    assertThat(copy.endPosition()).isEqualTo(new RaftPosition(1, 1024));
    assertThat(copy.node().orElseThrow().address()).isEqualTo("127.0.0.1:19001");
    RecoverableState recoverableState = RecoverableState.assemble(List.of(copy)).orElseThrow();
    assertThat(recoverableState.configuration().voters())
        .extracting(ClusterMember::address)
        .containsExactly("127.0.0.1:19001", "127.0.0.1:19002", "127.0.0.1:19003");
  }

  @Test
  void theEncodingMatchesWhatARealNodeWrote() throws Exception {
    Path segment = real().resolve("0000000000000001-0000000000000001");
    DqliteLogEntry first = RaftSegment.read(segment, 1).entries().getFirst();
    byte[] members = ClusterConfiguration.read(first.readData()).encode();
    assertThat(new RaftSegmentBuilder().add(first.term(), first.type(), members).toBytes())
        .isEqualTo(Files.readAllBytes(segment));
    assertThat(RaftMetadata.atTerm(1).encode())
        .isEqualTo(Files.readAllBytes(real().resolve("metadata1")));
    String info = Files.readString(real().resolve("info.yaml"));
    assertThat(MembersYaml.formatMember(MembersYaml.parse(info).getFirst())).isEqualTo(info);
    String cluster = Files.readString(real().resolve("cluster.yaml"));
    assertThat(MembersYaml.formatList(MembersYaml.parse(cluster))).isEqualTo(cluster);
  }

  @Test
  void eachDamagedByteOfASnapshotIsDetected() throws Exception {
    byte[] data = Files.readAllBytes(real().resolve(SNAPSHOT));
    for (int at : List.of(20, 500, 20_000, data.length - 1)) {
      NodeDirectoryBuilder node = new NodeDirectoryBuilder(directory, at);
      node.write(SNAPSHOT, data).write(SNAPSHOT + ".meta", meta()).flip(SNAPSHOT, at);
      assertThat(kinds(node)).as("byte %d", at).containsExactly(Kind.SNAPSHOT_UNUSABLE);
    }
    NodeDirectoryBuilder cut = new NodeDirectoryBuilder(directory, 1);
    cut.write(SNAPSHOT, data).write(SNAPSHOT + ".meta", meta()).truncate(SNAPSHOT, 30_000);
    assertThat(kinds(cut)).containsExactly(Kind.SNAPSHOT_UNUSABLE);
    NodeDirectoryBuilder members = new NodeDirectoryBuilder(directory, 2);
    members.write(SNAPSHOT, data).write(SNAPSHOT + ".meta", meta()).flip(SNAPSHOT + ".meta", 50);
    assertThat(kinds(members)).containsExactly(Kind.SNAPSHOT_UNUSABLE);
  }

  /**
   * As cowsql writes it. The content is that of the real snapshot, with a shorter write-ahead log.
   */
  @Test
  void anUncompressedSnapshotIsCheckedByItsLengthsAndItsLog() throws Exception {
    byte[] data;
    try (var in =
        new GZIPInputStream(
            NodeDirectoryReaderTest.class.getResourceAsStream("/dqlite/uncompressed.gz"))) {
      data = in.readAllBytes();
    }
    NodeDirectoryBuilder node =
        new NodeDirectoryBuilder(directory, 1).write(SNAPSHOT + ".meta", meta());

    assertThat(kinds(node.write(SNAPSHOT, data))).isEmpty();
    for (int length : List.of(20, 50_000, data.length - 4120, data.length + 8))
      assertThat(kinds(node.write(SNAPSHOT, data).truncate(SNAPSHOT, length)))
          .as("%d bytes", length)
          .containsExactly(Kind.SNAPSHOT_UNUSABLE);
    for (int at : List.of(0, 8, 24, 32, 45, data.length - 5000, data.length - 1))
      assertThat(kinds(node.write(SNAPSHOT, data).flip(SNAPSHOT, at)))
          .as("byte %d", at)
          .containsExactly(Kind.SNAPSHOT_UNUSABLE);
  }

  @Test
  void anUnfinishedSnapshotIsNotDamage() {
    NodeDirectoryBuilder node =
        new NodeDirectoryBuilder(directory, 1).closedSegment(1, 9, 1).snapshot(1, 5);
    node.delete("snapshot-1-5-1").write("tmp-snapshot-1-8-1", new byte[5]);
    assertThat(kinds(node)).containsExactly(Kind.INTERRUPTED_WRITE);
    assertThat(node.read().isDamaged()).isFalse();
    assertThat(node.read().endPosition()).isEqualTo(new RaftPosition(1, 9));
  }

  @Test
  void anOpenSegmentFollowsTheClosedOnes() {
    NodeDirectoryBuilder node =
        new NodeDirectoryBuilder(directory, 1)
            .closedSegment(1, 9, 1)
            .openSegment(3, 10, 1, 2)
            .openSegment(4, 12, 2);
    node.write("open-5", new byte[8 << 20]);
    assertThat(node.read().damages()).isEmpty();
    assertThat(node.read().endPosition()).isEqualTo(new RaftPosition(2, 12));
  }

  /**
   * A power failure leaves an incomplete write at the end. The node had not acknowledged that
   * write.
   */
  @Test
  void anUnfinishedWriteIsNotDamage() {
    NodeDirectoryBuilder node =
        new NodeDirectoryBuilder(directory, 1).closedSegment(1, 9, 1).openSegment(3, 10, 1, 1);
    node.flip("open-3", 8 + 48 + 40);
    assertThat(kinds(node)).containsExactly(Kind.INTERRUPTED_WRITE);
    assertThat(node.read().endPosition()).isEqualTo(new RaftPosition(1, 10));
    assertThat(node.read().isTailIntact()).isTrue();
  }

  @Test
  void damageInTheMiddleIsNotMistakenForTheEnd() {
    NodeDirectoryBuilder node =
        new NodeDirectoryBuilder(directory, 1).closedSegment(1, 9, 1).openSegment(3, 10, 1, 1, 1);
    node.flip("open-3", 8 + 48 + 40);
    assertThat(kinds(node)).containsExactly(Kind.LOG_ENTRIES_LOST);
    assertThat(node.read().isTailIntact()).isFalse();
  }

  @Test
  void aMissingEndIsDetected() {
    NodeDirectoryBuilder open =
        new NodeDirectoryBuilder(directory, 1).closedSegment(1, 9, 1).openSegment(3, 10, 1, 1);
    assertThat(kinds(open.truncate("open-3", 90))).containsExactly(Kind.LOG_ENTRIES_LOST);
    assertThat(open.read().isTailIntact()).isFalse();
    NodeDirectoryBuilder closed = new NodeDirectoryBuilder(directory, 2).closedSegment(1, 9, 1);
    assertThat(kinds(closed.truncate("0000000000000001-0000000000000009", 300)))
        .containsExactly(Kind.LOG_ENTRIES_LOST);
    assertThat(closed.read().storedIndex()).isEqualTo(9);
    assertThat(closed.read().isTailIntact()).isFalse();
  }

  /** The library quarantines such a segment at startup, and silently loses acknowledged entries. */
  @Test
  void aNodeThatQuarantinedASegmentIsIncompleteUntilALaterLeaderRepairsIt() {
    NodeDirectoryBuilder node =
        new NodeDirectoryBuilder(directory, 1).closedSegment(1, 9, 1).openSegment(3, 10, 1, 1);
    byte[] open = node.bytes("open-3");
    node.delete("open-3").write("corrupt-1766423792-open-3", open);
    assertThat(kinds(node)).containsExactly(Kind.LOG_ENTRIES_LOST);
    assertThat(node.read().isTailIntact()).isFalse();
    assertThat(node.openSegment(4, 10, 2, 2).read().isTailIntact()).isTrue();
  }

  @Test
  void aGapIsDamageAfterTheSnapshotButNotBeforeIt() {
    NodeDirectoryBuilder node =
        new NodeDirectoryBuilder(directory, 1)
            .snapshot(1, 5)
            .closedSegment(6, 9, 1)
            .closedSegment(12, 15, 1);
    assertThat(node.read().damages())
        .singleElement()
        .satisfies(hole -> assertThat(hole.found()).contains("10 to 11"));
    assertThat(
            new NodeDirectoryBuilder(directory, 2)
                .closedSegment(1, 2, 1)
                .snapshot(1, 5)
                .closedSegment(6, 9, 1)
                .read())
        .satisfies(copy -> assertThat(copy.damages()).isEmpty());
  }

  @Test
  void anUnrelatedDirectoryIsRefused() throws IOException {
    Files.writeString(directory.resolve("notes.txt"), "shopping");
    assertThatThrownBy(() -> NodeDirectoryReader.read(directory))
        .isInstanceOf(DamagedFileException.class);
  }

  private static List<Kind> kinds(NodeDirectoryBuilder node) {
    return node.read().damages().stream().map(NodeFileDamage::kind).toList();
  }

  private static byte[] meta() throws Exception {
    return Files.readAllBytes(real().resolve(SNAPSHOT + ".meta"));
  }

  static Path real() throws URISyntaxException {
    return Path.of(NodeDirectoryReaderTest.class.getResource("/dqlite/node1").toURI());
  }
}
