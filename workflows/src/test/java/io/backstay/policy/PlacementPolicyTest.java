package io.backstay.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** There is a warning if a single accident could destroy all copies of a volume (rule R7). */
class PlacementPolicyTest {
  private static final ServerRecord STORAGE = server("s0", Role.STORAGE, "n0", "tokyo", "r1");

  private static ServerRecord server(
      String name, Role role, String host, String datacenter, String rack) {
    Map<String, String> labels =
        Stream.of(Map.entry("datacenter", datacenter), Map.entry("rack", rack))
            .filter(label -> !label.getValue().isEmpty())
            .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
    return new ServerRecord(name, role, host, name + ":1", "").withLabels(labels);
  }

  /**
   * @param archives "a0 n0 tokyo r1"; "-" for a missing label
   */
  private static List<ServerRecord> archives(String archives) {
    return Stream.of(archives.split(", "))
        .map(description -> description.replace("-", "").split(" ", -1))
        .map(fields -> server(fields[0], Role.ARCHIVE, fields[1], fields[2], fields[3]))
        .toList();
  }

  private static VolumeRecord record(String volume, String... archives) {
    return VolumeRecord.builder()
        .version(1)
        .volume(volume)
        .kind(VolumeKind.PLAIN)
        .sizeBytes(4096)
        .device("/x")
        .storage("s0")
        .archives(List.of(archives))
        .primary(archives[0])
        .build();
  }

  private static PlacementPolicy group(String archives, VolumeRecord... volumes) {
    return PlacementPolicy.of(
        RecordFixtures.catalogView(
            new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
            "g",
            Instant.EPOCH,
            archives(archives),
            Stream.of(volumes).collect(Collectors.toMap(VolumeRecord::volume, Function.identity())),
            Map.of(),
            List.of()));
  }

  private static List<String> chosen(
      PlacementPolicy group, int copies, String spread, String... named) throws BackstayException {
    List<ServerRecord> servers =
        Stream.of(named).map(name -> archives(name + " n0 - r1").getFirst()).toList();
    return group
        .chooseArchives("vol0", STORAGE, servers, copies, Optional.ofNullable(spread))
        .stream()
        .map(ServerRecord::name)
        .toList();
  }

