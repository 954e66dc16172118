package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.platform.DeviceProvider;
import io.backstay.platform.SourceIdentity;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Backups of all disks of a virtual machine (rule V1). */
class VmBackupsTest {
  private final TestGroup group = TestGroup.start();

  @AfterEach
  void close() {
    group.close();
  }

  private void protect(String volume, String host) {
    group.servers.protect(volume, 1);
    String disk = "vm:%s/%s".formatted(host, volume);
    var source = new SourceIdentity(DeviceProvider.DISK_OF_VM + host + ":" + volume, "");
    group.servers.protect(
        group.servers.recordAt("c0", volume).orElseThrow().withSource(disk, source));
  }

  @Test
  void disksOfDifferentMomentsAreBackedUpAgainAndThenTheRunFails() throws Exception {
    protect("web-vda", "web");
    protect("web-vdb", "web");
    protect("db-vda", "db");
    var backup = new ForEachVolumeWorkflow.Input("*-vd*", "HashBackup", null);
    group.servers.setCallHooks(
        (_, _, _) -> group.time.advance(Duration.ofMillis(1)), (_, _, _) -> {});
    assertThat(group.expectError(backup).found())
        .startsWith("web-vd")
        .contains("different times")
        .doesNotContain("db-vda");
    assertThat(points("db-vda")).isEqualTo(2);
    assertThat(points("web-vda") + points("web-vdb")).as("repeated").isEqualTo(2 + 2 + 3);
  }

  private int points(String volume) {
    return group.servers.points(volume).size();
  }
}
