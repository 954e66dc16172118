package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.OperationReport;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.Directory;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A storage starts and stops serving a logged volume, and reports the state of its log. */
@Timeout(60)
class ServingIT {
  private static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();

  @BeforeEach
  void add() throws Exception {
    group.start();
    Reply.DefaultPaths own =
        (Reply.DefaultPaths)
            group.storage.service.handle(OPERATOR, new Command.FindDefaultPaths("vol0"));
    VolumeRecord record =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.LOGGED)
            .sizeBytes(InMemoryGroup.MIB)
            .device(own.data())
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .log(
                Optional.of(
                    new WriteLogConfig(
                        own.log(),
                        16L << 20,
                        1 << 20,
                        LogFullPolicy.BLOCK,
                        WriteLogConfig.CUT_SECONDS)))
            .build();
    group.storage.start("add/s0", 1, InMemoryGroup.addWork(record));
    assertThat(group.storage.await("add/s0").state()).isEqualTo(OperationReport.State.DONE);
  }

  private Reply ask(Peer peer, Command command) throws Exception {
    return group.storage.service.handle(peer, command);
  }

  private Reply.VolumeInfo volume() throws Exception {
    return one(ask(OPERATOR, new Command.ListVolumes()));
  }

  private static Reply.VolumeInfo one(Reply reply) {
    return ((Reply.Volumes) reply).volumes().getFirst();
  }

  private ErrorCode errorCode(Peer peer, Command command) {
    BackstayException[] found = new BackstayException[1];
    assertThatThrownBy(() -> ask(peer, command))
        .isInstanceOfSatisfying(BackstayException.class, refused -> found[0] = refused);
    return found[0].error().code();
  }

  @Test
  void aStoppedVolumeStaysStoppedUntilItIsStarted() throws Exception {
    assertThat(volume().state()).isEqualTo("SYNC_READY");
    String uri = volume().log().orElseThrow().nbdUri();
    Reply.VolumeInfo stopped = one(ask(OPERATOR, new Command.StopVolume("vol0")));
    assertThat(stopped.state()).isEqualTo("STOPPED");
    assertThat(stopped.log()).isEmpty();
    assertThat(one(ask(OPERATOR, new Command.StopVolume("vol0")))).isEqualTo(stopped);
    assertThat(errorCode(OPERATOR, new Command.TakeSnapshot("vol0", Optional.empty())))
        .isEqualTo(ErrorCode.WRONG_STATE);
    group.storage.killAndRestart();
    assertThat(volume().state()).isEqualTo("STOPPED");
    Reply.VolumeInfo started = one(ask(OPERATOR, new Command.StartVolume("vol0")));
    assertThat(started.state()).isEqualTo("SYNC_READY");
    assertThat(started.log().orElseThrow().nbdUri()).isEqualTo(uri);
    assertThat(one(ask(OPERATOR, new Command.StartVolume("vol0")))).isEqualTo(started);
    group.storage.killAndRestart();
    assertThat(volume().log()).isPresent();
  }

  /** Rule AT5. */
  @Test
  void theContentIdChangesWithAnAcceptedLossButNotWithARestartOrAGap() throws Exception {
    String uri = volume().log().orElseThrow().nbdUri();
    group.storage.killAndRestart();
    ask(OPERATOR, new Command.ResetVolumeLog("vol0", Integer.MAX_VALUE));
    assertThat(volume().log().orElseThrow().nbdUri()).isEqualTo(uri);

    group.storage.disk.devices().delete(group.defaultPaths().log());
    group.storage.disk.powerLoss(new Random(1));
    group.storage.killAndRestart();
    assertThat(volume().log()).isEmpty();
    ask(OPERATOR, new Command.AcceptLoss("vol0"));
    assertThat(volume().log().orElseThrow().nbdUri()).startsWith("memory:vol0.").isNotEqualTo(uri);
  }

  @Test
  void aVolumeThatIsSlowToOpenIsNotReportedAsHealthy() throws Exception {
    String log = group.defaultPaths().log();
    Semaphore slowDisk = new Semaphore(0);
    group.storage.kill();
    group.storage.disk.beforeEachOperation(operation -> {
      if (operation.startsWith("open") && operation.contains(log))
        slowDisk.acquireUninterruptibly();
    });
    group.storage.startWithoutWaiting();
    assertThat(volume().findProblem(ReportedProblem.Kind.OPENING)).isPresent();

    slowDisk.release(1000);
    while (volume().log().isEmpty()) InMemoryGroup.pause();
    assertThat(volume().problems()).isEmpty();
  }

  @Test
  void aStoppedVolumeCanBeDeleted() throws Exception {
    ask(OPERATOR, new Command.StopVolume("vol0"));
    group.storage.start(
        "delete/s0",
        2,
        new Work.DeleteVolume(Optional.of(InMemoryGroup.grant("delete-volume", "", "n"))));
    assertThat(group.storage.await("delete/s0").state()).isEqualTo(OperationReport.State.DONE);
    assertThat(volume().state()).isEqualTo("CLEAR");
    assertThat(errorCode(OPERATOR, new Command.StartVolume("vol0")))
        .isEqualTo(ErrorCode.UNKNOWN_VOLUME);
  }

  /** Rule M2. */
  @Test
  void snapshotsAreRefusedInALocalSession() throws Exception {
    assertThat(errorCode(OPERATOR, new Command.TakeSnapshot("vol0", Optional.of("x"))))
        .isEqualTo(ErrorCode.NOT_PROTECTED);
  }

  /** Rule M2: a repeated command does not reset the log again. */
  @Test
  void aResetStartsTheNextSessionOnce() throws Exception {
    Command reset = new Command.ResetVolumeLog("vol0", 0);
    for (int i = 0; i < 2; i++) {
      Reply.LogInfo log = one(ask(OPERATOR, reset)).log().orElseThrow();
      assertThat(log.session()).isEqualTo(1);
      assertThat(log.protectedNow()).isFalse();
    }
  }

  /** Rule L2. */
  @Test
  void aVolumeWithoutItsTailIsServedWhenTheLossIsAccepted() throws Exception {
    Directory own = group.storage.disk.directory("/state/volumes/vol0");
    String state = new String(own.read("log-state"), StandardCharsets.UTF_8);
    Matcher tail = Pattern.compile("\"tail\" : \"([^\"]+)\"").matcher(state);
    assertThat(tail.find()).isTrue();
    group.storage.disk.sharedMemoryStore().deleteSegment(tail.group(1));
    group.storage.killAndRestart();
    assertThat(volume().findProblem(ReportedProblem.Kind.WRITES_MISSING)).isPresent();
    assertThat(one(ask(OPERATOR, new Command.StartVolume("vol0"))).log()).isEmpty();
    assertThat(one(ask(OPERATOR, new Command.AcceptLoss("vol0"))).log()).isPresent();
    assertThat(volume().problems()).isEmpty();
  }

  /** Rule K5: a worker may not send commands that make clients wait or discard data. */
  @Test
  void onlyAnOperatorChangesHowAVolumeIsServed() throws Exception {
    for (Command command :
        List.of(
            new Command.StopVolume("vol0"),
            new Command.StartVolume("vol0"),
            new Command.ResetVolumeLog("vol0", 0),
            new Command.AcceptLoss("vol0")))
      assertThat(errorCode(InMemoryGroup.WORKER, command)).isEqualTo(ErrorCode.NOT_AUTHORISED);
    assertThat(volume().log().orElseThrow().session()).isZero();
  }

  @Test
  void theLogsOfServedVolumesAreMeasured() throws Exception {
    Reply.LogInfo log = volume().log().orElseThrow();
    assertThat(log.capacityBytes()).isGreaterThan(14L << 20);
    SimpleMeterRegistry registry = new SimpleMeterRegistry();
    group.storage.service.registerMetrics(registry);
    while (registry.find("backstay.log.capacity").gauge() == null) Thread.onSpinWait();
    assertThat(registry.get("backstay.log.capacity").tag("volume", "vol0").gauge().value())
        .isEqualTo(log.capacityBytes());
  }
}
