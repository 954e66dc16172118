package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RemedyHostInfo;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.diagnosis.VolumeDiagnoser;
import io.backstay.fake.FileDamage;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.HealRequest;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.Directory;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Each file of a volume at an archive and a proxy is missing, empty, truncated, or has a flipped
 * bit when the server starts. The server still serves all volumes, and the commands of {@code
 * doctor} restore every point (rule P19).
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class DamagedFilesIT {
  private static final String VOLUME = "/state/volumes/vol0";
  private static final String IMAGE = "/image-000000";
  private static final int STEPS_MAX = 6;

  /** Patterns for the file names, relative to the volume's directory. */
  private static final List<List<String>> FILES =
      List.of(
          List.of("", "metadata"),
          List.of("", "metadata-copy"),
          List.of("", "image-000000.note"),
          List.of(IMAGE, "map-0"),
          List.of(IMAGE, "map-0-copy"),
          List.of(IMAGE, "000000"),
          List.of("/diffs", ".*\\.wdiff"),
          List.of("/diffs", ".*\\.side"));

  private static final List<List<String>> FILES_OF_PROXIES =
      List.of(
          List.of("", "metadata"),
          List.of("", "metadata-copy"),
          List.of("/spool", ".*\\.wdiff"),
          List.of("/spool", ".*\\.side"));

  private static FailingGroup base;

  @BeforeAll
  static void make() throws Exception {
    base = FailingGroup.create();
    base.group.archive.disk.directory("/restore").list();
  }

  @AfterAll
  static void end() {
    base.close();
  }

  static Stream<Arguments> damages() {
    return damages(FILES);
  }

  static Stream<Arguments> damagesOfProxies() {
    return damages(FILES_OF_PROXIES);
  }

  private static Stream<Arguments> damages(List<List<String>> files) {
    return files.stream()
        .flatMap(file ->
            Stream.of(FileDamage.values())
                .map(damage -> Arguments.of(file.get(0), file.get(1), damage)));
  }

  @ParameterizedTest
  @MethodSource("damages")
  void allPointsAreRecoveredAfterAnyDamageToAnArchiveFile(
      String below, String name, FileDamage damage) throws Exception {
    try (FailingGroup failing = base.copy()) {
      failing.writeAndCut();
      failing.awaitDelivery(List.of("a0", "a1"));
      List<Long> before = failing.group.points().stream().map(Point::gid).toList();
      failing.group.archive.kill();
      Directory directory = failing.group.archive.disk.directory(VOLUME + below);
      damage.applyTo(directory, newest(directory, name));
      failing.group.archive.start();
      for (Point point : failing.group.points()) verify(failing, point.gid());
      List<String> steps = recover(failing);
      assertThat(failing.group.points())
          .as("after %s", steps)
          .extracting(Point::gid)
          .containsAll(before);
      assertAllRestored(failing);
    }
  }

  @Test
  void anArchiveInAnOlderFormatIsRefusedAndLeftUnchanged() throws Exception {
    try (FailingGroup failing = base.copy()) {
      failing.group.archive.kill();
      Directory volume = failing.group.archive.disk.directory(VOLUME);
      for (String name : List.of("metadata", "metadata-copy", "image-000000.note")) {
        byte[] content = volume.read(name);
        content["backstay-metadata ".length()] = '2';
        volume.writeAtomically(name, content);
      }
      List<String> operations = new CopyOnWriteArrayList<>();
      failing.group.archive.disk.beforeEachOperation(operations::add);
      assertThatThrownBy(() -> failing.group.archive.start())
          .hasMessageContainingAll(
              "format version 2", "restore its volumes with that release, or create a new archive");
      assertThat(operations)
          .isNotEmpty()
          .noneMatch(operation ->
              operation.matches(
                  "(write|zero|append|create|extend|rename|delete|link).*/volumes/.*"));
    }
  }

  /** Verifies a point, which may be unreachable. */
  private static void verify(FailingGroup failing, long gid) throws Exception {
    String operation = "verify%d/a0".formatted(gid);
    try {
      failing.group.archive.start(operation, 0, new Work.Verify(gid, 0));
      failing.group.archive.await(operation);
    } catch (BackstayException e) {
      assertThat(e.error().code()).isEqualTo(ErrorCode.POINT_NOT_FOUND);
    }
  }

  private static String newest(Directory directory, String name) throws Exception {
    List<String> all =
        directory.list().stream().filter(file -> Pattern.matches(name, file)).toList();
    assertThat(all).as("files like %s", name).isNotEmpty();
    return all.getLast();
  }

  /**
   * Changes that no archive has yet may be lost with a file, but they never block later changes.
   */
  @ParameterizedTest
  @MethodSource("damagesOfProxies")
  void theBackupContinuesAfterAnyDamageToAProxyFile(String below, String name, FileDamage damage)
      throws Exception {
    try (FailingGroup failing = base.copy()) {
      failing.group.archive.kill();
      failing.group.otherArchive.kill();
      for (int i = 0; i < 3; i++) failing.writeAndCut();
      failing.awaitSent();
      failing.group.proxy.kill();
      Directory directory = failing.group.proxy.disk.directory(VOLUME + below);
      damage.applyTo(directory, newest(directory, name));
      failing.group.proxy.start();
      failing.group.archive.start();
      failing.group.otherArchive.start();
      failing.writeAndCut();
      failing.awaitSent();
      LoggedVolumeFixture.await(() -> !failing.hasUndeliveredDiffs());
      recover(failing);
      failing.writeAndCut();
      failing.awaitDelivery(List.of("a0", "a1"));
      failing.source.assertRestored(failing.source.newestGid());
    }
  }

  /** Data that no other archive has is read from the source, and new points are correct again. */
  @ParameterizedTest
  @ValueSource(strings = {"map-0", "000000"})
  void aVolumeWithOneArchiveGetsABackup(String name) throws Exception {
    try (FailingGroup failing = FailingGroup.create(List.of("a0"))) {
      for (InMemoryGroup.Server server : failing.servers().values()) server.start();
      failing.group.archive.disk.directory("/restore").list();
      Directory directory = failing.group.archive.disk.directory(VOLUME + IMAGE);
      for (String file : directory.list()) if (file.startsWith(name)) directory.delete(file);
      failing.writeAndCut();
      verify(failing, failing.group.points().getLast().gid());
      failing.writeAndCut();
      List<String> steps = recover(failing);
      assertThat(steps).first().asString().startsWith("StartWorkflow");
      failing.writeAndCut();
      failing.awaitDelivery(List.of("a0"));
      failing.source.assertRestored(failing.source.newestGid());
    }
  }

  /** The new file is recognised as the volume's file, even if the metadata is lost later. */
  @Test
  void aDataFileDeletedWhileInUseStillBelongsToTheVolume() throws Exception {
    Peer operator = new Peer("g", "operator", Role.OPERATOR);
    try (FailingGroup failing = base.copy()) {
      InMemoryGroup.Server storage = failing.group.storage;
      failing.writeAndCut();
      storage.disk.devices().delete(FailingGroup.DEVICE);
      assertThat(
              new VolumeDiagnoser(failing.evidence(), RemedyHostInfo.UNKNOWN)
                  .serverReportedProblems())
          .extracting(Problem::kind)
          .containsExactly(Problem.Kind.FILE_DELETED);
      storage.service.handle(operator, new Command.StopVolume("vol0"));
      storage.service.handle(operator, new Command.StartVolume("vol0"));
      storage.kill();
      for (String name : List.of("metadata", "metadata-copy"))
        storage.disk.directory(VOLUME).delete(name);
      storage.start();
      assertThat(recover(failing)).first().asString().contains("vol0");
      assertAllRestored(failing);
    }
  }

  private static void assertAllRestored(FailingGroup failing) throws Exception {
    failing.writeAndCut();
    failing.awaitDelivery(List.of("a0", "a1"));
    for (long gid : failing.source.history.keySet()) failing.source.assertRestored(gid);
  }

  /** Executes the steps of {@code recover run} until nothing is wrong. */
  static List<String> recover(FailingGroup failing) throws Exception {
    List<String> taken = new ArrayList<>();
    while (true) {
      VolumeDiagnoser diagnosis = new VolumeDiagnoser(failing.evidence(), RemedyHostInfo.UNKNOWN);
      List<Problem> problems = new ArrayList<>(diagnosis.problemsOfCopies());
      problems.addAll(diagnosis.serverReportedProblems());
      if (problems.isEmpty()) return taken;
      Problem first = problems.getFirst();
      assertThat(taken).as("still: %s", problems).hasSizeLessThan(STEPS_MAX);
      assertThat(first.remedy().needsApproval()).as("%s", first).isFalse();
      for (RemedyStep step : first.remedy().steps()) {
        taken.add(step.toString());
        take(failing, step);
      }
    }
  }

  private static void take(FailingGroup failing, RemedyStep step) throws Exception {
    switch (step) {
      case RemedyStep.StartWorkflow(ReplicateWorkflow.Input run) -> {
        if (FailingGroup.info(failing.server(run.to())).isEmpty())
          failing.add(failing.server(run.to()));
        String from = run.archive() == null ? "a0" : run.archive();
        failing.runOperation(
            failing.server(from), new Work.Replicate(run.to(), 0, false, Optional.empty(), false));
      }
      case RemedyStep.StartWorkflow(io.backstay.workflow.recovery.HealWorkflow.Input run) ->
          failing.runOperation(
              failing.server(run.archive()),
              new HealRequest(run.archive().equals("a0") ? "a1" : "a0"));
      case RemedyStep.StartWorkflow(HashBackupWorkflow.Input run) -> {
        InMemoryGroup.Server to = failing.server(run.archive() == null ? "a0" : run.archive());
        var work = new Work.HashBackup(to.self.name(), to.address, 0);
        var sent =
            (WorkResult.BackedUp)
                failing.runOperation(failing.group.storage, work).result().orElseThrow();
        // As the workflow does, wait for the log that makes the point restorable.
        LoggedVolumeFixture.await(() ->
            FailingGroup.info(to)
                .flatMap(Reply.VolumeInfo::newestPoint)
                .filter(point -> point.gid() >= sent.gid())
                .isPresent());
      }
      case RemedyStep.StartWorkflow(FullBackupWorkflow.Input run) -> {
        failing.backUp(run.archive() == null ? "a0" : run.archive());
        // The image becomes a point when its log has arrived.
        LoggedVolumeFixture.await(() -> !failing.group.points().isEmpty());
      }
      case RemedyStep.StartWorkflow(AddVolumeWorkflow.Input _) ->
          failing.add(failing.group.storage);
      case RemedyStep.Kick kick -> {
        for (InMemoryGroup.Server proxy : List.of(failing.group.proxy, failing.group.otherProxy))
          proxy.service.handle(InMemoryGroup.WORKER, new Command.Kick(kick.volume()));
        LoggedVolumeFixture.await(() -> !failing.hasUndeliveredDiffs());
      }
      default -> throw new AssertionError("not expected: " + step);
    }
  }
}
