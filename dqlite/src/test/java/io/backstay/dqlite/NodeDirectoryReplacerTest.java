package io.backstay.dqlite;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.wire.DqliteFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Replaces the directory of one node (rule P22). */
class NodeDirectoryReplacerTest {
  private static final String RUN = "3f2a91bc";

  @TempDir Path directory;

  private NodeDirectoryBuilder node() {
    return new NodeDirectoryBuilder(directory, 1)
        .closedSegment(1, 9, 2)
        .write("cluster.key", new byte[3]);
  }

  private static NodeDirectoryReplacer home(Path path) throws IOException {
    return NodeDirectoryReplacer.resolveAllowingMissing(path, _ -> Optional.empty());
  }

  /** Sends a recovered directory, in parts. */
  private RaftPosition send(NodeDirectoryBuilder node) throws Exception {
    RecoverableState recoverableState = NodeDirectoryBuilder.newest(node);
    Path ready = directory.resolve("ready");
    Path made =
        ClusterRebuilder.write(recoverableState, recoverableState.configuration(), ready)
            .getFirst()
            .directory();
    for (String name : made.toFile().list()) {
      if (!DqliteFile.isNodeFile(name)) continue;
      byte[] content = Files.readAllBytes(made.resolve(name));
      for (int at = 0; at < content.length; at += 100) {
        byte[] part = new byte[Math.min(100, content.length - at)];
        System.arraycopy(content, at, part, 0, part.length);
        home(node.directory()).writeRecoveredFilePart(RUN, name, at, part);
      }
    }
    return ClusterRebuilder.rebuiltLogEnd(recoverableState);
  }

