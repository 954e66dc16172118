package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.OperationReport.State;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** If a deleted volume's data was deleted too, it is kept for 7 days (rule U13). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class DataFilePurgerTest {
  private static final String OLD = "deleted-2001-02-03-1.img";

  private final JumpingClockEnv time = new JumpingClockEnv(AcceleratedEnv.withFactor(50));
  @RegisterExtension final InMemoryGroup group = new InMemoryGroup(time);

  @BeforeEach
  void deleteVolumeWithData() throws Exception {
    group.storage.disk.capacity(200L * InMemoryGroup.MIB);
    group.start();
    LoggedVolumeFixture source = new LoggedVolumeFixture(group, 2 * InMemoryGroup.MIB);
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.fill();
    Optional<SignedContent> grant =
        Optional.of(InMemoryGroup.grant("delete-volume", Work.DeleteVolume.grantTarget(true), "n"));
    group.storage.start("delete", 3, new Work.DeleteVolume(grant, true));
    assertThat(group.storage.await("delete").state()).isEqualTo(State.DONE);
  }

  private List<String> deleted() throws IOException {
    return files().list().stream().filter(name -> name.startsWith("deleted-")).toList();
  }

  private Directory files() {
    return group.storage.disk.directory("/state/volumes/vol0");
  }

  @Test
  void deletedFilesArePurgedAfterSevenDaysDespiteClockJumps() throws Exception {
    time.jump(Duration.ofDays(30));
    group.storage.killAndRestart();
    time.advance(Duration.ofDays(6));
    files().createDevice(OLD, 4096).close();
    while (files().exists(OLD)) InMemoryGroup.pause();
    assertThat(deleted()).hasSize(1);
    time.advance(Duration.ofDays(2));
    while (!deleted().isEmpty()) InMemoryGroup.pause();
  }

  @Test
  void aFullDiskPurgesDeletedFilesEarlier() throws Exception {
    Directory others = group.storage.disk.directory("/others");
    try (AppendFile file = others.openForAppend("file")) {
      file.allocate(others.usableBytes() - InMemoryGroup.MIB);
    }
    while (!deleted().isEmpty()) InMemoryGroup.pause();
  }
}
