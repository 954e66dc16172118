package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.activity.DqliteDirectories;
import io.backstay.model.ErrorCode;
import io.backstay.wire.DqliteRecoveryCommand;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;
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
class RecoverDqliteRunsIT {
  /** The entry of the fixture, and the entry with the new members. */
  private static final List<Long> RECOVERED = List.of(1025L, 1025L);

  private static final List<Long> AS_BEFORE = List.of(1024L, 1024L);

  @TempDir Path directory;
  private final TestGroup group = TestGroup.start();
  private final RecoveryApprovalClient recoveries = new RecoveryApprovalClient(group.runs);
  private DqliteDirectories nodes;

  @BeforeEach
  void makeNodes() {
    nodes = DqliteDirectories.create(directory.resolve("nodes"));
  }

  @AfterEach
  void close() {
    group.close();
  }

  private StartResult begin() throws Exception {
    return group.runs.start(new RecoverDqliteWorkflow.Input("lxd", nodes.nodes()));
  }

  private void approve() throws Exception {
    recoveries.approve(group.awaitApprovalRequest("lxd"));
  }

  @Test
  void theDirectoriesAreExchangedWhenAnOperatorApproves() throws Exception {
    StartResult run = begin();
    RecoverWorkflow.ApprovalRequest approvalRequest = group.awaitApprovalRequest("lxd");
    assertThat(approvalRequest.finding()).contains("2 of 3 nodes", "127.0.0.1:19002", "index 1024");
    assertThat(approvalRequest.loses()).startsWith("nothing: the old directories are kept");
    assertThat(nodes.ends()).isEqualTo(AS_BEFORE);
    assertThat(recoveries.listOpenRecoveries()).hasSize(1);
    approve();
    RecoverDqliteWorkflow.Result result =
        group.expectResult(run, RecoverDqliteWorkflow.Result.class);
    assertThat(nodes.ends()).isEqualTo(RECOVERED);
    assertThat(group.servers.withdrawnClusters()).as("rule U2").containsExactly("lxd");
    assertThat(result.complete()).isTrue();
    assertThat(result.nodes())
        .allSatisfy(node -> assertThat(Path.of(node.old())).isNotEmptyDirectory());
  }

  @Test
  void refusingChangesNothing() throws Exception {
    StartResult run = begin();
    recoveries.reject(group.awaitApprovalRequest("lxd"));
    assertThat(group.awaitOutcome(run)).isInstanceOf(RunOutcome.Failed.class);
    assertUnchanged();
  }

  private void assertUnchanged() {
    assertThat(nodes.ends()).isEqualTo(AS_BEFORE);
    assertThat(nodes.names()).containsExactly("one", "two");
  }

  @Test
  void cancellingChangesNothing() throws Exception {
    StartResult run = begin();
    group.awaitApprovalRequest("lxd");
    group.cancel("recover/lxd");
    assertThat(group.awaitOutcome(run)).isInstanceOf(RunOutcome.Cancelled.class);
    assertUnchanged();
  }

  /** The cluster may have recovered by itself and may have newer data. */
  @Test
  void allNodesKeepTheirDirectoriesIfOneHasRunMeanwhile() throws Exception {
    StartResult run = begin();
    group.awaitApprovalRequest("lxd");
    Files.write(directory.resolve("nodes/two/metadata2"), new byte[32]);
    approve();
    RunOutcome outcome = group.awaitOutcome(run);
    assertThat(((RunOutcome.Failed) outcome).error().code()).isEqualTo(ErrorCode.VERSION_CONFLICT);
    assertUnchanged();
  }

  /** Each call is lost once before its server acts, and once after that. */
  @Test
  void lostCallsAreRetried() throws Exception {
    Set<String> lost = ConcurrentHashMap.newKeySet();
    group.servers.setCallHooks(
        (_, server, command) -> loseOnce(lost, "before " + server + command.getClass()),
        (_, server, command) -> loseOnce(lost, "after " + server + command.getClass()));
    StartResult run = begin();
    approve();
    assertThat(group.awaitOutcome(run)).isInstanceOf(RunOutcome.Completed.class);
    assertThat(nodes.ends()).isEqualTo(RECOVERED);
  }

  private static void loseOnce(Set<String> lost, String call) throws UnreachableException {
    if (lost.add(call)) throw new UnreachableException("connection reset", null);
  }

  /** Two old nodes that find each other could overwrite the data of a new one. */
  @Test
  void allOldDirectoriesAreRenamedBeforeTheFirstNewOneIsInstalled() throws Exception {
    Set<List<String>> seen = ConcurrentHashMap.newKeySet();
    group.servers.setCallHooks(
        (_, _, command) -> {
          if (command instanceof DqliteRecoveryCommand.InstallRecoveredDirectory)
            seen.add(nodes.names());
        },
        (_, _, _) -> {});
    StartResult run = begin();
    approve();
    group.expectResult(run, RecoverDqliteWorkflow.Result.class);
    assertThat(seen).hasSize(2).noneMatch(names -> names.contains("two"));
  }

  /**
   * Rolling back is impossible at that stage, so the run waits until a person removes the obstacle.
   */
  @Test
  void theRunWaitsForAProgramThatWasStartedTooEarly() throws Exception {
    Path early = directory.resolve("nodes/one");
    Set<String> tries = ConcurrentHashMap.newKeySet();
    group.servers.setCallHooks(
        (call, _, command) -> {
          if (!(command instanceof DqliteRecoveryCommand.InstallRecoveredDirectory)) return;
          tries.add("" + call);
          try {
            if (tries.size() == 1) Files.createDirectory(early);
            if (tries.size() == 3) Files.delete(early);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        },
        (_, _, _) -> {});
    StartResult run = begin();
    approve();
    assertThat(group.awaitOutcome(run)).isInstanceOf(RunOutcome.Completed.class);
    assertThat(nodes.ends()).isEqualTo(RECOVERED);
  }

  @Test
  void aMissingDirectoryIsNamed() throws Exception {
    var wrong = new RecoverDqliteWorkflow.Input("lxd", List.of("n0:/nowhere/global"));
    RunOutcome outcome = group.awaitOutcome(group.runs.start(wrong));
    assertThat(((RunOutcome.Failed) outcome).error().found()).contains("/nowhere/global");
  }
}
