package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static io.backstay.roles.InMemoryGroup.SOURCE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.BlockDevice;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Archive and storage accept a new size independently (rule L9). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ResizeTest {
  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();

  @BeforeEach
  void start() throws Exception {
    group.start();
  }

  private static VolumeRecord plain(long version, long bytes) {
    return VolumeRecord.builder()
        .version(version)
        .volume("vol0")
        .kind(VolumeKind.PLAIN)
        .sizeBytes(bytes)
        .device(SOURCE)
        .storage("s0")
        .archives(List.of("a0"))
        .primary("a0")
        .build();
  }

  private VolumeRecord logged(long version, long bytes) throws Exception {
    Reply.DefaultPaths own = group.defaultPaths();
    return VolumeRecord.builder()
        .version(version)
        .volume("vol0")
        .kind(VolumeKind.LOGGED)
        .sizeBytes(bytes)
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
  }

  private void resized(InMemoryGroup.Server server, String run, long epoch, VolumeRecord to)
      throws Exception {
    String operation = run + "/" + server.self.name();
    server.start(operation, epoch, InMemoryGroup.resizeWork(to));
    assertThat(server.await(operation).state()).isEqualTo(State.DONE);
    assertThat(info(server).recordVersion()).isEqualTo(to.version());
  }

  private ErrorCode errorCode(
      InMemoryGroup.Server server, String run, long epoch, VolumeRecord to) {
    BackstayException[] found = new BackstayException[1];
    assertThatThrownBy(() -> server.start(run, epoch, InMemoryGroup.resizeWork(to)))
        .isInstanceOfSatisfying(BackstayException.class, refused -> found[0] = refused);
    return found[0].error().code();
  }

  private Reply.VolumeInfo info(InMemoryGroup.Server server) throws Exception {
    return ((Reply.Volumes) server.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes()))
        .volumes()
        .getFirst();
  }

  private void lengthenSource(long bytes) throws Exception {
    try (BlockDevice device = group.storage.disk.devices().openWritable(SOURCE)) {
      device.extend(bytes);
    }
  }

  // ---- plain

  /** Rule L9: a restore to gid g has the size of g. */
  @Test
  void eachPointOfAPlainVolumeKeepsTheSizeItHadAcrossResizes() throws Exception {
    byte[] small = group.addVolume(2 * MIB, 1);
    group.backUp("r1/backup", 2);
    lengthenSource(3 * MIB);
    byte[] large = group.rewriteSource(3 * MIB, 2);
    resized(group.archive, "r2", 3, plain(2, 3 * MIB));
    // A backup with the old size would cut off the end of a grown file system.
    group.storage.start("r3/backup", 4, group.backupWork());
    assertThat(group.storage.await("r3/backup").error().orElseThrow())
        .satisfies(error -> assertThat(error.code()).isEqualTo(ErrorCode.SOURCE_GREW))
        .satisfies(error -> assertThat(error.next()).contains("backstay backup hash vol0"));
    resized(group.storage, "r4", 5, plain(2, 3 * MIB));
    group.backUp("r5/backup", 6);
    assertThat(group.points().stream().map(Point::sizeBytes)).containsExactly(2L * MIB, 3L * MIB);
    assertThat(group.restoreAndRead("r6/restore", 0, "/restore/0")).isEqualTo(small);
    assertThat(group.restoreAndRead("r7/restore", 1, "/restore/1")).isEqualTo(large);
  }

  /** Rule L9: this is why the archives are resized first. */
  @Test
  void anArchiveThatDoesNotKnowTheNewSizeRefusesTheLargerImage() throws Exception {
    group.addVolume(2 * MIB, 1);
    lengthenSource(3 * MIB);
    resized(group.storage, "r1", 2, plain(2, 3 * MIB));
    group.storage.start("r2/backup", 3, group.backupWork());
    assertThat(InMemoryGroup.errorCode(group.storage.await("r2/backup")))
        .isEqualTo(ErrorCode.NOT_AUTHORISED);
    resized(group.archive, "r3", 4, plain(2, 3 * MIB));
    group.backUp("r4/backup", 5);
    assertThat(group.points()).hasSize(1);
  }

  @Test
  void aPlainVolumeIsNeverLargerThanItsSource() throws Exception {
    group.addVolume(2 * MIB, 1);
    assertThat(errorCode(group.storage, "r1/x", 2, plain(2, 3 * MIB)))
        .isEqualTo(ErrorCode.TOO_SMALL);
    assertThat(info(group.storage).sizeBytes()).isEqualTo(2 * MIB);
  }

  @Test
  void aResizeRefusesShrinkingAndOlderOrForeignRecords() throws Exception {
    group.addVolume(2 * MIB, 1);
    group.backUp("r1/backup", 2);
    for (InMemoryGroup.Server server : List.of(group.storage, group.archive)) {
      assertThat(errorCode(server, "r2/x", 3, plain(2, MIB))).isEqualTo(ErrorCode.WOULD_SHRINK);
      resized(server, "r3", 4, plain(3, 2 * MIB));
      assertThat(errorCode(server, "r4/x", 5, plain(2, 2 * MIB)))
          .isEqualTo(ErrorCode.VERSION_CONFLICT);
      VolumeRecord other =
          VolumeRecord.builder()
              .version(4)
              .volume("vol9")
              .kind(VolumeKind.PLAIN)
              .sizeBytes(2 * MIB)
              .device(SOURCE)
              .storage("s0")
              .archives(List.of("a0"))
              .primary("a0")
              .build();
      assertThat(errorCode(server, "r5/x", 5, other)).isEqualTo(ErrorCode.VERSION_CONFLICT);
    }
  }

  /** Rules L9 and K2: the archives may return to the storage's size if the storage did not grow. */
  @Test
  void aResizeAppliedOnlyAtTheArchiveCanBeRolledBack() throws Exception {
    group.addVolume(2 * MIB, 1);
    group.backUp("r1/backup", 2);
    resized(group.archive, "r2", 3, plain(2, 9 * MIB));
    resized(group.archive, "r3", 4, plain(3, 2 * MIB));
    resized(group.storage, "r3", 4, plain(3, 2 * MIB));
    group.backUp("r4/backup", 5);
    assertThat(errorCode(group.archive, "r5/x", 4, plain(4, 3 * MIB))).isEqualTo(ErrorCode.FENCED);
  }

  /** Once the storage has the answer, the transfer must not block the next operation. */
  @Test
  void anArchiveAcceptsTheNextOperationAsSoonAsItCommitsAnImage() throws Exception {
    group.addVolume(2 * MIB, 1);
    AtomicReference<BackstayException> refused = new AtomicReference<>();
    group.archive.saying =
        message -> {
          if (!(message instanceof Message.Committed)) return;
          try {
            group.archive.start("r2/a0", 3, InMemoryGroup.resizeWork(plain(2, 3 * MIB)));
          } catch (BackstayException e) {
            refused.set(e);
          } catch (IOException | InterruptedException e) {
            throw new AssertionError(e);
          }
        };
    group.backUp("r1/backup", 2);
    assertThat(refused).hasNullValue();
    assertThat(group.archive.await("r2/a0").state()).isEqualTo(State.DONE);
  }

  // ---- logged

  private void addLogged() throws Exception {
    group.storage.start("add/s0", 1, InMemoryGroup.addWork(logged(1, MIB)));
    assertThat(group.storage.await("add/s0").state()).isEqualTo(State.DONE);
  }

  /** Rule L9. */
  @Test
  void aLoggedVolumeWithAStorageOwnedFileGrowsWhileItIsServed() throws Exception {
    addLogged();
    resized(group.storage, "r1", 2, logged(2, 3 * MIB));
    assertThat(info(group.storage).sizeBytes()).isEqualTo(3 * MIB);
    assertThat(group.storage.disk.devices().examine(logged(1, MIB).device()).sizeBytes())
        .isEqualTo(3 * MIB);
    group.storage.killAndRestart();
    assertThat(info(group.storage).sizeBytes()).isEqualTo(3 * MIB);
    assertThat(errorCode(group.storage, "r2/x", 3, logged(3, 2 * MIB)))
        .isEqualTo(ErrorCode.WOULD_SHRINK);
  }

  /** Rules L9 and K3. */
  @Test
  void aStorageThatCrashesDuringAResizeFinishesIt() throws Exception {
    addLogged();
    AtomicBoolean died = new AtomicBoolean();
    group.storage.disk.beforeEachOperation(operation -> {
      if (!operation.startsWith("extend")) return;
      group.storage.disk.beforeEachOperation(_ -> {});
      group.storage.disk.killProcess();
      died.set(true);
    });
    group.storage.start("r1/s0", 2, InMemoryGroup.resizeWork(logged(2, 3 * MIB)));
    while (!died.get()) Thread.onSpinWait();
    group.storage.killAndRestart();
    assertThat(group.storage.await("r1/s0").state()).isEqualTo(State.DONE);
    assertThat(info(group.storage).sizeBytes()).isEqualTo(3 * MIB);
  }

  @Test
  void aVolumeThatIsNotServedDoesNotGrow() throws Exception {
    addLogged();
    group.storage.service.handle(
        new Peer("g", "operator", Role.OPERATOR), new Command.StopVolume("vol0"));
    assertThat(errorCode(group.storage, "r1/x", 2, logged(2, 3 * MIB)))
        .isEqualTo(ErrorCode.WRONG_STATE);
  }

  @Test
  void aStorageOrAnArchiveThatDoesNotKnowTheVolumeSaysSo() throws Exception {
    for (InMemoryGroup.Server server : List.of(group.storage, group.archive))
      assertThat(errorCode(server, "r1/x", 1, plain(1, MIB))).isEqualTo(ErrorCode.UNKNOWN_VOLUME);
  }
}
