package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Compression;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.OperationReport;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.platform.Env;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * The transfer of a volume's log to its archive: the choice of the proxy, the speed, and the
 * reports.
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ShippingIT {
  private static final int BYTES = 8 * MIB;
  private static final int FASTER = 20;
  private static final ShippingSettings IN_ORDER = ShippingSettings.defaults(List.of("p0", "p1"));

  private InMemoryGroup group;
  private LoggedVolumeFixture source;

  private void begin(Env env, ShippingSettings shipping) throws Exception {
    group = new InMemoryGroup(env);
    source = new LoggedVolumeFixture(group, BYTES);
    group.start();
    group.proxy.start();
    group.otherProxy.start();
    source.add(shipping);
    source.write(20);
    source.backUp("run/full");
  }

  @AfterEach
  void stop() throws Exception {
    group.killAll();
  }

  private Reply.DiffDeliveryInfo delivery() throws Exception {
    Reply reply = group.proxy.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply)
        .volumes()
        .getFirst()
        .spool()
        .orElseThrow()
        .deliveries()
        .getFirst();
  }

  private void assertRestorable() throws Exception {
    source.awaitPoint(source.newestGid());
    source.assertRestored(source.newestGid());
  }

  /** Rule X1. */
  @Test
  void theLogGoesToTheFirstAvailableProxyAndFailsBackWhenThePreferredOneReturns() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), IN_ORDER);
    LoggedVolumeFixture.await(() -> source.shipping().proxy().equals(Optional.of("p0")));
    group.proxy.kill();
    source.write(20);
    source.snapshot("run/without");
    LoggedVolumeFixture.await(() ->
        source.shipping().proxy().equals(Optional.of("p1"))
            && source.shipping().unsentBytes() == 0);
    assertThat(source.shipping().failingSince()).isEmpty();
    group.proxy.start();
    LoggedVolumeFixture.await(() -> source.shipping().proxy().equals(Optional.of("p0")));
    source.write(20);
    source.snapshot("run/with");
    assertRestorable();
    assertThat(delivery().diffs()).isZero();
  }

  /** If the storage server kept using that proxy, the volume's log would overflow (rule X1). */
  @Test
  void theLogAvoidsAProxyThatIsCutOffFromTheArchive() throws Exception {
    begin(
        AcceleratedEnv.withFactor(FASTER),
        new ShippingSettings(
            List.of("p0", "p1"), LogReleasePolicy.ARCHIVE, Compression.DEFAULT, 0, 0L));
    LoggedVolumeFixture.await(() -> source.shipping().proxy().equals(Optional.of("p0")));
    group.proxy.blocked = Set.of("a0");
    group.archive.killAndRestart(); // This ends the connection that the proxy already has.
    source.write(20);
    source.snapshot("run/around");
    assertRestorable();
    assertThat(source.shipping().proxy()).contains("p1");

    group.proxy.blocked = Set.of();
    LoggedVolumeFixture.await(() -> source.shipping().proxy().equals(Optional.of("p0")));
    source.write(20);
    source.snapshot("run/back");
    assertRestorable();
  }

  private ShippingSettings releasedBy(LogReleasePolicy who) {
    return new ShippingSettings(List.of("p0"), who, Compression.DEFAULT, 0, 0L);
  }

  private boolean isReleased() throws Exception {
    return source.logInfo().usedBytes() < MIB;
  }

  /** Rule X1: by default, the log is no longer needed once a proxy has it. */
  @Test
  void aLogIsReleasedWhenTheProxyHasIt() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), releasedBy(LogReleasePolicy.PROXY));
    group.archive.kill();
    source.fill();
    LoggedVolumeFixture.await(this::isReleased);
    assertThat(source.shipping().unarchivedBytes()).isGreaterThan(BYTES);
    group.archive.start();
    source.snapshot("run/after");
    assertRestorable();
    LoggedVolumeFixture.await(() -> source.shipping().unarchivedBytes() == 0);
  }

  @Test
  void aReleasedLogCountsAsUnarchivedBeforeTheFirstConfirmation() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), releasedBy(LogReleasePolicy.PROXY));
    group.archive.kill();
    group.storage.kill();
    group.storage.start();
    source.fill();
    LoggedVolumeFixture.await(this::isReleased);
    assertThat(source.shipping().unarchivedBytes()).isGreaterThan(BYTES);
    group.archive.start();
    source.snapshot("run/after");
    LoggedVolumeFixture.await(() -> source.shipping().unarchivedBytes() == 0);
  }

  /** Rule X1: with this setting, no data is lost with a proxy's disk. */
  @Test
  void aLogIsKeptUntilTheArchiveHasItIfSoConfigured() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), releasedBy(LogReleasePolicy.ARCHIVE));
    group.archive.kill();
    source.fill();
    source.snapshot("run/before");
    LoggedVolumeFixture.await(() -> source.shipping().unsentBytes() == 0);
    group.proxy.kill();
    group.proxy.loseDisk();
    assertThat(isReleased()).isFalse();
    group.proxy.start();
    group.archive.start();
    assertRestorable();
    LoggedVolumeFixture.await(this::isReleased);
  }

  /** Rule X2, and walb's wdiff-send-error. */
  @Test
  void anArchiveThatRefusesDiffsIsReportedWithTheReasonUntilItAcceptsThem() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), IN_ORDER);
    assertThat(delivery().failingSince()).isEmpty();
    group.archive.kill();
    source.write(20);
    source.snapshot("run/waits");
    LoggedVolumeFixture.await(() -> delivery().failingSince().isPresent());
    assertThat(delivery().error()).isPresent();
    assertThat(delivery().diffs()).isPositive();
    assertThat(delivery().oldest()).isPresent();
    group.archive.start();
    assertRestorable();
    LoggedVolumeFixture.await(() -> delivery().failingSince().isEmpty());
    assertThat(delivery().error()).isEmpty();
    assertThat(delivery().oldest()).isEmpty();
  }

  private static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  /** In this test, the retry delay never expires after two refusals. */
  @Test
  void aKickSendsPendingDataImmediately() throws Exception {
    begin(
        AcceleratedEnv.withoutLongTimeouts(FASTER, Duration.ofSeconds(1)),
        ShippingSettings.defaults(List.of("p0")));
    group.archive.kill();
    source.write(20);
    source.snapshot("run/archive-unreachable");
    LoggedVolumeFixture.await(() -> delivery().failingSince().isPresent());
    group.archive.start();
    while (!has(source.newestGid())) group.proxy.service.handle(OPERATOR, new Command.Kick("vol0"));
    group.proxy.kill();
    source.write(20);
    source.snapshot("run/proxy-unreachable");
    LoggedVolumeFixture.await(() -> source.shipping().failingSince().isPresent());
    group.proxy.start();
    while (!has(source.newestGid()))
      group.storage.service.handle(OPERATOR, new Command.Kick("vol0"));
    source.assertRestored(source.newestGid());
  }

  private boolean has(long gid) throws Exception {
    return group.points().stream().anyMatch(point -> point.gid() == gid);
  }

  private static ShippingSettings atMost(long log, long diffs) {
    return new ShippingSettings(
        List.of("p0"), LogReleasePolicy.PROXY, Compression.NONE, log, diffs);
  }

  /** The log is sent soon. The diffs would take minutes, so the archive does not have them yet. */
  @Test
  void diffsGoToTheArchiveAtTheAllowedRate() throws Exception {
    begin(Env.system(), atMost(0, 64 << 10));
    source.putRandom(0, 4 * MIB);
    source.snapshot("run/slow");
    LoggedVolumeFixture.await(() -> source.shipping().unsentBytes() == 0);
    assertThat(has(source.newestGid())).isFalse();
    assertThat(delivery().bytes()).isGreaterThan(4 * MIB);
    assertThat(delivery().failingSince()).isEmpty();
  }

  @Test
  void theLogGoesToTheProxyAtTheAllowedRate() throws Exception {
    begin(Env.system(), atMost(64 << 10, 0));
    source.putRandom(0, 4 * MIB);
    source.snapshot("run/slow");
    LoggedVolumeFixture.await(() -> source.shipping().proxy().isPresent());
    assertThat(source.shipping().unsentBytes()).isGreaterThan(4 * MIB);
    assertThat(source.shipping().failingSince()).isEmpty();
  }

  /** Simulates running out of memory: the storage must not wait for a thread that has died. */
  @Test
  void aProxyThatFailsUnexpectedlyIsSkippedAndRetriedLater() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), ShippingSettings.defaults(List.of("p0")));
    AtomicBoolean failed = new AtomicBoolean();
    group.proxy.disk.beforeEachOperation(operation -> {
      if (operation.contains("/spool/") && failed.compareAndSet(false, true))
        throw new OutOfMemoryError("cannot reserve direct buffer memory");
    });
    source.write(20);
    source.snapshot("run/snapshot");
    assertRestorable();
    assertThat(failed).isTrue();
  }

  /** The volume is served again without a command as soon as there is space. */
  @Test
  void aVolumeThatRanOutOfSpaceIsServedAgainWhenSpaceIsFreed() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), ShippingSettings.defaults(List.of("p0")));
    group.storage.service.handle(
        OPERATOR, new Command.ResetVolumeLog("vol0", source.logInfo().session()));
    group.storage.disk.beforeEachOperation(operation -> {
      if (operation.contains(LoggedVolume.STATE_FILE)) group.storage.disk.capacity(0);
    });
    group.storage.start("run/again", 3, group.backupWork());
    LoggedVolumeFixture.await(
        () -> volume().findProblem(ReportedProblem.Kind.NOT_SERVED).isPresent());
    group.storage.disk.beforeEachOperation(_ -> {});
    group.storage.disk.capacity(Long.MAX_VALUE);
    assertThat(group.storage.await("run/again").state()).isEqualTo(OperationReport.State.DONE);
    assertThat(volume().problems()).isEmpty();
    source.write(20);
    source.snapshot("run/snapshot");
    assertRestorable();
  }

  private Reply.VolumeInfo volume() throws Exception {
    Reply reply = group.storage.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst();
  }
}