  /** After a crash, each step may be repeated. */
  @Test
  void theNewDirectoryReplacesTheOldOneWhichIsKept() throws Exception {
    NodeDirectoryBuilder node = node();
    Path key = node.directory().resolve("cluster.key");
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r-----"));
    RaftPosition end = send(node);
    NodeDirectoryReplacer home = home(node.directory());
    String state = home.readChangeStamp();
    for (int i = 0; i < 2; i++) home.quarantineOld(RUN, state, end);
    assertThat(node.directory()).doesNotExist();
    for (int i = 0; i < 2; i++) home.installRecovered(RUN);
    home.rollBack(RUN);
    assertThat(NodeDirectoryReader.read(node.directory()).endPosition()).isEqualTo(end);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(key)))
        .isEqualTo("rw-r-----");
    Path old = Path.of(NodeDirectoryReplacer.oldPath(home.path().toString(), RUN));
    assertThat(NodeDirectoryReader.read(old).endPosition()).isEqualTo(new RaftPosition(2, 9));
  }

  @Test
  void aNodeThatWasNotExchangedIsLeftUnchanged() throws Exception {
    NodeDirectoryBuilder node = node();
    RaftPosition end = send(node);
    NodeDirectoryReplacer home = home(node.directory());
    String state = home.readChangeStamp();
    home.quarantineOld(RUN, state, end);
    for (int i = 0; i < 2; i++) home.rollBack(RUN);
    assertThat(home.readChangeStamp()).isEqualTo(state);
    assertThat(directory.toFile().list()).containsExactlyInAnyOrder("node1", "ready");
  }

  @Test
  void aNodeThatHasRunMeanwhileKeepsItsDirectory() throws Exception {
    NodeDirectoryBuilder node = node();
    RaftPosition end = send(node);
    String state = home(node.directory()).readChangeStamp();
    node.openSegment(1, 10, 2);
    assertThatThrownBy(() -> home(node.directory()).quarantineOld(RUN, state, end))
        .isInstanceOf(BackstayException.class)
        .hasMessageContaining("has run since");
    assertThat(node.read().endPosition()).isEqualTo(new RaftPosition(2, 10));
  }

  @Test
  void anIncompleteNewDirectoryIsNotUsed() throws Exception {
    NodeDirectoryBuilder node = node();
    RaftPosition end = send(node);
    NodeDirectoryReplacer home = home(node.directory());
    home.writeRecoveredFilePart(
        RUN, "%016d-%016d".formatted(end.index(), end.index()), 0, new byte[8]);
    assertThatThrownBy(() -> home.quarantineOld(RUN, home.readChangeStamp(), end))
        .hasMessageContaining("differs from what was sent");
    assertThat(node.directory()).exists();
  }

  /** The server that holds the files may be compromised. */
  @Test
  void noFileEscapesTheDirectoryRuleU9() {
    for (String name : List.of("../open-1", "/etc/cron.d/open-1", "passwd"))
      assertThatThrownBy(() -> new DqliteFile(name, 1))
          .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void theDirectoryOfARunningNodeIsRefused() {
    NodeDirectoryBuilder node = node();
    assertThatThrownBy(() ->
            NodeDirectoryReplacer.resolveForStoppedNode(
                node.directory(), _ -> Optional.of("process 7 (lxd)")))
        .isInstanceOf(BackstayException.class)
        .hasMessageContaining("is still running");
  }

  /** A program that finds no directory creates a new one. */
  @Test
  void aProgramStartedTooEarlyBlocksTheExchange() throws Exception {
    NodeDirectoryBuilder node = node();
    RaftPosition end = send(node);
    NodeDirectoryReplacer home = home(node.directory());
    home.quarantineOld(RUN, home.readChangeStamp(), end);
    Files.createDirectory(node.directory());
    assertThatThrownBy(() -> home.installRecovered(RUN)).hasMessageContaining("started too early");
    Files.delete(node.directory());
    home.installRecovered(RUN);
    assertThat(NodeDirectoryReader.read(node.directory()).endPosition()).isEqualTo(end);
  }

  @Test
  void aDirectoryRenamedByAnInterruptedRunIsReported() throws Exception {
    NodeDirectoryBuilder node = node();
    RaftPosition end = send(node);
    NodeDirectoryReplacer home = home(node.directory());
    home.quarantineOld(RUN, home.readChangeStamp(), end);
    assertThatThrownBy(() ->
            NodeDirectoryReplacer.resolveForStoppedNode(node.directory(), _ -> Optional.empty()))
        .satisfies(
            e -> assertThat(((BackstayException) e).error().next()).contains("node1.old-" + RUN));
  }

  /** MicroK8s uses a symbolic link, and administrators move directories to larger disks. */
  @Test
  void theDirectoryBehindALinkIsExchangedInsteadOfTheLink() throws Exception {
    NodeDirectoryBuilder node = node();
    Path link = Files.createSymbolicLink(directory.resolve("current"), Path.of("node1"));
    NodeDirectoryReplacer found =
        NodeDirectoryReplacer.resolveForStoppedNode(link, _ -> Optional.empty());
    assertThat(found.path()).isEqualTo(node.directory().toRealPath());
    found.quarantineOld(RUN, found.readChangeStamp(), send(node));
    assertThat(home(link).path()).isEqualTo(found.path());
  }

  /** Another user could have planted the link (rule U5). */
  @Test
  void aLinkInPlaceOfTheNewDirectoryIsNotFollowed() throws Exception {
    NodeDirectoryReplacer home = home(node().directory());
    Path elsewhere = Files.createDirectory(directory.resolve("elsewhere"));
    Files.createSymbolicLink(Path.of(home.path() + ".recovered-" + RUN), elsewhere);
    assertThatThrownBy(() -> home.writeRecoveredFilePart(RUN, "metadata1", 0, new byte[1]))
        .hasMessageContaining("a link where the new directory should be");
    assertThat(elsewhere).isEmptyDirectory();
  }

  /** Rule U5. */
  @Test
  void aDirectoryThatAnotherUserCouldExchangeIsRefused() throws Exception {
    NodeDirectoryBuilder node = node();
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xrwx"));
    assertThatThrownBy(() ->
            NodeDirectoryReplacer.resolveForStoppedNode(node.directory(), _ -> Optional.empty()))
        .isInstanceOf(BackstayException.class)
        .hasMessageContaining("another user could replace");
    assertThatThrownBy(
            () -> home(node.directory()).writeRecoveredFilePart(RUN, "metadata1", 0, new byte[1]))
        .hasMessageContaining("another user could replace");
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    NodeDirectoryReplacer.resolveForStoppedNode(node.directory(), _ -> Optional.empty());
  }

  @Test
  void onlyFilesOfANodeAreReadAndWritten() throws Exception {
    NodeDirectoryReplacer home = home(node().directory());
    for (String name : List.of("cluster.key", "../node1/metadata1", "corrupt-/../../x"))
      assertThatThrownBy(() -> home.readFileRange(name, 0, 10))
          .isInstanceOf(IllegalArgumentException.class);
    assertThat(home.listNodeFiles())
        .extracting(DqliteFile::name)
        .containsExactly("0000000000000001-0000000000000009", "info.yaml", "metadata1");
  }
}