  private static ErrorInfo refused(
      PlacementPolicy group, int copies, String spread, String... named) {
    ErrorInfo error =
        catchThrowableOfType(BackstayException.class, () -> chosen(group, copies, spread, named))
            .error();
    assertThat(error.code()).isEqualTo(ErrorCode.TOO_FEW_ARCHIVES);
    return error;
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "rack       | a0 n0 - r1, a1 n1 - r1, a2 n2 - r2          | a2 a1",
        "datacenter | a0 n1 osaka r1, a1 n2 tokyo r1, a2 n3 tokyo r2 | a2 a0",
        "rack       | a0 n1 tokyo r1, a1 n2 osaka r1             | a0 a1",
        "host       | a0 n0 - -, a1 n0 - -, a2 n1 - -            | a2 a0",
        "           | a0 n0 - -, a1 n0 - -, a2 n1 - -            | a2 a0",
        "           | a0 n0 - -, a1 n0 - -, a2 n0 - -            | a0 a1",
      })
  void copiesAreInDifferentPlaces(String spread, String archives, String expected)
      throws Exception {
    assertThat(chosen(group(archives), 2, spread)).containsExactly(expected.split(" "));
  }

  @Test
  void theArchivesWithTheFewestVolumesAreChosen() throws Exception {
    String archives = "a0 n0 - -, a1 n0 - -, a2 n0 - -";
    PlacementPolicy group = group(archives, record("vol1", "a0"), record("vol2", "a0", "a1"));
    assertThat(chosen(group, 2, null)).containsExactly("a2", "a1");
  }

  @Test
  void anUnreachableArchiveIsChosenLast() throws Exception {
    PlacementPolicy group = group("a0 n0 - -, a1 n1 - -, a2 n0 - -").withUnreachable(Set.of("a1"));
    assertThat(chosen(group, 2, null)).containsExactly("a0", "a2");
    assertThat(chosen(group, 3, null)).contains("a1");
  }

  @Test
  void anInterruptedRunKeepsWhatItChose() throws Exception {
    String archives = "a0 n0 - r1, a1 n0 - r2, a2 n0 - r3";
    PlacementPolicy group = group(archives, record("vol0", "a2", "a1"), record("vol1", "a2"));
    assertThat(chosen(group, 2, "rack")).containsExactly("a2", "a1");
    assertThat(chosen(group, 2, "rack", "a0")).containsExactly("a0", "a1");
  }

  @Test
  void namedArchivesAreAlwaysChosen() throws Exception {
    PlacementPolicy group = group("a0 n0 - r1, a1 n0 - r1, a2 n0 - r2");
    assertThat(chosen(group, 2, "rack", "a1")).containsExactly("a1", "a2");
    assertThat(refused(group, 2, "rack", "a0", "a1"))
        .extracting(ErrorInfo::message, ErrorInfo::found)
        .containsExactly(
            "2 copies require archives in 2 different racks", "all in rack r1: a0, a1");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "rack | a0 n0 - r1, a1 n1 - r1             | all in rack r1: a0, a1",
        "rack | a0 n0 - r1, a1 n1 - r1, a2 n2 - -  | rack r1: a0, a1; without the label 'rack': a2",
        "rack | a0 n0 - -, a1 n1 - -               | without the label 'rack': a0, a1",
        "host | a0 n0 - r1, a1 n0 - r2             | all on host n0: a0, a1",
      })
  void anErrorNamesWhatIsMissing(String spread, String archives, String found) {
    ErrorInfo error = refused(group(archives), 2, spread);
    assertThat(error.message())
        .startsWith("2 copies require archives ")
        .endsWith(" 2 different %ss".formatted(spread));
    assertThat(error.found()).isEqualTo(found);
    assertThat(error.next()).isNotEmpty();
  }

  @Test
  void moreCopiesThanArchivesAreRefused() {
    ErrorInfo error = refused(group("a0 n0 - -, a1 n1 - -"), 3, null);
    assertThat(error.message()).isEqualTo("3 copies need 3 archives");
    assertThat(error.next()).contains("backstay up --archives 3");
  }

  /** The copies are at a0 and a1. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "one host             | a0 n0 - -, a1 n0 - -, a2 n0 - -   | ",
        "nothing is better    | a0 n0 - r1, a1 n1 - r1, a2 n2 - r1 | ",
        "nobody knows         | a0 n0 - r1, a1 n1 - -, a2 n2 - r2 | ",
        "other datacenters    | a0 n0 tokyo r1, a1 n1 osaka r1, a2 n2 tokyo r2 | ",
        "one rack             | a0 n0 - r1, a1 n1 - r1, a2 n2 - r2 | all its copies are in rack r1: a0, a1. Add one in rack r2",
        "one host             | a0 n0 - -, a1 n0 - -, a2 n2 - - | all its copies are on host n0: a0, a1. Add one on host n2",
      })
  void copiesThatOneFailureCouldDestroyAreAFindingIfACommandHelps(
      String what, String archives, String expected) {
    assertThat(
            group(archives)
                .findColocation(record("vol0", "a0", "a1"))
                .map(PlacementPolicy.ColocationWarning::description))
        .as(what)
        .isEqualTo(Optional.ofNullable(expected));
  }

  @Test
  void aSingleCopyAndCopiesInSeveralRacksAreNotAFinding() {
    PlacementPolicy group = group("a0 n0 - r1, a1 n1 - r1, a2 n2 - r2");
    assertThat(group.findColocation(record("vol0", "a0"))).isEmpty();
    assertThat(group.findColocation(record("vol0", "a0", "a1", "a2"))).isEmpty();
  }

  @Test
  void theBetterArchiveShouldAlsoGetTheLogOfALoggedVolume() {
    VolumeRecord logged =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.LOGGED)
            .sizeBytes(4096)
            .device("/x")
            .storage("s0")
            .archives(List.of("a0", "a1"))
            .primary("a0")
            .log(Optional.of(RecordFixtures.writeLogConfig("/l", 1 << 30, 1 << 26)))
            .build();
    assertThat(group("a0 n0 - r1, a1 n1 - r1, a2 n2 - r2").findColocation(logged).orElseThrow())
        .extracting(
            PlacementPolicy.ColocationWarning::betterArchive,
            PlacementPolicy.ColocationWarning::continuous)
        .containsExactly("a2", true);
  }
}
