package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.OperationReport;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The settings for a volume's log can change while the volume is in use (rule M3). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class SettingsIT {
  private static final int BYTES = 8 * MIB;
  private static final int FASTER = 20;

  /** At this rate, 1 MiB takes longer than the test's timeout. */
  private static final long CRAWL = 8 << 10;

  private InMemoryGroup group;
  private LoggedVolumeFixture source;

  private void begin(Env env, ShippingSettings shipping) throws Exception {
    group = new InMemoryGroup(env);
    source = new LoggedVolumeFixture(group, BYTES);
    group.start();
    group.proxy.start();
    group.otherProxy.start();
    source.add(shipping);
    source.backUp("run/full");
  }

  @AfterEach
  void stop() throws Exception {
    group.killAll();
  }

  private static ShippingSettings by(
      LogReleasePolicy who, Compression compression, long log, long diffs) {
    return new ShippingSettings(List.of("p0"), who, compression, log, diffs);
  }

  private static ShippingSettings compressed(Compression compression) {
    return by(LogReleasePolicy.PROXY, compression, 0, 0);
  }

  private static ShippingSettings atMost(long log, long diffs) {
    return by(LogReleasePolicy.PROXY, Compression.NONE, log, diffs);
  }

  private static Reply.VolumeInfo info(InMemoryGroup.Server server) throws Exception {
    Reply reply = server.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst();
  }

  private long waitingBytes() throws Exception {
    return info(group.proxy).spool().orElseThrow().bytes();
  }

  private void snapshotAtTheProxy(String operation) throws Exception {
    source.snapshot(operation);
    LoggedVolumeFixture.await(() -> source.shipping().unsentBytes() == 0);
  }

  private void assertRestorable() throws Exception {
    source.awaitPoint(source.newestGid());
    source.assertRestored(source.newestGid());
  }

  @Test
  void aNewCompressionAppliesToTheNextDiffAndSoonReachesAllServers() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), compressed(Compression.DEFAULT));
    group.archive.kill();
    source.put(0, "the same again  ".repeat(4 * MIB / 16).getBytes());
    snapshotAtTheProxy("run/small");
    assertThat(waitingBytes()).isLessThan(MIB);
    source.setRecord(2, compressed(Compression.NONE));
    LoggedVolumeFixture.await(() -> info(group.proxy).recordVersion() == 2);
    source.put(4 * MIB, "the same again  ".repeat(4 * MIB / 16).getBytes());
    snapshotAtTheProxy("run/large");
    assertThat(waitingBytes()).isGreaterThan(4 * MIB);
    group.archive.start();
    assertRestorable();
    assertThat(info(group.archive).recordVersion()).isEqualTo(2);
    group.storage.killAndRestart();
    source.write(20);
    source.snapshot("run/restarted");
    assertRestorable();
    assertThat(info(group.storage).recordVersion()).isEqualTo(2);
  }

  /** Rule X2: by then, the archive knows that the record does not name this proxy any more. */
  @Test
  void aRemovedProxyStillDeliversItsDiffs() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), ShippingSettings.defaults(List.of("p0")));
    group.archive.kill();
    source.write(20);
    snapshotAtTheProxy("run/by-p0");
    long byFormer = source.newestGid();
    group.proxy.kill();
    source.setRecord(
        2,
        new ShippingSettings(
            List.of("p1"), LogReleasePolicy.PROXY, Compression.DEFAULT, 0, 0L, List.of("p0")));
    LoggedVolumeFixture.await(() -> source.shipping().proxy().equals(Optional.of("p1")));
    source.write(20);
    snapshotAtTheProxy("run/by-p1");
    group.archive.start();
    LoggedVolumeFixture.await(() -> info(group.archive).recordVersion() == 2);
    group.proxy.start();
    assertRestorable();
    source.assertRestored(byFormer);
    LoggedVolumeFixture.await(() -> info(group.proxy).recordVersion() == 2 && waitingBytes() == 0);
  }

  /**
   * Rule X1. Log that was released once a proxy had it cannot be resent. Regression test: the
   * storage looked for the log after the archives' newest cut, found none, and stopped sending.
   */
  @Test
  void aLogSwitchedToWaitForArchivesContinuesAfterTheReleasedPart() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), ShippingSettings.defaults(List.of("p0")));
    source.write(20);
    source.snapshot("run/archived");
    assertRestorable();
    group.archive.kill();
    for (String operation : List.of("run/one", "run/two", "run/three")) {
      source.write(20);
      snapshotAtTheProxy(operation);
    }
    source.setRecord(2, by(LogReleasePolicy.ARCHIVE, Compression.NONE, 0, 0));
    LoggedVolumeFixture.await(() -> info(group.proxy).recordVersion() == 2);
    source.write(20);
    snapshotAtTheProxy("run/under-the-new-record");
    group.archive.start();
    assertRestorable();
    LoggedVolumeFixture.await(() -> source.shipping().unarchivedBytes() == 0);
  }

  @Test
  void aNewLogRateLimitAppliesImmediately() throws Exception {
    begin(Env.system(), atMost(CRAWL, 0));
    source.putRandom(0, 4 * MIB);
    source.snapshot("run/slow");
    LoggedVolumeFixture.await(() -> source.shipping().proxy().isPresent());
    assertThat(source.shipping().unsentBytes()).isGreaterThan(4 * MIB);
    source.setRecord(2, atMost(0, 0));
    LoggedVolumeFixture.await(() -> source.shipping().unsentBytes() == 0);
    assertRestorable();
  }

  /** Rule P16: otherwise, history would be lost because of a limit. */
  @Test
  void noRateLimitAppliesToAHalfFullLog() throws Exception {
    begin(Env.system(), atMost(CRAWL, 0));
    long half = source.logInfo().capacityBytes() / 2;
    while (source.logInfo().usedBytes() <= half) source.putRandom(0, 4 * MIB);
    source.snapshot("run/half");
    LoggedVolumeFixture.await(() -> source.logInfo().usedBytes() < half);
    source.setRecord(2, atMost(0, 0));
    assertRestorable();
  }

  @Test
  void aNewDiffRateLimitAppliesImmediately() throws Exception {
    begin(Env.system(), atMost(0, CRAWL));
    source.putRandom(0, 4 * MIB);
    snapshotAtTheProxy("run/slow");
    assertThat(waitingBytes()).isGreaterThan(4 * MIB);
    source.setRecord(2, atMost(0, 0));
    assertRestorable();
  }

  /** Rule P16. */
  @Test
  void noRateLimitAppliesToDiffsThatFillTheDisk() throws Exception {
    begin(Env.system(), atMost(0, CRAWL));
    source.putRandom(0, 4 * MIB);
    snapshotAtTheProxy("run/slow");
    assertThat(waitingBytes()).isGreaterThan(4 * MIB);
    group.proxy.disk.capacity(6 * MIB);
    assertRestorable();
  }

  /** Rule X1: there are no writes, so no later cut would release it. */
  @Test
  void aLogStoredAtAProxyIsReleasedAsSoonAsTheSettingAllows() throws Exception {
    begin(
        AcceleratedEnv.withFactor(FASTER), by(LogReleasePolicy.ARCHIVE, Compression.DEFAULT, 0, 0));
    group.archive.kill();
    source.fill();
    snapshotAtTheProxy("run/waits");
    assertThat(source.logInfo().usedBytes()).isGreaterThan(BYTES);
    source.setRecord(2, compressed(Compression.DEFAULT));
    LoggedVolumeFixture.await(() -> source.logInfo().usedBytes() < MIB);
  }

  @Test
  void aRecordForAnotherVolumeOrLocationIsRefused() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), compressed(Compression.DEFAULT));
    VolumeRecord other =
        VolumeRecord.builder()
            .version(2)
            .volume("vol0")
            .kind(source.record(2, BYTES, ShippingSettings.NONE).kind())
            .sizeBytes(BYTES)
            .device("/dev/other")
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .log(source.record(2, BYTES, ShippingSettings.NONE).log())
            .build();
    assertThatThrownBy(
            () -> group.storage.start("set/other", 9, InMemoryGroup.setVolumeWork(other)))
        .isInstanceOfSatisfying(
            BackstayException.class,
            refused -> assertThat(refused.error().code()).isEqualTo(ErrorCode.NOT_FOUND));
  }

  /** A resize after a settings change that one server missed. */
  @Test
  void aResizeAlsoAppliesTheSettings() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), compressed(Compression.DEFAULT));
    source.resize(2 * BYTES, 3, compressed(Compression.NONE));
    assertThat(info(group.storage).recordVersion()).isEqualTo(3);
    source.putRandom(2 * BYTES - MIB, MIB);
    source.snapshot("run/larger");
    assertRestorable();
  }

  /** The interval was one day. The resize sets it to one second, which takes effect immediately. */
  @Test
  void aResizeAlsoAppliesTheCutInterval() throws Exception {
    begin(AcceleratedEnv.withFactor(FASTER), ShippingSettings.defaults(List.of("p0")));
    group.storage.start(
        "set/2",
        4,
        InMemoryGroup.setVolumeWork(cutEvery(WriteLogConfig.CUT_SECONDS_MAX, 2, BYTES)));
    assertThat(group.storage.await("set/2").state()).isEqualTo(OperationReport.State.DONE);
    Work resize = InMemoryGroup.resizeWork(cutEvery(1, 3, 2 * BYTES));
    for (InMemoryGroup.Server server : List.of(group.archive, group.storage)) {
      server.start("resize/" + server.self.name(), 5, resize);
      assertThat(server.await("resize/" + server.self.name()).state())
          .isEqualTo(OperationReport.State.DONE);
    }
    // The first cut may still come from the old interval.
    for (int cut = 0; cut < 3; cut++) {
      long before = newestCut();
      source.write(1);
      LoggedVolumeFixture.await(() -> newestCut() > before);
    }
  }

  private long newestCut() throws Exception {
    return source.logInfo().newestCut().map(Cut::gid).orElse(-1L);
  }

  private VolumeRecord cutEvery(int seconds, long version, long bytes) throws Exception {
    VolumeRecord record = source.record(version, bytes, ShippingSettings.defaults(List.of("p0")));
    WriteLogConfig log = record.log().orElseThrow();
    return record
        .withLogSettings(
            log.withPolicyAndCutInterval(log.onFull(), seconds), record.shipping().orElseThrow())
        .withVersion(version);
  }
}
