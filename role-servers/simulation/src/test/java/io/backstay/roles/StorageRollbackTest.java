package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.ErrorCode;
import io.backstay.model.ShippingSettings;
import io.backstay.wire.Command;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Rule P3: a storage is rolled back, for example to yesterday's snapshot of its host. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class StorageRollbackTest {
  private final InMemoryGroup group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
  private final LoggedVolumeFixture source = new LoggedVolumeFixture(group, 8 * MIB);
  private MemoryDisk copy;
  private byte[] copied;

  /** Archives two snapshots that the older copy does not know about. */
  @BeforeEach
  void begin() throws Exception {
    group.start();
    group.proxy.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.write(20);
    source.backUp("run/full");
    copied = source.model.clone();
    group.storage.kill();
    copy = group.storage.disk.copy();
    group.storage.start();
    for (String name : List.of("run/one", "run/two")) {
      source.write(20);
      source.snapshot(name);
      source.awaitPoint(source.newestGid());
    }
  }

  @AfterEach
  void stop() throws Exception {
    group.killAll();
  }

  private void rollBack() throws Exception {
    group.storage.kill();
    group.storage.disk = copy;
    source.model = copied;
    group.storage.start();
  }

  private void assertAllRestored() throws Exception {
    assertThat(source.history).hasSizeGreaterThan(2);
    for (long gid : source.history.keySet()) source.assertRestored(gid);
  }

  private void keepWhatItHas() throws Exception {
    group.storage.service.handle(LogGapFixture.OPERATOR, new Command.AcceptLoss("vol0"));
  }

  private ErrorCode refusedBackup() throws Exception {
    group.storage.start("run/refused", 2, group.backupWork());
    return InMemoryGroup.errorCode(group.storage.await("run/refused"));
  }

  /** Even without new writes. */
  @Test
  void aRolledBackStorageIsNotBackedUpUntilAnOperatorAcceptsItsData() throws Exception {
    rollBack();
    LoggedVolumeFixture.await(() -> source.logInfo().rolledBack().isPresent());
    assertThat(source.logInfo().protectedNow()).isFalse();
    source.write(20);
    assertThat(refusedBackup()).isEqualTo(ErrorCode.SOURCE_OUTDATED);
    group.storage.killAndRestart();
    assertThat(refusedBackup()).isEqualTo(ErrorCode.SOURCE_OUTDATED);
    long newest = source.newestGid();
    assertThat(group.points().getLast().gid()).isEqualTo(newest);
    keepWhatItHas();
    source.backUp("run/again");
    source.write(20);
    source.snapshot("run/three");
    source.awaitPoint(source.newestGid());
    assertAllRestored();
  }

  /** There is no proxy, so the log was not compared yet. */
  @Test
  void aBackupAsksTheArchiveFirst() throws Exception {
    group.proxy.kill();
    rollBack();
    source.write(20);
    int session = source.logInfo().session();
    assertThat(refusedBackup()).isEqualTo(ErrorCode.SOURCE_OUTDATED);
    keepWhatItHas();
    group.backUp("run/again", 2);
    assertThat(source.logInfo().session()).isGreaterThan(session);
    group.proxy.start();
    source.write(20);
    source.snapshot("run/three");
    source.awaitPoint(source.newestGid());
    assertAllRestored();
  }

  /** Even without new writes, when the archive gets no diff that it could refuse. */
  @Test
  void anUnreachableArchiveIsAskedWhenItReturns() throws Exception {
    // A proxy that still has the newest diff would reveal the rollback before the archive does.
    LoggedVolumeFixture.await(() -> group.spooledDiffs() == 0);
    group.archive.kill();
    rollBack();
    LoggedVolumeFixture.await(() -> source.shipping().proxy().isPresent());
    assertThat(source.logInfo().rolledBack()).isEmpty();
    group.archive.start();
    LoggedVolumeFixture.await(() -> source.logInfo().rolledBack().isPresent());
  }
}
