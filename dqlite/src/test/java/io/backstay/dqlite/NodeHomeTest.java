package io.backstay.dqlite;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.RefusedException;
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
class NodeHomeTest {
  private static final String RUN = "3f2a91bc";

  @TempDir Path directory;

  private NodeFiles node() {
    return new NodeFiles(directory, 1).closed(1, 9, 2).write("cluster.key", new byte[3]);
  }

  private static NodeHome home(Path path) throws IOException {
    return NodeHome.at(path, _ -> Optional.empty());
  }

  /** Sends a recovered directory, in parts. */
  private Position send(NodeFiles node) throws Exception {
    Newest newest = NodeFiles.newest(node);
    Path ready = directory.resolve("ready");
    Path made = Recovery.write(newest, newest.configuration(), ready).getFirst().directory();
    for (String name : made.toFile().list()) {
      if (!DqliteFile.isNodeFile(name)) continue;
      byte[] content = Files.readAllBytes(made.resolve(name));
      for (int at = 0; at < content.length; at += 100) {
        byte[] part = new byte[Math.min(100, content.length - at)];
        System.arraycopy(content, at, part, 0, part.length);
        home(node.directory()).write(RUN, name, at, part);
      }
    }
    return Recovery.end(newest);
  }

  /** After a crash, each step may be repeated. */
  @Test
  void theNewDirectoryReplacesTheOldOneWhichIsKept() throws Exception {
    NodeFiles node = node();
    Path key = node.directory().resolve("cluster.key");
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r-----"));
    Position end = send(node);
    NodeHome home = home(node.directory());
    String state = home.state();
    for (int i = 0; i < 2; i++) home.setAside(RUN, state, end);
    assertThat(node.directory()).doesNotExist();
    for (int i = 0; i < 2; i++) home.install(RUN);
    home.rollBack(RUN);
    assertThat(CopyReader.read(node.directory()).end()).isEqualTo(end);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(key)))
        .isEqualTo("rw-r-----");
    Path old = Path.of(NodeHome.old(home.path().toString(), RUN));
    assertThat(CopyReader.read(old).end()).isEqualTo(new Position(2, 9));
  }

  @Test
  void aNodeThatWasNotExchangedIsLeftUnchanged() throws Exception {
    NodeFiles node = node();
    Position end = send(node);
    NodeHome home = home(node.directory());
    String state = home.state();
    home.setAside(RUN, state, end);
    for (int i = 0; i < 2; i++) home.rollBack(RUN);
    assertThat(home.state()).isEqualTo(state);
    assertThat(directory.toFile().list()).containsExactlyInAnyOrder("node1", "ready");
  }

  @Test
  void aNodeThatHasRunMeanwhileKeepsItsDirectory() throws Exception {
    NodeFiles node = node();
    Position end = send(node);
    String state = home(node.directory()).state();
    node.open(1, 10, 2);
    assertThatThrownBy(() -> home(node.directory()).setAside(RUN, state, end))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("has run since");
    assertThat(node.read().end()).isEqualTo(new Position(2, 10));
  }

  @Test
  void anIncompleteNewDirectoryIsNotUsed() throws Exception {
    NodeFiles node = node();
    Position end = send(node);
    NodeHome home = home(node.directory());
    home.write(RUN, "%016d-%016d".formatted(end.index(), end.index()), 0, new byte[8]);
    assertThatThrownBy(() -> home.setAside(RUN, home.state(), end))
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
    NodeFiles node = node();
    assertThatThrownBy(() -> NodeHome.find(node.directory(), _ -> Optional.of("process 7 (lxd)")))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("is still running");
  }

  /** A program that finds no directory creates a new one. */
  @Test
  void aProgramStartedTooEarlyBlocksTheExchange() throws Exception {
    NodeFiles node = node();
    Position end = send(node);
    NodeHome home = home(node.directory());
    home.setAside(RUN, home.state(), end);
    Files.createDirectory(node.directory());
    assertThatThrownBy(() -> home.install(RUN)).hasMessageContaining("started too early");
    Files.delete(node.directory());
    home.install(RUN);
    assertThat(CopyReader.read(node.directory()).end()).isEqualTo(end);
  }

  @Test
  void aDirectoryRenamedByAnInterruptedRunIsReported() throws Exception {
    NodeFiles node = node();
    Position end = send(node);
    NodeHome home = home(node.directory());
    home.setAside(RUN, home.state(), end);
    assertThatThrownBy(() -> NodeHome.find(node.directory(), _ -> Optional.empty()))
        .satisfies(
            e -> assertThat(((RefusedException) e).refusal().next()).contains("node1.old-" + RUN));
  }

  /** MicroK8s uses a symbolic link, and administrators move directories to larger disks. */
  @Test
  void theDirectoryBehindALinkIsExchangedInsteadOfTheLink() throws Exception {
    NodeFiles node = node();
    Path link = Files.createSymbolicLink(directory.resolve("current"), Path.of("node1"));
    NodeHome found = NodeHome.find(link, _ -> Optional.empty());
    assertThat(found.path()).isEqualTo(node.directory().toRealPath());
    found.setAside(RUN, found.state(), send(node));
    assertThat(home(link).path()).isEqualTo(found.path());
  }

  /** Another user could have planted the link (rule U5). */
  @Test
  void aLinkInPlaceOfTheNewDirectoryIsNotFollowed() throws Exception {
    NodeHome home = home(node().directory());
    Path elsewhere = Files.createDirectory(directory.resolve("elsewhere"));
    Files.createSymbolicLink(Path.of(home.path() + ".recovered-" + RUN), elsewhere);
    assertThatThrownBy(() -> home.write(RUN, "metadata1", 0, new byte[1]))
        .hasMessageContaining("a link where the new directory should be");
    assertThat(elsewhere).isEmptyDirectory();
  }

  /** Rule U5. */
  @Test
  void aDirectoryThatAnotherUserCouldExchangeIsRefused() throws Exception {
    NodeFiles node = node();
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xrwx"));
    assertThatThrownBy(() -> NodeHome.find(node.directory(), _ -> Optional.empty()))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("another user could replace");
    assertThatThrownBy(() -> home(node.directory()).write(RUN, "metadata1", 0, new byte[1]))
        .hasMessageContaining("another user could replace");
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    NodeHome.find(node.directory(), _ -> Optional.empty());
  }

  @Test
  void onlyFilesOfANodeAreReadAndWritten() throws Exception {
    NodeHome home = home(node().directory());
    for (String name : List.of("cluster.key", "../node1/metadata1", "corrupt-/../../x"))
      assertThatThrownBy(() -> home.read(name, 0, 10)).isInstanceOf(IllegalArgumentException.class);
    assertThat(home.files())
        .extracting(DqliteFile::name)
        .containsExactly("0000000000000001-0000000000000009", "info.yaml", "metadata1");
  }
}
