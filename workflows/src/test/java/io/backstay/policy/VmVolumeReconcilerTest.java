package io.backstay.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmDisk;
import io.backstay.model.VmInfo;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.SourceIdentity;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.volume.SetVolumePlan;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Rules V13 and V14. The VM web has the volumes web-definition and web-vda on s0 of host h0. */
class VmVolumeReconcilerTest {
  private static final String UUID = "be1293b6-bb1d-4feb-912d-2115ec49db1e";
  private static final String OTHER = "00000000-bb1d-4feb-912d-2115ec49db1e";
  private static final Reply.Vms EMPTY =
      new Reply.Vms(
          List.of(), List.of(), Optional.empty(), true, List.of(), Map.of(), Map.of(), false);

  private final Map<String, VolumeRecord> volumes =
      new TreeMap<>(Map.of("web-definition", record("definition"), "web-vda", record("vda")));

  private static VolumeRecord record(String target) {
    VmDisk disk = new VmDisk(UUID, target);
    return VolumeRecord.builder()
        .version(1)
        .volume("web-" + target)
        .kind(VolumeKind.PLAIN)
        .sizeBytes(4096)
        .device(disk.pseudoPath())
        .source(new SourceIdentity(disk.identity(), ""))
        .storage("s0")
        .archives(List.of("a0"))
        .replicas(List.of("a1"))
        .primary("a0")
        .build();
  }

  private CatalogView view() {
    List<ServerRecord> servers =
        Stream.of("s0", "s1", "a0", "a1")
            .map(name ->
                new ServerRecord(
                    name,
                    name.startsWith("s") ? Role.STORAGE : Role.ARCHIVE,
                    "h" + name.charAt(1),
                    name + ":1",
                    ""))
            .toList();
    return RecordFixtures.catalogView(
        new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
        "g",
        Instant.EPOCH,
        servers,
        volumes,
        Map.of(),
        List.of());
  }

  private static Reply.Vms web(String uuid, String... targets) {
    List<VmInfo.Disk> disks =
        Stream.of(targets)
            .map(target ->
                new VmInfo.Disk(
                    target, Optional.empty(), Optional.empty(), false, Optional.empty()))
            .toList();
    var vm =
        new VmInfo(
            "web",
            uuid,
            true,
            VmInfo.BackupInclusion.INCLUDED,
            "web",
            List.of(),
            disks,
            List.of(),
            List.of(),
            Optional.empty(),
            Optional.empty(),
            VmInfo.Options.NONE);
    return new Reply.Vms(
        List.of(vm), List.of(), Optional.empty(), true, List.of(), Map.of(), Map.of(), false);
  }

  private List<String> changes(Map<String, Reply.Vms> replies) {
    return new VmVolumeReconciler(view(), replies)
        .nextChanges(_ -> true).stream()
            .map(change ->
                "%s %s at %s %s"
                    .formatted(
                        change.isNew() ? "add" : "move",
                        change.volume(),
                        change.storage().name(),
                        change.archives()))
            .toList();
  }

  @Test
  void aNewDiskGetsTheArchivesOfItsVm() {
    assertThat(changes(Map.of("s0", web(UUID, "vda")))).isEmpty();
    assertThat(changes(Map.of("s0", web(UUID, "vda", "vdb"))))
        .containsExactly("add web-vdb at s0 [a0]");
  }

  @Test
  void theDefinitionOfAVmThatWasDefinedAgainMovesFirst() {
    assertThat(changes(Map.of("s0", web(OTHER, "vda"))))
        .containsExactly("move web-definition at s0 []");
  }

  @Test
  void aVmChangesHostsOnlyIfItsFormerHostConfirmsThatItHasLeft() {
    Reply.Vms there = web(UUID, "vda");
    var blind = Reply.Vms.unavailable("libvirt is down", true, List.of());

    assertThat(changes(Map.of("s1", there))).isEmpty();
    assertThat(changes(Map.of("s0", blind, "s1", there))).isEmpty();
    assertThat(changes(Map.of("s0", there, "s1", there))).isEmpty();
    assertThat(changes(Map.of("s0", EMPTY, "s1", there)))
        .containsExactly("move web-definition at s1 []");
  }

  @Test
  void aDiskThatStayedOnALostHostDoesNotHoldUpTheVm() {
    volumes.put("web-definition", record("definition").withStorage("s1"));

    assertThat(new VmVolumeReconciler(view(), Map.of()).volumesNeedingNoBackup())
        .containsExactly("web-vda");
  }

  @Test
  void anotherArchiveTakesOverOnlyIfThePrimaryWasLostWithTheHost() {
    var info =
        new Reply.VolumeInfo(
            "web-vda",
            VolumeKind.PLAIN,
            4096,
            "READY",
            1,
            1,
            List.of(),
            List.of(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    VolumeRecord record = record("vda");

    assertThat(SetVolumePlan.primaryAfterHostLoss(view(), record, "s1", Map.of("a1", info)))
        .contains("a1");
    assertThat(
            SetVolumePlan.primaryAfterHostLoss(
                view(), record, "s1", Map.of("a1", info, "s0", info)))
        .isEmpty();
    assertThat(
            SetVolumePlan.primaryAfterHostLoss(
                view(), record, "s1", Map.of("a1", info, "a0", info)))
        .isEmpty();
  }
}
