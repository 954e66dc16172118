package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.Condition;
import io.backstay.diagnosis.Evidence;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Site;
import io.backstay.diagnosis.VolumeDiagnosis;
import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.policy.Lateness;
import io.backstay.policy.Placement;
import io.backstay.twin.Brief;
import io.backstay.wire.CatalogView;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** {@code status} and {@code volume show} warn if one accident would destroy all copies. */
class CopiesTogetherTest {
  private static final ProtectionRecord RECORD = record("a0", "a1");

  private static ProtectionRecord record(String... archives) {
    return ProtectionRecord.builder()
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
    assertThat(troubles(RECORD, "n0", "n0", "n0")).isEmpty();
    assertThat(troubles(RECORD, "n0", "n0", "n1"))
        .singleElement()
        .asString()
        .contains("on node n0");
  }

  /** Rule R7. */
  @Test
  void theOnlyCopyShouldNotBeOnTheHostOfTheVolume() {
    assertThat(troubles(record("a0"), "n0")).isEmpty();
    assertThat(troubles(record("a0"), "n1", "n0")).isEmpty();
    assertThat(troubles(record("a0"), "n0", "n1"))
        .singleElement()
        .asString()
        .contains("on the same host as the volume (n0): a0. Add one on node n1");
  }

  /**
   * @param nodes the hosts of the archives a0, a1 and so on; the storage is on n0
   */
  private static List<String> troubles(ProtectionRecord record, String... nodes) {
    List<ServerRecord> servers = new ArrayList<>();
    servers.add(new ServerRecord("s0", Role.STORAGE, "n0", "x:1", ""));
    for (int i = 0; i < nodes.length; i++)
      servers.add(new ServerRecord("a" + i, Role.ARCHIVE, nodes[i], "x:1", ""));
    CatalogView catalog =
        Brief.catalogView(
            new CatalogMark(new History("0000000a", List.of()), 1),
            "g",
            Instant.EPOCH,
            servers,
            Map.of("vol0", record),
            Map.of(),
            List.of());
    Evidence evidence =
        new Evidence("c0", Condition.FINE, record, Map.of(), Map.of(), Instant.EPOCH);
    return new VolumeDiagnosis(evidence, Site.UNKNOWN)
        .problems(Lateness.NONE, Placement.of(catalog)).stream()
            .filter(one -> one.kind() == Problem.Kind.COPIES_NOT_SPREAD)
            .map(Problem::line)
            .toList();
  }
}
