package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RemedyHostInfo;
import io.backstay.diagnosis.VolumeDiagnoser;
import io.backstay.diagnosis.VolumeEvidence;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.PlacementPolicy;
import io.backstay.wire.CatalogView;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** {@code status} and {@code volume show} warn if one accident would destroy all copies. */
class ColocatedCopiesTest {
  private static final VolumeRecord RECORD = record("a0", "a1");

  private static VolumeRecord record(String... archives) {
    return VolumeRecord.builder()
        .version(1)
        .volume("vol0")
        .kind(VolumeKind.PLAIN)
        .sizeBytes(4096)
        .device("/dev/x")
        .storage("s0")
        .archives(List.of(archives))
        .primary("a0")
        .build();
  }

  /** Rule R7. */
  @Test
  void copiesOnOneHostAreReportedIfAnotherHostHasAnArchive() {
    assertThat(problems(RECORD, "n0", "n0", "n0")).isEmpty();
    assertThat(problems(RECORD, "n0", "n0", "n1"))
        .singleElement()
        .asString()
        .contains("on host n0");
  }

  /** Rule R7. */
  @Test
  void theOnlyCopyShouldNotBeOnTheHostOfTheVolume() {
    assertThat(problems(record("a0"), "n0")).isEmpty();
    assertThat(problems(record("a0"), "n1", "n0")).isEmpty();
    assertThat(problems(record("a0"), "n0", "n1"))
        .singleElement()
        .asString()
        .contains("on the same host as the volume (n0): a0. Add one on host n1");
  }

  /**
   * @param hosts the hosts of the archives a0, a1 and so on; the storage is on n0
   */
  private static List<String> problems(VolumeRecord record, String... hosts) {
    List<ServerRecord> servers = new ArrayList<>();
    servers.add(new ServerRecord("s0", Role.STORAGE, "n0", "x:1", ""));
    for (int i = 0; i < hosts.length; i++)
      servers.add(new ServerRecord("a" + i, Role.ARCHIVE, hosts[i], "x:1", ""));
    CatalogView catalog =
        RecordFixtures.catalogView(
            new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
            "g",
            Instant.EPOCH,
            servers,
            Map.of("vol0", record),
            Map.of(),
            List.of());
    VolumeEvidence evidence =
        new VolumeEvidence("c0", CopyCondition.HEALTHY, record, Map.of(), Map.of(), Instant.EPOCH);
    return new VolumeDiagnoser(evidence, RemedyHostInfo.UNKNOWN)
        .problems(OverdueChecker.NONE, PlacementPolicy.of(catalog)).stream()
            .filter(problem -> problem.kind() == Problem.Kind.COPIES_NOT_SPREAD)
            .map(Problem::summary)
            .toList();
  }
}
