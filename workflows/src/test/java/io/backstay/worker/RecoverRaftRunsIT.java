package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.activity.DqliteDirectories;
import io.backstay.model.RefusalCode;
import io.backstay.wire.DqliteCommand;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.dqlite.RecoverRaftWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Two nodes of a dqlite cluster remain, on two hosts (rule P22). */
class RecoverRaftRunsIT {
  /** The entry of the fixture, and the entry with the new members. */
  private static final List<Long> RECOVERED = List.of(1025L, 1025L);

  private static final List<Long> AS_BEFORE = List.of(1024L, 1024L);

  @TempDir Path directory;
  private final TestGroup group = TestGroup.start();
  private final Recoveries recoveries = new Recoveries(group.runs);
  private DqliteDirectories nodes;

  @BeforeEach
  void makeNodes() {
    nodes = DqliteDirectories.in(directory.resolve("nodes"));
  }

  @AfterEach
  void close() {
    group.close();
  }

  private Started begin() throws Exception {
    return group.runs.start(new RecoverRaftWorkflow.Input("lxd", nodes.nodes()));
  }

  private void approve() throws Exception {
    recoveries.approve(group.question("lxd"));
  }

  @Test
  void theDirectoriesAreExchangedWhenAnOperatorApproves() throws Exception {
    Started run = begin();
    RecoverWorkflow.Question question = group.question("lxd");
    assertThat(question.finding()).contains("2 of 3 nodes", "127.0.0.1:19002", "index 1024");
    assertThat(question.loses()).startsWith("nothing: the old directories are kept");
    assertThat(nodes.ends()).isEqualTo(AS_BEFORE);
    assertThat(recoveries.open()).hasSize(1);
    approve();
    RecoverRaftWorkflow.Result result = group.completed(run, RecoverRaftWorkflow.Result.class);
    assertThat(nodes.ends()).isEqualTo(RECOVERED);
    assertThat(group.servers.withdrawn()).as("rule U2").containsExactly("lxd");
    assertThat(result.complete()).isTrue();
    assertThat(result.nodes())
        .allSatisfy(node -> assertThat(Path.of(node.old())).isNotEmptyDirectory());
  }

  @Test
  void refusingChangesNothing() throws Exception {
    Started run = begin();
    recoveries.refuse(group.question("lxd"));
    assertThat(group.end(run)).isInstanceOf(Outcome.Failed.class);
    assertUnchanged();
  }

  private void assertUnchanged() {
    assertThat(nodes.ends()).isEqualTo(AS_BEFORE);
    assertThat(nodes.names()).containsExactly("one", "two");
  }

  @Test
  void cancellingChangesNothing() throws Exception {
    Started run = begin();
    group.question("lxd");
    group.cancel("recover/lxd");
    assertThat(group.end(run)).isInstanceOf(Outcome.Cancelled.class);
    assertUnchanged();
  }

  /** The cluster may have recovered by itself and may have newer data. */
  @Test
  void allNodesKeepTheirDirectoriesIfOneHasRunMeanwhile() throws Exception {
    Started run = begin();
    group.question("lxd");
    Files.write(directory.resolve("nodes/two/metadata2"), new byte[32]);
    approve();
    Outcome outcome = group.end(run);
    assertThat(((Outcome.Failed) outcome).refusal().code()).isEqualTo(RefusalCode.VERSION_CONFLICT);
    assertUnchanged();
  }

  /** Each call is lost once before its server acts, and once after that. */
  @Test
  void lostCallsAreRetried() throws Exception {
    Set<String> lost = ConcurrentHashMap.newKeySet();
    group.servers.interrupt(
        (_, server, command) -> loseOnce(lost, "before " + server + command.getClass()),
        (_, server, command) -> loseOnce(lost, "after " + server + command.getClass()));
    Started run = begin();
    approve();
    assertThat(group.end(run)).isInstanceOf(Outcome.Completed.class);
    assertThat(nodes.ends()).isEqualTo(RECOVERED);
  }

  private static void loseOnce(Set<String> lost, String call) throws UnreachableException {
    if (lost.add(call)) throw new UnreachableException("connection reset", null);
  }

  /** Two old nodes that find each other could overwrite the data of a new one. */
  @Test
  void allOldDirectoriesAreRenamedBeforeTheFirstNewOneIsInstalled() throws Exception {
    Set<List<String>> seen = ConcurrentHashMap.newKeySet();
    group.servers.interrupt(
        (_, _, command) -> {
          if (command instanceof DqliteCommand.InstallDqlite) seen.add(nodes.names());
        },
        (_, _, _) -> {});
    Started run = begin();
    approve();
    group.completed(run, RecoverRaftWorkflow.Result.class);
    assertThat(seen).hasSize(2).noneMatch(names -> names.contains("two"));
  }

  /**
   * Rolling back is impossible at that stage, so the run waits until a person removes the obstacle.
   */
  @Test
  void theRunWaitsForAProgramThatWasStartedTooEarly() throws Exception {
    Path early = directory.resolve("nodes/one");
    Set<String> tries = ConcurrentHashMap.newKeySet();
    group.servers.interrupt(
        (call, _, command) -> {
          if (!(command instanceof DqliteCommand.InstallDqlite)) return;
          tries.add("" + call);
          try {
            if (tries.size() == 1) Files.createDirectory(early);
            if (tries.size() == 3) Files.delete(early);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        },
        (_, _, _) -> {});
    Started run = begin();
    approve();
    assertThat(group.end(run)).isInstanceOf(Outcome.Completed.class);
    assertThat(nodes.ends()).isEqualTo(RECOVERED);
  }

  @Test
  void aMissingDirectoryIsNamed() throws Exception {
    var wrong = new RecoverRaftWorkflow.Input("lxd", List.of("n0:/nowhere/global"));
    Outcome outcome = group.end(group.runs.start(wrong));
    assertThat(((Outcome.Failed) outcome).refusal().found()).contains("/nowhere/global");
  }
}
