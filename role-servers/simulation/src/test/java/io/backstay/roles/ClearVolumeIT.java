package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.ProcessDiedError;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** What happens to a logged volume's data when its protection ends (rule K11). */
@Timeout(60)
class ClearVolumeIT {
  private static final int BYTES = 2 * InMemoryGroup.MIB;
  private static final String CLEAR = "r2/clear/s0";

  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();
  private LoggedVolumeFixture source;

  @BeforeEach
  void begin() throws Exception {
    source = served(group);
  }

  private static LoggedVolumeFixture served(InMemoryGroup group) throws Exception {
    group.start();
    LoggedVolumeFixture source = new LoggedVolumeFixture(group, BYTES);
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.fill();
    return source;
  }

  private static Work clear(boolean deleteData, String nonce) {
    String target = Work.ClearVolume.grantTarget(deleteData);
    return new Work.ClearVolume(
        Optional.of(InMemoryGroup.grant("clear-volume", target, nonce)), deleteData);
  }

  private OperationReport cleared(boolean deleteData) throws Exception {
    group.storage.start(CLEAR, 3, clear(deleteData, "n"));
    return group.storage.await(CLEAR);
  }

  private static Optional<String> data(OperationReport report) {
    assertThat(report.state()).as("%s", report).isEqualTo(State.DONE);
    return ((WorkResult.VolumeCleared) report.result().orElseThrow()).data();
  }

  private ErrorCode errorCode(Work work) {
    BackstayException[] found = new BackstayException[1];
    assertThatThrownBy(() -> group.storage.start(CLEAR, 3, work))
        .isInstanceOfSatisfying(BackstayException.class, refused -> found[0] = refused);
    return found[0].error().code();
  }

  @Test
  void clientDataIsKeptByteForByte() throws Exception {
    String kept = data(cleared(false)).orElseThrow();
    assertThat(InMemoryGroup.read(group.storage.disk, kept)).isEqualTo(source.model);
    assertThat(group.storage.disk.directory("/state/volumes/vol0").list())
        .as("no log, and no data under the old name")
        .hasSize(5)
        .contains("metadata", "metadata-copy", "content-id", "content-id-copy");
  }

  @Test
  void aUserProvidedDeviceKeepsAllItsDataAndItsName() throws Exception {
    group.storage.disk.addBlockDevice("/dev/own", BYTES);
    Reply.DefaultPaths own = group.defaultPaths();
    cleared(true);
    VolumeRecord record =
        VolumeRecord.builder()
            .version(9)
            .volume("vol0")
            .kind(VolumeKind.LOGGED)
            .sizeBytes(BYTES)
            .device("/dev/own")
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .log(
                Optional.of(
                    RecordFixtures.writeLogConfig(
                        own.log(), 32 * InMemoryGroup.MIB, InMemoryGroup.MIB)))
            .build();
    group.storage.start("r3/add", 4, InMemoryGroup.addWork(record));
    assertThat(group.storage.await("r3/add").state()).isEqualTo(State.DONE);
    source.fill();
    group.storage.start("r4/clear", 5, clear(false, "m"));
    assertThat(data(group.storage.await("r4/clear"))).contains("/dev/own");
    assertThat(InMemoryGroup.read(group.storage.disk, "/dev/own")).isEqualTo(source.model);
  }

  @Test
  void dataIsDeletedOnlyIfTheGrantSaysSo() throws Exception {
    Optional<SignedContent> keeps =
        Optional.of(InMemoryGroup.grant("clear-volume", Work.ClearVolume.grantTarget(false), "n"));
    assertThat(errorCode(new Work.ClearVolume(keeps, true))).isEqualTo(ErrorCode.NOT_AUTHORISED);
    assertThat(errorCode(new Work.ClearVolume(Optional.empty(), true)))
        .isEqualTo(ErrorCode.GRANT_REQUIRED);
    String deleted = data(cleared(true)).orElseThrow();
    assertThat(deleted).contains("/deleted-");
    assertThat(InMemoryGroup.read(group.storage.disk, deleted)).isEqualTo(source.model);
  }

  @Test
  void aVolumeWithAClientIsNotCleared() throws Exception {
    group.storage.endpoint.connect("vol0", "database");
    assertThat(errorCode(clear(false, "n"))).isEqualTo(ErrorCode.IN_USE);
    assertThat(errorCode(clear(true, "m"))).isEqualTo(ErrorCode.IN_USE);
    source.putRandom(0, 4096);
  }

