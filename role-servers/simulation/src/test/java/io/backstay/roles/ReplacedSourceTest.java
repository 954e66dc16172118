package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.SourceIdentity;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A plain volume is restored in place, even to a different file (rules P12, K10). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ReplacedSourceTest {
  private static final int BYTES = 3 * MIB + 512;

  private final InMemoryGroup group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
  private VolumeRecord record;
  private byte[] content;
  private long gid;
  private boolean discard;
  private int runs = 3;

  @BeforeEach
  void begin() throws Exception {
    group.start();
    content = group.addVolume(BYTES, 1);
    SourceIdentity source = SourceIdentity.read(group.storage.disk.devices(), InMemoryGroup.SOURCE);
    record = InMemoryGroup.record(BYTES).withSource(InMemoryGroup.SOURCE, source);
    goBy(record);
    gid = group.backUp("run/full", runs++).gid();
  }

  @AfterEach
  void stop() {
    group.killAll();
  }

  private void goBy(VolumeRecord next) throws Exception {
    String operation = "run/set" + runs;
    group.storage.start(operation, runs++, InMemoryGroup.setVolumeWork(next));
    assertThat(group.storage.await(operation).state()).isEqualTo(OperationReport.State.DONE);
  }

  private OperationReport restore() throws Exception {
    String operation = "run/restore" + runs;
    var grant = Optional.of(InMemoryGroup.grant("restore-source", "", "nonce" + runs));
    group.storage.start(
        operation,
        runs++,
        new RestoreInPlaceRequest(
            Optional.of(gid), "a0", group.archive.address, grant, discard, Optional.empty()));
    return group.storage.await(operation);
  }

  private WorkResult.SourceRestored restored() throws Exception {
    OperationReport report = restore();
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    assertThat(InMemoryGroup.read(group.storage.disk, InMemoryGroup.SOURCE)).isEqualTo(content);
    return (WorkResult.SourceRestored) report.result().orElseThrow();
  }

  @Test
  void aMistakeIsRolledBack() throws Exception {
    group.rewriteSource(BYTES, 2);
    assertThat(restored().source()).isEmpty();
    assertThat(group.backUp("run/after", runs++).gid()).isGreaterThan(gid);
  }

  private byte[] copy(WorkResult.SourceRestored done) throws Exception {
    return InMemoryGroup.read(group.storage.disk, done.copy().orElseThrow());
  }

  /** A plain volume has no log with the writes since the last backup. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void thePreviousContentIsKeptInACopy(boolean reflinks) throws Exception {
    group.storage.disk.setFreezeSupported(reflinks);
    byte[] mistake = group.rewriteSource(BYTES, 2);
    WorkResult.SourceRestored first = restored();
    assertThat(first.copy()).contains(InMemoryGroup.SOURCE + ".before-restore");
    assertThat(copy(first)).isEqualTo(mistake);
    byte[] other = group.rewriteSource(BYTES, 3);
    assertThat(copy(restored())).isEqualTo(other);
    assertThat(copy(first)).as("still there").isEqualTo(mistake);
  }

  @Test
  void noCopyIsMadeIfItIsUnwantedOrDoesNotFit() throws Exception {
    group.storage.disk.setFreezeSupported(false);
    discard = true;
    assertThat(restored().copy()).isEmpty();
    discard = false;
    group.storage.disk.setFileSystemBytes(100L * BYTES);
    group.storage.disk.capacity(4L * BYTES);
    assertThat(restored().copy()).as("5 % of the file system stay free").isEmpty();
  }

  /** For example a virtual machine, which uses its own kind of lock or none at all. */
  @Test
  void aDiskThatAnotherProgramWritesIsBackedUpButNotRestored() throws Exception {
    byte[] now = group.rewriteSource(BYTES, 2);
    try (BlockDevice _ =
        group.storage.disk.mount("qemu").devices().openWritable(InMemoryGroup.SOURCE)) {
      assertThat(group.backUp("run/used", runs++).gid()).isGreaterThan(gid);
      assertThatThrownBy(this::restore)
          .isInstanceOfSatisfying(
              BackstayException.class,
              e -> assertThat(e.error().code()).isEqualTo(ErrorCode.IN_USE));
      assertThat(InMemoryGroup.read(group.storage.disk, InMemoryGroup.SOURCE)).isEqualTo(now);
    }
    restored();
  }

  /** There is no backup until the volume's record names the new file. */
  @Test
  void aDeletedFileIsRecreated() throws Exception {
    group.storage.disk.devices().delete(InMemoryGroup.SOURCE);
    SourceIdentity source = restored().source().orElseThrow();
    assertThatThrownBy(() -> group.backUp("run/early", runs++))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.WRONG_STATE));
    goBy(record.withSource(InMemoryGroup.SOURCE, source));
    assertThat(group.backUp("run/after", runs++).gid()).isGreaterThan(gid);
  }

  @Test
  void foreignDataIsNotOverwritten() throws Exception {
    group.storage.disk.devices().delete(InMemoryGroup.SOURCE);
    try (BlockDevice other = group.storage.disk.devices().create(InMemoryGroup.SOURCE, BYTES)) {
      other.write(0, BufferPool.allocateAligned(4096).put(7, (byte) 1).limit(4096));
    }
    assertThatThrownBy(this::restore)
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.SOURCE_REPLACED));
  }

  /** The volume has grown since the point was made. */
  @Test
  void bytesPastTheEndOfThePointAreZero() throws Exception {
    int more = 5 * MIB;
    group.storage.disk.devices().delete(InMemoryGroup.SOURCE);
    group.storage.disk.devices().create(InMemoryGroup.SOURCE, more).close();
    group.rewriteSource(more, 3);
    SourceIdentity source = SourceIdentity.read(group.storage.disk.devices(), InMemoryGroup.SOURCE);
    goBy(record.withSource(InMemoryGroup.SOURCE, source).withSize(more));
    content = java.util.Arrays.copyOf(content, more);
    restored();
  }
}
