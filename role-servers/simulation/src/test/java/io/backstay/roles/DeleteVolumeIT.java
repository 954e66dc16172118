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
class DeleteVolumeIT {
  private static final int BYTES = 2 * InMemoryGroup.MIB;
  private static final String DELETE = "r2/delete/s0";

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

  private static Work deleteWork(boolean deleteData, String nonce) {
    String target = Work.DeleteVolume.grantTarget(deleteData);
    return new Work.DeleteVolume(
        Optional.of(InMemoryGroup.grant("delete-volume", target, nonce)), deleteData);
  }

  private OperationReport deleteVolume(boolean deleteData) throws Exception {
    group.storage.start(DELETE, 3, deleteWork(deleteData, "n"));
    return group.storage.await(DELETE);
  }

  private static Optional<String> data(OperationReport report) {
    assertThat(report.state()).as("%s", report).isEqualTo(State.DONE);
    return ((WorkResult.VolumeDeleted) report.result().orElseThrow()).data();
  }

  private ErrorCode errorCode(Work work) {
    BackstayException[] found = new BackstayException[1];
    assertThatThrownBy(() -> group.storage.start(DELETE, 3, work))
        .isInstanceOfSatisfying(BackstayException.class, refused -> found[0] = refused);
    return found[0].error().code();
  }

  @Test
  void clientDataIsKeptByteForByte() throws Exception {
    String kept = data(deleteVolume(false)).orElseThrow();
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
    deleteVolume(true);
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
    group.storage.start("r4/delete", 5, deleteWork(false, "m"));
    assertThat(data(group.storage.await("r4/delete"))).contains("/dev/own");
    assertThat(InMemoryGroup.read(group.storage.disk, "/dev/own")).isEqualTo(source.model);
  }

  @Test
  void dataIsDeletedOnlyIfTheGrantSaysSo() throws Exception {
    Optional<SignedContent> keeps =
        Optional.of(
            InMemoryGroup.grant("delete-volume", Work.DeleteVolume.grantTarget(false), "n"));
    assertThat(errorCode(new Work.DeleteVolume(keeps, true))).isEqualTo(ErrorCode.NOT_AUTHORISED);
    assertThat(errorCode(new Work.DeleteVolume(Optional.empty(), true)))
        .isEqualTo(ErrorCode.GRANT_REQUIRED);
    String deleted = data(deleteVolume(true)).orElseThrow();
    assertThat(deleted).contains("/deleted-");
    assertThat(InMemoryGroup.read(group.storage.disk, deleted)).isEqualTo(source.model);
  }

  @Test
  void aVolumeWithAClientIsNotDeleted() throws Exception {
    group.storage.endpoint.connect("vol0", "database");
    assertThat(errorCode(deleteWork(false, "n"))).isEqualTo(ErrorCode.IN_USE);
    assertThat(errorCode(deleteWork(true, "m"))).isEqualTo(ErrorCode.IN_USE);
    source.putRandom(0, 4096);
  }

  /** Even if a workflow engine with an old database sends the command. */
  @Test
  void nothingIsDestroyedWithoutTheCatalogsConsent() throws Exception {
    group.stubDestroyCheck(
        _ -> new Reply.Refused(ErrorInfo.of(ErrorCode.SUPERSEDED, "the run was cancelled")));
    OperationReport report = deleteVolume(true);
    assertThat(report.state()).isNotEqualTo(State.DONE);
    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.SUPERSEDED);
    source.putRandom(0, 4096);
    group.storage.killAndRestart();
    source.putRandom(4096, 4096);
  }

  @Test
  void aNewVolumeWithTheSameNameDoesNotTouchTheRetainedData() throws Exception {
    String kept = data(deleteVolume(false)).orElseThrow();
    byte[] before = source.model;
    for (int i = 0; i < 2; i++) {
      LoggedVolumeFixture next = new LoggedVolumeFixture(group, BYTES);
      Work add =
          InMemoryGroup.addWork(
              next.record(10 + i, BYTES, ShippingSettings.defaults(List.of("p0"))));
      group.storage.start("add" + i, 10 + 2 * i, add);
      assertThat(group.storage.await("add" + i).state()).isEqualTo(State.DONE);
      next.putRandom(0, 4096);
      group.storage.start("delete" + i, 11 + 2 * i, deleteWork(false, "again" + i));
      String also = data(group.storage.await("delete" + i)).orElseThrow();
      assertThat(also).isNotEqualTo(kept);
      assertThat(InMemoryGroup.read(group.storage.disk, also)).isEqualTo(next.model);
    }
    assertThat(InMemoryGroup.read(group.storage.disk, kept)).isEqualTo(before);
  }

  /** Rule U13: even if the operator, or an attacker with the key, also deleted the data. */
  @Test
  void aRecoveredVolumeServesItsDataAgain() throws Exception {
    deleteVolume(false);
    LoggedVolumeFixture again = new LoggedVolumeFixture(group, BYTES);
    VolumeRecord record =
        again.record(4, BYTES, ShippingSettings.defaults(List.of("p0"))).asNewVolume(4);
    group.storage.start("add", 4, InMemoryGroup.addWork(record));
    assertThat(group.storage.await("add").state()).isEqualTo(State.DONE);
    again.fill();
    group.storage.start("delete/first", 5, deleteWork(true, "first"));
    data(group.storage.await("delete/first"));

    group.storage.start("undelete", 6, InMemoryGroup.addWork(record.withVersion(6)));
    assertThat(group.storage.await("undelete").state()).isEqualTo(State.DONE);
    again.putRandom(0, 4096);
    group.storage.start("delete/second", 7, deleteWork(false, "second"));
    String kept = data(group.storage.await("delete/second")).orElseThrow();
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
        died = deleteAndDie(one, ++at);
        String kept = data(one.storage.await(DELETE)).orElseThrow();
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
  private static boolean deleteAndDie(InMemoryGroup group, int at) throws Exception {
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
      group.storage.start(DELETE, 3, deleteWork(false, "n"));
      while (!died.get() && group.storage.watch(DELETE).isRunning()) InMemoryGroup.pause();
    } catch (IOException | ProcessDiedError e) {
      assertThat(died).as("%s", e).isTrue();
    }
    group.storage.disk.beforeEachOperation(_ -> {});
    if (died.get()) {
      dead.await(); // otherwise, the next process would die
      group.storage.killAndRestart();
      group.storage.start(DELETE, 3, deleteWork(false, "n"));
    }
    return died.get();
  }
}
