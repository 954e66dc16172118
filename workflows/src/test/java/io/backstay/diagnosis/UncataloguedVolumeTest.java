package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.VolumeKind;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Compares the volumes on the servers' disks with those in the catalog. */
class UncataloguedVolumeTest {
  private static Reply.Volumes has(
      String volume, Optional<Reply.SpoolInfo> spool, Optional<Reply.ArchiveVolumeInfo> archive) {
    return has(volume, 3, spool, archive);
  }

  private static Reply.Volumes has(
      String volume,
      long recordVersion,
      Optional<Reply.SpoolInfo> spool,
      Optional<Reply.ArchiveVolumeInfo> archive) {
    return new Reply.Volumes(
        List.of(
            new Reply.VolumeInfo(
                volume,
                VolumeKind.LOGGED,
                4096,
                "ANY",
                recordVersion,
                1,
                List.of(),
                List.of(),
                Optional.empty(),
                spool,
                archive)));
  }

  private static final Optional<Reply.ArchiveVolumeInfo> ARCHIVE =
      Optional.of(
          RecordFixtures.archiveInfo(
              Optional.empty(), Optional.empty(), Optional.empty(), Optional.empty()));

  private static final Optional<Reply.SpoolInfo> SPOOL =
      Optional.of(
          new Reply.SpoolInfo(
              0, 0, Optional.empty(), 0, List.of(), Optional.empty(), Optional.empty()));

  /** Rule P20. */
  @Test
  void aVolumeAtAStorageOrArchiveThatTheCatalogDoesNotKnowIsOfferedForAdoption() {
    Map<String, Reply.Volumes> answers =
        Map.of(
            "s0", has("late", Optional.empty(), Optional.empty()),
            "p0", has("late", SPOOL, Optional.empty()),
            "a0", has("late", Optional.empty(), ARCHIVE),
            "a1", has("other", Optional.empty(), ARCHIVE));
    assertThat(UncataloguedVolume.findAll(Set.of(), answers))
        .containsExactly(
            new UncataloguedVolume("late", List.of("a0", "s0"), true),
            new UncataloguedVolume("other", List.of("a1"), false));
    assertThat(UncataloguedVolume.findAll(Set.of("late", "other"), answers)).isEmpty();
    Problem problem = UncataloguedVolume.findAll(Set.of("other"), answers).getFirst().toProblem();
    assertThat(problem.remedy().command()).isEqualTo("backstay volume adopt late");
    assertThat(problem.remedy().needsApproval()).isFalse();
  }

  @Test
  void deletedAndProxyOnlyVolumesAreIgnored() {
    assertThat(
            UncataloguedVolume.findAll(
                Set.of(),
                Map.of(
                    "a0", has("gone", 0, Optional.empty(), ARCHIVE),
                    "p0", has("v", SPOOL, Optional.empty()))))
        .isEmpty();
  }

  /** The name would end up in a command for the first host. */
  @Test
  void aServerCannotReportAVolumeWhoseNameIsAShellCommand() {
    assertThatThrownBy(() -> has("x; reboot", Optional.empty(), ARCHIVE))
        .hasMessageContaining("is not a valid volume name");
  }
}