  /** Even if a workflow engine with an old database sends the command. */
  @Test
  void nothingIsDestroyedWithoutTheCatalogsConsent() throws Exception {
    group.stubDestroyCheck(
        _ -> new Reply.Refused(ErrorInfo.of(ErrorCode.SUPERSEDED, "the run was cancelled")));
    OperationReport report = cleared(true);
    assertThat(report.state()).isNotEqualTo(State.DONE);
    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.SUPERSEDED);
    source.putRandom(0, 4096);
    group.storage.killAndRestart();
    source.putRandom(4096, 4096);
  }

  @Test
  void aNewVolumeWithTheSameNameDoesNotTouchTheRetainedData() throws Exception {
    String kept = data(cleared(false)).orElseThrow();
    byte[] before = source.model;
    for (int i = 0; i < 2; i++) {
      LoggedVolumeFixture next = new LoggedVolumeFixture(group, BYTES);
      Work add =
          InMemoryGroup.addWork(
              next.record(10 + i, BYTES, ShippingSettings.defaults(List.of("p0"))));
      group.storage.start("add" + i, 10 + 2 * i, add);
      assertThat(group.storage.await("add" + i).state()).isEqualTo(State.DONE);
      next.putRandom(0, 4096);
      group.storage.start("clear" + i, 11 + 2 * i, clear(false, "again" + i));
      String also = data(group.storage.await("clear" + i)).orElseThrow();
      assertThat(also).isNotEqualTo(kept);
      assertThat(InMemoryGroup.read(group.storage.disk, also)).isEqualTo(next.model);
    }
    assertThat(InMemoryGroup.read(group.storage.disk, kept)).isEqualTo(before);
  }

  /** Rule U13: even if the operator, or an attacker with the key, also deleted the data. */
  @Test
  void aRecoveredVolumeServesItsDataAgain() throws Exception {
    cleared(false);
    LoggedVolumeFixture again = new LoggedVolumeFixture(group, BYTES);
    VolumeRecord record =
        again.record(4, BYTES, ShippingSettings.defaults(List.of("p0"))).asNewVolume(4);
    group.storage.start("add", 4, InMemoryGroup.addWork(record));
    assertThat(group.storage.await("add").state()).isEqualTo(State.DONE);
    again.fill();
    group.storage.start("clear/first", 5, clear(true, "first"));
    data(group.storage.await("clear/first"));

    group.storage.start("undelete", 6, InMemoryGroup.addWork(record.withVersion(6)));
    assertThat(group.storage.await("undelete").state()).isEqualTo(State.DONE);
    again.putRandom(0, 4096);
    group.storage.start("clear/second", 7, clear(false, "second"));
    String kept = data(group.storage.await("clear/second")).orElseThrow();
    assertThat(InMemoryGroup.read(group.storage.disk, kept)).isEqualTo(again.model);
  }

  /** The process is killed before the first operation on its disk, before the second, and so on. */
  @Test
  @Tag("campaign")
  void theDataSurvivesAStorageCrashAtAnyStep() throws Exception {
    int at = 0;
    boolean died = true;
    while (died) {
      InMemoryGroup one = new InMemoryGroup();
      try {
        LoggedVolumeFixture source = served(one);
        died = clearAndDie(one, ++at);
        String kept = data(one.storage.await(CLEAR)).orElseThrow();
        assertThat(InMemoryGroup.read(one.storage.disk, kept))
            .as("died at %d", at)
            .isEqualTo(source.model);
      } finally {
        one.killAll();
      }
    }
    assertThat(at).isGreaterThan(20);
  }

  /** Restarts the operation after a crash, as the worker does. */
  private static boolean clearAndDie(InMemoryGroup group, int at) throws Exception {
    AtomicInteger operations = new AtomicInteger();
    AtomicBoolean died = new AtomicBoolean();
    CountDownLatch dead = new CountDownLatch(1);
    group.storage.disk.beforeEachOperation(_ -> {
      if (operations.incrementAndGet() != at) return;
      died.set(true);
      group.storage.disk.killProcess();
      dead.countDown();
    });
    try {
      group.storage.start(CLEAR, 3, clear(false, "n"));
      while (!died.get() && group.storage.watch(CLEAR).isRunning()) InMemoryGroup.pause();
    } catch (IOException | ProcessDiedError e) {
      assertThat(died).as("%s", e).isTrue();
    }
    group.storage.disk.beforeEachOperation(_ -> {});
    if (died.get()) {
      dead.await(); // otherwise, the next process would die
      group.storage.killAndRestart();
      group.storage.start(CLEAR, 3, clear(false, "n"));
    }
    return died.get();
  }
}
