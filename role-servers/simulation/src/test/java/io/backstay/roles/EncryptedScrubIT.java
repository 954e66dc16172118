package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.encryption.EncryptedFiles;
import io.backstay.archive.images.ImageInspector;
import io.backstay.model.HealRequest;
import io.backstay.model.ScrubRequest;
import io.backstay.model.WorkResult;
import io.backstay.wdiff.DiffSidecar;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Rule Z10: damaged ciphertext is found and healed like any other damage. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class EncryptedScrubIT extends ReplicationFixture {
  private static final String VOLUME = "/state/volumes/vol0/";
  private static final String SECTION = VOLUME + "image-000000/000000";

  @Override
  void beforeStart() {
    group.archive.stateWrapper = EncryptedFiles::wrap;
  }

  @Override
  @BeforeEach
  void setUp() throws Exception {
    super.setUp();
    runReplication();
  }

  private WorkResult.Scrubbed scrub() throws Exception {
    return (WorkResult.Scrubbed)
        runToCompletion(group.archive, new ScrubRequest(ScrubRequest.Scope.POOL_AND_VOLUME), 0);
  }

  @Test
  void aFlippedBitInASectionOrADiffIsHealedAndOneInASidecarSparesItsCopy() throws Exception {
    List<String> names = group.archive.disk.directory(VOLUME + "diffs").list();
    String diff = names.stream().filter(name -> name.endsWith(".wdiff")).toList().getLast();
    String sidecar =
        names.stream()
            .filter(name -> DiffSidecar.parseGidsFromFileName(name).isPresent())
            .toList()
            .getLast();
    for (String file : List.of(SECTION, VOLUME + "diffs/" + diff)) {
      group.archive.disk.flipBit(file, 100, 1);
      assertThat(scrub().damage()).as(file).isNotEmpty();
      runToCompletion(group.archive, new HealRequest("a1"), 0);
      assertThat(scrub().damage()).as(file).isEmpty();
    }
    group.archive.disk.flipBit(VOLUME + "diffs/" + sidecar, 100, 1);
    assertThat(scrub().repaired()).isEqualTo(1);
    assertThat(scrub().repaired()).isZero();
    source.assertRestored(group.points().getLast().gid());
  }

  @Test
  void aSectionSurvivesDamageWhereItsTwoTablesMeet() throws Exception {
    long size =
        EncryptedFiles.wrap(group.archive.disk.directory(VOLUME + "image-000000"))
            .sizeBytes("000000");
    long second = size - ImageInspector.TABLE_BYTES;
    for (long at : List.of(second - 1, second))
      group.archive.disk.flipBit(SECTION, EncryptedFiles.storedPosition(at), 1);
    WorkResult.Scrubbed result = scrub();
    assertThat(result.repaired()).isEqualTo(1);
    assertThat(result.damage()).isEmpty();
    source.assertRestored(group.points().getLast().gid());
  }
}
