package io.backstay.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.IneffectiveSchedule.Reason;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Rule S4. The group has the plain volumes vm1 and vm2 and the logged volume log0, all at a0. */
class IneffectiveScheduleTest {
  private final MemoryServers servers = new MemoryServers(new FastForwardEnv());

  @BeforeEach
  void protect() {
    servers.addArchive("a1");
    servers.protect("vm1", 1);
    servers.protect("vm2", 1);
    servers.protect(servers.recordAt("c0", "vm2").orElseThrow().withAddedArchive("a1"));
    servers.protectLogged("log0", 1);
  }

  private List<IneffectiveSchedule> idle(String run, String volumes, Map<String, Object> with) {
    return IneffectiveSchedule.find(
        new ScheduleRecord(
            "s",
            1,
            volumes,
            run,
            with,
            new ScheduleRecord.Recurrence.Every(Duration.ofHours(1)),
            false,
            Instant.EPOCH),
        servers.fetchCatalog());
  }

  @Test
  void aScheduleThatWorksForAllItsVolumesIsNotIdle() {
    assertThat(idle("HashBackup", "*", Map.of())).isEmpty();
    assertThat(idle("Replicate", "*", Map.of("to", "a1"))).isEmpty();
    assertThat(idle("Snapshot", "log0", Map.of())).isEmpty();
    assertThat(idle("VerifyRestore", "vm2", Map.of("archive", "a1"))).isEmpty();
  }

  @Test
  void eachReasonNamesTheAffectedVolumes() {
    assertThat(idle("HashBackup", "srv-*", Map.of()))
        .singleElement()
        .returns(Reason.NO_VOLUME_MATCHES, IneffectiveSchedule::reason);
    assertThat(idle("HashBackup", "vm1,vn2,srv-*", Map.of()))
        .as("a typing mistake")
        .singleElement()
        .returns(Reason.NO_VOLUME_MATCHES, IneffectiveSchedule::reason)
        .returns(List.of("vn2"), IneffectiveSchedule::volumes);
    assertThat(idle("Replicate", "*", Map.of("to", "a7")))
        .singleElement()
        .returns(Reason.UNKNOWN_ARCHIVE, IneffectiveSchedule::reason);
    assertThat(idle("Replicate", "vm*", Map.of("to", "a0")))
        .singleElement()
        .returns(Reason.ONLY_COPY, IneffectiveSchedule::reason)
        .returns(List.of("vm1"), IneffectiveSchedule::volumes);
    assertThat(idle("RestoreDrill", "vm*", Map.of("archive", "a1")))
        .singleElement()
        .returns(Reason.NO_COPY, IneffectiveSchedule::reason)
        .returns(List.of("vm1"), IneffectiveSchedule::volumes);
    assertThat(idle("Snapshot", "*", Map.of()))
        .singleElement()
        .returns(Reason.NEEDS_LOG, IneffectiveSchedule::reason)
        .returns(List.of("vm1", "vm2"), IneffectiveSchedule::volumes);
  }

  @Test
  void theDisksOfVirtualMachinesAreNotComparedWithTheirSources() {
    servers.protect(
        VolumeRecord.builder()
            .version(1)
            .volume("web-vda")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(4096)
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .device(new VmDisk(new UUID(1, 2).toString(), "vda").pseudoPath())
            .build());

    assertThat(idle("VerifySource", "*", Map.of()))
        .flatExtracting(IneffectiveSchedule::volumes)
        .containsExactly("web-vda");
  }
}
