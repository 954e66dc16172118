package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.images.ImageInspector;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.SharedRetention;
import io.backstay.model.ShippingSettings;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.GrantCodec;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An archive removes only points that its policy does not keep (rules T1 and T2). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class RetainTest {
  private static final RetentionPolicy LAST_TWO =
      new RetentionPolicy(2, Duration.ZERO, 0, 0, 0, 0, 0, ZoneOffset.UTC);

  private static final RetentionPolicy LAST_HUNDRED =
      new RetentionPolicy(100, Duration.ZERO, 0, 0, 0, 0, 0, ZoneOffset.UTC);

  private InMemoryGroup group;

  @AfterEach
  void stop() throws Exception {
    group.killAll();
  }

  private WorkResult done(String operation, Work work) throws Exception {
    group.archive.start(operation, 0, work);
    OperationReport report = group.archive.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return report.result().orElseThrow();
  }

  private void keepLastTwo() throws Exception {
    set("set", LAST_TWO);
  }

  private List<Long> gids() throws Exception {
    return group.points().stream().map(Point::gid).toList();
  }

  @Test
  void pointsOfALogAreMergedAndTheRemainingOnesAreCorrect() throws Exception {
    group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
    LoggedVolumeFixture source = new LoggedVolumeFixture(group, 8 * MIB);
    group.start();
    group.proxy.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.fill();
    source.backUp("run/full");
    for (int i = 0; i < 6; i++) {
      source.write(20);
      if (i == 2) source.snapshot("before-upgrade");
      else source.snapshotWithoutLabel("run/" + i);
    }
    source.awaitPoint(source.newestGid());
    long first = gids().getFirst();
    keepLastTwo();
    List<PointRemovalDecision> dispositions = planned();
    WorkResult.Retained retained = (WorkResult.Retained) done("retain", new Work.Retain());
    assertThat(retained.removed()).isPositive();
    List<Long> staying =
        dispositions.stream()
            .filter(PointRemovalDecision::isRetained)
            .map(PointRemovalDecision::gid)
            .toList();
    assertThat(gids()).contains(first).containsExactlyElementsOf(staying);
    for (long gid : gids()) if (source.history.containsKey(gid)) source.assertRestored(gid);
    group.archive.killAndRestart();
    assertThat(gids()).containsExactlyElementsOf(staying);
    assertThat(((WorkResult.Retained) done("again", new Work.Retain())).removed()).isZero();
  }

  private List<PointRemovalDecision> planned() throws Exception {
    Reply reply =
        group.archive.service.handle(
            InMemoryGroup.WORKER, Command.PreviewRetention.forCurrentPolicy("vol0"));
    return group.decisions(reply);
  }

  /** Rule T1: a lock cannot be lifted by a grant, a later policy or a release. */
  @Test
  void nothingRemovesALockedPoint() throws Exception {
    group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
    LoggedVolumeFixture source = new LoggedVolumeFixture(group, 4 * MIB);
    group.start();
    group.proxy.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.fill();
    source.backUp("run/full");
    source.write(5);
    source.snapshot("before-upgrade");
    long locked = source.newestGid();
    source.write(5);
    source.snapshot("later");
    source.awaitPoint(source.newestGid());
    Duration lock = Duration.ofDays(30);
    RetentionPolicy locking =
        new RetentionPolicy(2, Duration.ZERO, 0, 0, 0, 0, 0, ZoneOffset.UTC, lock);
    set("lock", locking);
    set("no-lock", LAST_TWO);
    group.archive.service.handle(
        InMemoryGroup.WORKER, new Command.ReleaseHold("lock/" + locked, "vol0"));
    group.archive.killAndRestart();

    Point point =
        group.points().stream().filter(listed -> listed.gid() == locked).findFirst().get();
    assertThat(point.lockedUntil()).contains(point.time().plus(lock));
    assertRefused(
        new Work.DeletePoint(
            locked,
            Optional.of(InMemoryGroup.grant("delete-point", Long.toString(locked), "delete"))));
    long newest = source.newestGid();
    assertRefused(
        new Work.Apply(
            newest, Optional.of(InMemoryGroup.grant("apply", Long.toString(newest), "apply"))));
    done("retain", new Work.Retain());
    assertThat(gids()).contains(locked);
  }

  private void set(String nonce, RetentionPolicy policy) throws Exception {
    done(nonce, InMemoryGroup.setRetentionWork(policy, nonce));
  }

  private void assertRefused(Work work) {
    assertThatThrownBy(() -> group.archive.start("refused/" + work.kind().externalName(), 99, work))
        .isInstanceOfSatisfying(
            BackstayException.class, e -> assertThat(e.error().code()).isEqualTo(ErrorCode.LOCKED));
  }

  @Test
  void imagesOfAPlainVolumeAreRemoved() throws Exception {
    group = new InMemoryGroup();
    group.start();
    group.addVolume(2 * MIB, 1);
    for (int i = 0; i < 5; i++) group.backUp("run/" + i, 2 + i);
    keepLastTwo();
    done("retain", new Work.Retain());
    assertThat(gids()).containsExactly(0L, 3L, 4L);
  }

  /** Rule G4. */
  @Test
  void aBackupWaitsForRetentionWhileRestoresWork() throws Exception {
    group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
    group.start();
    byte[] content = group.addVolume(2 * MIB, 1);
    for (int i = 0; i < 5; i++) group.backUp("run/" + i, 2 + i);
    keepLastTwo();
    group.stubDestroyCheck(_ -> new Reply.Refused(ErrorInfo.of(ErrorCode.STARTING, "not yet")));
    group.archive.start("retain", 0, new Work.Retain());
    group.storage.start("run/due", 10, group.backupWork());
    assertThat(group.storage.awaitWaiting("run/due")).endsWith("retain of vol0 must finish first");
    assertThat(group.restoreAndRead("restore", 1, "/restore/1")).isEqualTo(content);
    assertThatThrownBy(() -> group.archive.start("second", 0, new Work.Retain()))
        .isInstanceOfSatisfying(
            BackstayException.class, e -> assertThat(e.error().code()).isEqualTo(ErrorCode.BUSY));

    group.stubDestroyCheck(_ -> new Reply.Done());
    assertThat(group.storage.await("run/due").state()).isEqualTo(OperationReport.State.DONE);
    assertThat(gids()).containsExactly(0L, 3L, 4L, 5L);
  }

  /** Rule G11: retention and replication push other operations out of the ledger. */
  @Test
  void knownDamageAndTheLastVerificationOutliveTheLedger() throws Exception {
    group = new InMemoryGroup();
    group.start();
    group.addVolume(2 * MIB, 1);
    group.backUp("run/full", 2);
    keepLastTwo();
    done("intact", new Work.Verify(0, 0));
    ImageInspector.flipBit(group.archive.disk, "/state/volumes/vol0/image-000000", MIB, 7);
    group.archive.start("damaged", 0, new Work.Verify(0, 0));
    assertThat(InMemoryGroup.errorCode(group.archive.await("damaged")))
        .isEqualTo(ErrorCode.VERIFICATION_FAILED);
    for (int i = 0; i < 110; i++) done("retain/" + i, new Work.Retain());
    group.archive.killAndRestart();

    assertThatThrownBy(() -> group.archive.watch("damaged")).isInstanceOf(BackstayException.class);
    assertThat(group.archive.watch("intact").state()).isEqualTo(OperationReport.State.DONE);
    Reply volumes = group.archive.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    assertThat(((Reply.Volumes) volumes).find("vol0").orElseThrow().problems())
        .extracting(ReportedProblem::kind)
        .containsExactly(ReportedProblem.Kind.DAMAGED);
  }

  /** Rule U13: the policy may have been meant for another volume. */
  @Test
  void pointsRetainedByThePreviousPolicyStayAFewDaysLonger() throws Exception {
    group = new InMemoryGroup();
    group.start();
    group.addVolume(2 * MIB, 1);
    for (int i = 0; i < 5; i++) group.backUp("run/" + i, 2 + i);
    set("long", LAST_HUNDRED);
    keepLastTwo();
    assertThat(planned())
        .allMatch(PointRemovalDecision::isRetained)
        .anyMatch(disposition ->
            disposition.reasons().getFirst().startsWith("the previous policy, until "));
    done("retain", new Work.Retain());
    assertThat(gids()).hasSize(5);
  }

  /** One policy for many volumes, which also applies to volumes that are added later. */
  @Test
  void aVolumeWithoutAPolicyUsesTheSharedOne() throws Exception {
    group = new InMemoryGroup();
    group.start();
    group.addVolume(2 * MIB, 1);
    for (int i = 0; i < 5; i++) group.backUp("run/" + i, 2 + i);
    assertThatThrownBy(() -> group.archive.start("others", 0, retaining("db-*,vol1", LAST_TWO)))
        .isInstanceOf(BackstayException.class);
    done("retain", retaining("db-*,vol*", LAST_TWO));
    assertThat(gids()).containsExactly(0L, 3L, 4L);

    set("all", LAST_HUNDRED);
    group.backUp("run/5", 7);
    done("own", retaining("*", LAST_TWO));
    assertThat(gids()).as("its own policy goes before that").hasSize(4);
  }

  @Test
  void aShortenedSharedPolicyWaitsToo() throws Exception {
    group = new InMemoryGroup();
    group.start();
    group.addVolume(2 * MIB, 1);
    for (int i = 0; i < 5; i++) group.backUp("run/" + i, 2 + i);
    done("long", retaining("*", LAST_HUNDRED));
    group.archive.killAndRestart();
    Command plan = new Command.PreviewRetention("vol0", Optional.empty(), Optional.of(LAST_TWO), 0);
    assertThat(group.decisions(group.archive.service.handle(InMemoryGroup.WORKER, plan)))
        .hasSize(5)
        .allMatch(PointRemovalDecision::isRetained);
    done("short", retaining("*", LAST_TWO));
    assertThat(gids()).hasSize(5);
    keepLastTwo();
    done("own", new Work.Retain());
    assertThat(gids()).hasSize(5);
  }

  @Test
  void anOverlappingPolicyKeepsItsPointsBeforeItHasEverRun() throws Exception {
    group = new InMemoryGroup();
    group.start();
    group.addVolume(2 * MIB, 1);
    for (int i = 0; i < 5; i++) group.backUp("run/" + i, 2 + i);
    String grant =
        GrantCodec.encode(
            InMemoryGroup.signed(Cbor.write(new SharedRetention("g", "vol0", LAST_HUNDRED))));
    group.schedules =
        List.of(
            new ScheduleRecord(
                "long-keep",
                1,
                "vol0",
                "Retain",
                Map.of("grant", grant),
                new ScheduleRecord.Recurrence.Every(Duration.ofDays(1)),
                false,
                Instant.EPOCH));
    Command preview =
        new Command.PreviewRetention("vol0", Optional.empty(), Optional.of(LAST_TWO), 0);
    assertThat(group.decisions(group.archive.service.handle(InMemoryGroup.WORKER, preview)))
        .hasSize(5)
        .allMatch(PointRemovalDecision::isRetained);

    done("short", retaining("*", LAST_TWO));

    assertThat(gids()).hasSize(5);
  }

  private static Work retaining(String volumes, RetentionPolicy policy) {
    byte[] shared = Cbor.write(new SharedRetention("g", volumes, policy));
    return new Work.Retain(Optional.of(InMemoryGroup.signed(shared)));
  }

  @Test
  void nothingIsRemovedWithoutASignedPolicy() throws Exception {
    group = new InMemoryGroup();
    group.start();
    group.addVolume(2 * MIB, 1);
    group.backUp("run/full", 2);
    assertThatThrownBy(() -> group.archive.start("retain", 0, new Work.Retain()))
        .isInstanceOf(BackstayException.class);
    Work unsigned = new Work.SetRetention(Optional.of(LAST_TWO), Optional.empty());
    assertThatThrownBy(() -> group.archive.start("set", 0, unsigned))
        .isInstanceOf(BackstayException.class);
  }
}
