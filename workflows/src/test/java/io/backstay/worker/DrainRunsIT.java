package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Command;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The Drain and DrainVolume runs (rule R9). */
class DrainRunsIT {
  private final TestGroup group = TestGroup.start();

  @BeforeEach
  void protect() {
    group.servers.protectLogged("log0", 4);
    group.servers.protectLogged("log1", 4);
    group.servers.addArchive("a1");
  }

  @AfterEach
  void close() {
    group.close();
  }

  private VolumeRecord record(String volume) {
    VolumeRecord record = group.servers.recordAt("c0", volume).orElseThrow();
    assertThat(group.servers.recordAt(record.storage(), volume)).contains(record);
    return record;
  }

  private DrainWorkflow.Result drain(String server, String to) throws Exception {
    return group.expectResult(
        group.runs.start(new DrainWorkflow.Input(server, to, null)), DrainWorkflow.Result.class);
  }

  /** The old copies remain as they are. */
  @Test
  void allVolumesAreMovedOffAnArchive() throws Exception {
    int before = group.servers.points("log0").size();
    DrainWorkflow.Result result = drain("a0", null);
    assertThat(result.failed()).isEmpty();
    assertThat(result.moved()).containsExactlyInAnyOrder("vol0", "log0", "log1");
    for (String volume : result.moved()) {
      assertThat(record(volume).allArchives()).isEqualTo(List.of("a1"));
      assertThat(group.servers.hasVolume("a0", volume)).isTrue();
    }
    assertThat(group.servers.points("log0")).hasSizeGreaterThanOrEqualTo(before);
    assertThat(group.servers.isSteady()).isTrue();
    assertThat(drain("a0", null).moved()).isEmpty();
  }

  @Test
  void aVolumeThatFailsDoesNotStopTheOthersAndIsLeftForTheNextRun() throws Exception {
    group.servers.refuse(
        (_, command) ->
            command instanceof Command.StartOperation start && start.volume().equals("log1"),
        ErrorInfo.of(ErrorCode.WRONG_STATE, "it is stopped"));
    DrainWorkflow.Result first = drain("a0", null);
    assertThat(first.moved()).containsExactlyInAnyOrder("vol0", "log0");
    assertThat(first.failed()).containsOnlyKeys("log1");
    assertThat(first.failed().get("log1")).contains("it is stopped");
    assertThat(group.servers.recordAt("s0", "log1").orElseThrow().primary()).isEqualTo("a0");
    group.servers.clearCallHooks();
    assertThat(drain("a0", null).moved()).containsExactly("log1");
  }

  @Test
  void volumesWithAnotherCopyAreMovedOffADeadArchive() throws Exception {
    group.servers.forget("vol0");
    for (String volume : List.of("log0", "log1"))
      group.servers.protect(record(volume).withAddedArchive("a1"));
    group.servers.stop("a0");
    assertThat(drain("a0", null).moved()).containsExactlyInAnyOrder("log0", "log1");
    assertThat(record("log0").allArchives()).isEqualTo(List.of("a1"));
  }

  /** A person accepts that only this archive has the older points. */
  @Test
  void volumesThatOnlyADeadArchiveHadAreBackedUpAgain() throws Exception {
    group.servers.stop("a0");
    DrainWorkflow.Result result =
        group.expectResult(
            group.runs.start(new DrainWorkflow.Input("a0", null, true)),
            DrainWorkflow.Result.class);
    assertThat(result.failed()).isEmpty();
    assertThat(result.moved()).containsExactlyInAnyOrder("vol0", "log0", "log1");
    assertThat(record("log0").allArchives()).isEqualTo(List.of("a1"));
    assertThat(record("vol0").allArchives()).isEqualTo(List.of("a1"));
  }

  @Test
  void aVolumeIsMovedOffADeadArchiveAlthoughItsSourceIsLostToo() throws Exception {
    group.servers.protect(record("log0").withAddedArchive("a1"));
    group.servers.loseSource("log0");
    group.servers.stop("a0");

    DrainWorkflow.Result result =
        group.expectResult(
            group.runs.start(new DrainWorkflow.Input("a0", null, true)),
            DrainWorkflow.Result.class);

    assertThat(result.failed()).doesNotContainKey("log0");
    assertThat(group.servers.recordAt("c0", "log0").orElseThrow().allArchives())
        .containsExactly("a1");
  }

  @Test
  void anotherProxyTakesOver() throws Exception {
    group.servers.add("p1", Role.PROXY);
    DrainWorkflow.Result result = drain("p0", null);
    assertThat(result.failed()).isEmpty();
    assertThat(result.moved()).containsExactlyInAnyOrder("log0", "log1");
    ShippingSettings shipping = record("log0").shipping().orElseThrow();
    assertThat(shipping.allProxies()).isEqualTo(List.of("p1"));
    assertThat(record("vol0").kind()).isEqualTo(VolumeKind.PLAIN);
  }

  @Test
  void eachVolumeSaysWhatIsMissingIfNoServerCanTakeOver() throws Exception {
    assertThat(drain("p0", null).failed().get("log0"))
        .contains("there is no other proxy")
        .contains("up --proxies");
    Map<String, String> atStorage = drain("s0", null).failed();
    assertThat(atStorage).containsOnlyKeys("vol0", "log0", "log1");
    assertThat(atStorage.get("vol0")).contains("volume delete vol0");
    assertThat(atStorage.get("log0")).contains("volume standby add log0");
  }

  /** The clients have to disconnect from the storage themselves. */
  @Test
  void aStandbyBecomesTheTargetWhenAStorageIsDrained() throws Exception {
    group.expectResult(
        new ChangeStandbyWorkflow.Input("log0", "s1", null, null, null),
        ChangeStandbyWorkflow.Result.class);
    assertThat(drain("s0", null).failed().get("log0"))
        .contains("s0 is a standby")
        .contains("volume standby remove log0 --server s0");
    assertThat(record("log0").storage()).isEqualTo("s1");
  }
}
