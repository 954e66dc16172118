package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Site;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.VolumeDiagnosis;
import io.backstay.model.Heal;
import io.backstay.model.Point;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.Directory;
import io.backstay.twin.FileDamage;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.workflow.AddVolume;
import io.backstay.workflow.FullBackup;
import io.backstay.workflow.HashBackup;
import io.backstay.workflow.Replicate;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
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
 * Each file of a volume at an archive and a proxy is missing, empty, truncated, or has a wrong bit
 * when the server starts. The server still serves all volumes, and the commands of {@code doctor}
 * restore every point (rule P19).
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class DamagedFilesTest {
  private static final String VOLUME = "/state/volumes/vol0";
  private static final int STEPS_MAX = 6;

  /** Patterns for their names, below the directory of the volume. */
  private static final List<List<String>> FILES =
      List.of(
          List.of("", "metadata"),
          List.of("", "metadata-copy"),
          List.of("", "image-000000.note"),
          List.of("", "image-000000.sums"),
          List.of("", "image-000000.sums-copy"),
          List.of("", "image-000000.raw"),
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
    base = FailingGroup.make();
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
  void whateverHappensToAFileOfAnArchiveAllPointsComeBack(
      String below, String name, FileDamage damage) throws Exception {
    try (FailingGroup its = base.twin()) {
      its.change();
      its.awaitDelivery(List.of("a0", "a1"));
      List<Long> before = its.group.points().stream().map(Point::gid).toList();
      its.group.archive.die();
      Directory directory = its.group.archive.disk.directory(VOLUME + below);
      damage.on(directory, newest(directory, name));
      its.group.archive.start();
      for (Point point : its.group.points()) verify(its, point.gid());
      List<String> steps = recover(its);
      assertThat(its.group.points())
          .as("after %s", steps)
          .extracting(Point::gid)
          .containsAll(before);
      assertAllRestored(its);
    }
  }

  /** Solves whatever the diagnosis finds. */
  private static void verify(FailingGroup its, long gid) throws Exception {
    String operation = "verify%d/a0".formatted(gid);
    try {
      its.group.archive.start(operation, 0, new Work.Verify(gid, 0));
      its.group.archive.await(operation);
    } catch (RefusedException e) {
      assertThat(e.refusal().code()).isEqualTo(RefusalCode.POINT_NOT_REACHABLE);
    }
  }

  private static String newest(Directory directory, String name) throws Exception {
    List<String> all = directory.list().stream().filter(it -> Pattern.matches(name, it)).toList();
    assertThat(all).as("files like %s", name).isNotEmpty();
    return all.getLast();
  }

  /**
   * Changes that no archive has yet may be lost with a file, but later changes never wait for them.
   */
  @ParameterizedTest
  @MethodSource("damagesOfProxies")
  void whateverHappensToAFileOfAProxyTheBackupContinues(
      String below, String name, FileDamage damage) throws Exception {
    try (FailingGroup its = base.twin()) {
      its.group.archive.die();
      its.group.otherArchive.die();
      for (int i = 0; i < 3; i++) its.change();
      its.awaitSent();
      its.group.proxy.die();
      Directory directory = its.group.proxy.disk.directory(VOLUME + below);
      damage.on(directory, newest(directory, name));
      its.group.proxy.start();
      its.group.archive.start();
      its.group.otherArchive.start();
      its.change();
      its.awaitSent();
      LoggedSource.await(() -> !its.isUnderWay());
      recover(its);
      its.change();
      its.awaitDelivery(List.of("a0", "a1"));
      its.source.assertRestored(its.source.newest());
    }
  }

  /** Data that no other archive has come from the source, and new points are right again. */
  @ParameterizedTest
  @ValueSource(strings = {"image-000000.sums", "image-000000.raw"})
  void aVolumeWithOneArchiveGetsABackup(String name) throws Exception {
    try (FailingGroup its = FailingGroup.make(List.of("a0"))) {
      for (TwinGroup.Server server : its.servers().values()) server.start();
      its.group.archive.disk.directory("/restore").list();
      Directory directory = its.group.archive.disk.directory(VOLUME);
      for (String file : directory.list()) if (file.startsWith(name)) directory.delete(file);
      its.change();
      verify(its, its.group.points().getLast().gid());
      its.change();
      List<String> steps = recover(its);
      assertThat(steps).first().asString().startsWith("Run");
      its.change();
      its.awaitDelivery(List.of("a0"));
      its.source.assertRestored(its.source.newest());
    }
  }

  /** The new file is recognised as that of the volume, even if the metadata are lost later. */
  @Test
  void aDataFileThatWasDeletedInUseStaysThatOfTheVolume() throws Exception {
    Peer operator = new Peer("g", "operator", Role.OPERATOR);
    try (FailingGroup its = base.twin()) {
      TwinGroup.Server storage = its.group.storage;
      its.change();
      storage.disk.devices().delete(FailingGroup.DEVICE);
      assertThat(new VolumeDiagnosis(its.evidence(), Site.UNKNOWN).said())
          .extracting(Problem::kind)
          .containsExactly(Problem.Kind.FILE_DELETED);
      storage.service.answer(operator, new Command.StopVolume("vol0"));
      storage.service.answer(operator, new Command.StartVolume("vol0"));
      storage.die();
      for (String name : List.of("metadata", "metadata-copy"))
        storage.disk.directory(VOLUME).delete(name);
      storage.start();
      assertThat(recover(its)).first().asString().contains("vol0");
      assertAllRestored(its);
    }
  }

  private static void assertAllRestored(FailingGroup its) throws Exception {
    its.change();
    its.awaitDelivery(List.of("a0", "a1"));
    for (long gid : its.source.history.keySet()) its.source.assertRestored(gid);
  }

  /** Carries out the steps of {@code recover run}, until nothing is wrong. */
  static List<String> recover(FailingGroup its) throws Exception {
    List<String> taken = new ArrayList<>();
    while (true) {
      VolumeDiagnosis diagnosis = new VolumeDiagnosis(its.evidence(), Site.UNKNOWN);
      List<Problem> problems = new ArrayList<>(diagnosis.copies());
      problems.addAll(diagnosis.said());
      if (problems.isEmpty()) return taken;
      Problem first = problems.getFirst();
      assertThat(taken).as("still: %s", problems).hasSizeLessThan(STEPS_MAX);
      assertThat(first.remedy().needsApproval()).as("%s", first).isFalse();
      for (Step step : first.remedy().steps()) {
        taken.add(step.toString());
        take(its, step);
      }
    }
  }

  private static void take(FailingGroup its, Step step) throws Exception {
    switch (step) {
      case Step.Run(Replicate.Input run) -> {
        if (FailingGroup.facts(its.server(run.to())).isEmpty()) its.add(its.server(run.to()));
        String from = run.archive() == null ? "a0" : run.archive();
        its.done(its.server(from), new Work.Replicate(run.to(), 0, false, Optional.empty(), false));
      }
      case Step.Run(io.backstay.workflow.Heal.Input run) ->
          its.done(its.server(run.archive()), new Heal(run.archive().equals("a0") ? "a1" : "a0"));
      case Step.Run(HashBackup.Input run) -> {
        TwinGroup.Server to = its.server(run.archive() == null ? "a0" : run.archive());
        var work = new Work.HashBackup(to.self.name(), to.address, 0);
        var sent = (WorkResult.BackedUp) its.done(its.group.storage, work).result().orElseThrow();
        // As the workflow does, wait for the log that makes the point restorable.
        LoggedSource.await(() ->
            FailingGroup.facts(to)
                .flatMap(Reply.VolumeFacts::newest)
                .filter(point -> point.gid() >= sent.gid())
                .isPresent());
      }
      case Step.Run(FullBackup.Input run) -> {
        its.backUp(run.archive() == null ? "a0" : run.archive());
        // The image becomes a point when its log has arrived.
        LoggedSource.await(() -> !its.group.points().isEmpty());
      }
      case Step.Run(AddVolume.Input _) -> its.add(its.group.storage);
      case Step.Kick kick -> {
        for (TwinGroup.Server proxy : List.of(its.group.proxy, its.group.otherProxy))
          proxy.service.answer(TwinGroup.WORKER, new Command.Kick(kick.volume()));
        LoggedSource.await(() -> !its.isUnderWay());
      }
      default -> throw new AssertionError("not expected: " + step);
    }
  }
}
