package io.backstay.workflow.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.Compression;
import io.backstay.model.ErrorCode;
import io.backstay.model.GroupHistory;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.SourceIdentity;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** Which servers get a new volume, and which delete a removed one; pure functions (rule F1). */
class AddVolumePlanTest {
  private static final Plan.Head HEAD = new Plan.Head(true);
  private static final ServerRecord S0 = server("s0", Role.STORAGE, "n0");
  private static final ServerRecord S1 = server("s1", Role.STORAGE, "n1");
  private static final ServerRecord P0 = server("p0", Role.PROXY, "n0");
  private static final ServerRecord P1 = server("p1", Role.PROXY, "n1");
  private static final ServerRecord A0 = server("a0", Role.ARCHIVE, "n0");
  private static final ServerRecord A1 = server("a1", Role.ARCHIVE, "n2");

  private static ServerRecord server(String name, Role role, String host) {
    return new ServerRecord(name, role, host, name + ":1", "");
  }

  private static VolumeRecord record(long bytes, String storage, String... archives) {
    return VolumeRecord.builder()
        .version(1)
        .volume("vol0")
        .kind(VolumeKind.PLAIN)
        .sizeBytes(bytes)
        .device("/dev/x")
        .storage(storage)
        .archives(List.of(archives))
        .primary(archives[0])
        .build();
  }

  private static CatalogView group(ServerRecord... servers) {
    return RecordFixtures.catalogView(
        new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
        "g",
        Instant.EPOCH,
        List.of(servers),
        Map.of(),
        Map.of(),
        List.of());
  }

  private static void assertRefused(ErrorCode code, ThrowingCallable choice) {
    assertThatThrownBy(choice)
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().code()).isEqualTo(code));
  }

  private static AddVolumePlan.Request wanted(String host, String storage, String... archives) {
    return wanted(VolumeKind.PLAIN, host, storage, Optional.empty(), archives);
  }

  private static AddVolumePlan.Request wanted(
      VolumeKind kind,
      String host,
      String storage,
      Optional<AddVolumePlan.WriteLogSpec> log,
      String... archives) {
    return new AddVolumePlan.Request(
        "vol0",
        kind,
        Optional.ofNullable(host),
        Optional.of("/dev/x"),
        Optional.empty(),
        log,
        Optional.ofNullable(storage),
        List.of(archives),
        Optional.empty(),
        Optional.empty());
  }

  @Test
  void aNewVolumesServersAreTheNamedOnesOrTheOnlyOnesThatFit() throws Exception {
    CatalogView view = group(S0, S1, A0);
    assertThat(AddVolumePlan.assignServers(view, wanted("n1", null), Set.of()).storage())
        .isEqualTo(S1);
    assertThat(AddVolumePlan.assignServers(view, wanted(null, "s1"), Set.of()).storage())
        .isEqualTo(S1);
    assertThat(AddVolumePlan.assignServers(group(S0, A0), wanted(null, null), Set.of()).archives())
        .containsExactly(A0);
    assertRefused(
        ErrorCode.BAD_INPUT, () -> AddVolumePlan.assignServers(view, wanted(null, null), Set.of()));
    assertRefused(
        ErrorCode.BAD_INPUT, () -> AddVolumePlan.assignServers(view, wanted("n0", "s1"), Set.of()));
    assertRefused(
        ErrorCode.UNKNOWN_SERVER,
        () -> AddVolumePlan.assignServers(view, wanted("n9", null), Set.of()));
    assertRefused(
        ErrorCode.UNKNOWN_SERVER,
        () -> AddVolumePlan.assignServers(view, wanted("n0", null, "a9"), Set.of()));
    assertThat(
            AddVolumePlan.assignServers(group(S0, A0, A1), wanted(null, null), Set.of("a0"))
                .archives())
        .as("one of several, which answers")
        .containsExactly(A1);
    assertRefused(
        ErrorCode.UNKNOWN_SERVER,
        () -> AddVolumePlan.assignServers(group(S0), wanted(null, null), Set.of()));
  }

  @Test
  void noServerNeedsToBeNamedOnASingleHost() throws Exception {
    CatalogView view =
        group(server("a1", Role.ARCHIVE, "n0"), A0, server("s1", Role.STORAGE, "n0"), S0, P0);
    AddVolumePlan.ServerAssignment serverAssignment =
        AddVolumePlan.assignServers(view, wanted(null, null), Set.of());
    assertThat(serverAssignment.initialServers()).containsExactly("s0", "a0");
  }

  private static AddVolumePlan add(DeviceInfo info, VolumeRecord existing, String... knowing)
      throws BackstayException {
    return AddVolumePlan.choose(
        HEAD,
        wanted(null, null),
        new AddVolumePlan.ServerAssignment(S0, List.of(A0), List.of()),
        found(info, Optional.empty()),
        Optional.ofNullable(existing),
        Set.of(knowing));
  }

  private static Optional<AddVolumePlan.WriteLogSpec> log(
      Integer cutSeconds, ShippingSettings shipping) {
    return Optional.of(
        new AddVolumePlan.WriteLogSpec(
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.ofNullable(cutSeconds),
            shipping));
  }

  private static AddVolumePlan addLogged(
      AddVolumePlan.Request request, VolumeRecord existing, ServerRecord... servers)
      throws BackstayException {
    return AddVolumePlan.choose(
        HEAD,
        request,
        AddVolumePlan.assignServers(group(servers), request, Set.of()),
        found(device(1 << 30), Optional.of(device(1 << 30))),
        Optional.ofNullable(existing),
        Set.of("s0"));
  }

  @Test
  void theLogGoesThroughAllProxiesUnlessSomeAreNamed() throws Exception {
    var usual = wanted(VolumeKind.LOGGED, null, null, log(null, ShippingSettings.NONE));
    AddVolumePlan plan = addLogged(usual, null, S0, P1, P0, A0);
    assertThat(plan.record().shipping()).contains(ShippingSettings.defaults(List.of("p0", "p1")));
    assertThat(plan.record().log().orElseThrow().cutInterval()).isEqualTo(Duration.ofSeconds(5));
    assertThat(plan.servers()).as("proxies learn of it with its log").containsExactly("s0", "a0");
    assertThat(plan.description()).endsWith("(logged) on s0, a0, sending its log through p0, p1");

    ShippingSettings wish =
        new ShippingSettings(
            List.of("p1"),
            LogReleasePolicy.ARCHIVE,
            Compression.parse("zstd:3"),
            100 << 20,
            50L << 20);
    var named = wanted(VolumeKind.LOGGED, null, null, log(60, wish));
    VolumeRecord record = addLogged(named, null, S0, P0, P1, A0).record();
    assertThat(record.shipping()).contains(wish);
    assertThat(record.log().orElseThrow().cutInterval()).isEqualTo(Duration.ofMinutes(1));
    assertRefused(ErrorCode.UNKNOWN_SERVER, () -> addLogged(named, null, S0, P0, A0));
  }

  @Test
  void aPlainVolumeUsesNoProxies() throws Exception {
    assertThat(
            AddVolumePlan.assignServers(group(S0, P0, A0), wanted(null, null), Set.of()).proxies())
        .isEmpty();
  }

  /** Rule H7. */
  @Test
  void allCopiesGetTheLogOrEachBackupOfAPlainVolume() throws Exception {
    var logged =
        wanted(VolumeKind.LOGGED, null, null, log(null, ShippingSettings.NONE), "a0", "a1");
    assertThat(addLogged(logged, null, S0, P0, A0, A1).record().archives())
        .containsExactly("a0", "a1");
    VolumeRecord plain = addLogged(wanted(null, null, "a0", "a1"), null, S0, A0, A1).record();
    assertThat(plain.archives()).containsExactly("a0");
    assertThat(plain.replicas()).containsExactly("a1");
  }

  @Test
  void theFirstOfSeveralArchivesIsThePrimary() throws Exception {
    var request =
        wanted(VolumeKind.LOGGED, null, null, log(null, ShippingSettings.NONE), "a1", "a0");
    AddVolumePlan plan = addLogged(request, null, S0, P0, A0, A1);
    assertThat(plan.record().archives()).containsExactly("a1", "a0");
    assertThat(plan.record().primary()).isEqualTo("a1");
    assertThat(plan.servers()).containsExactly("s0", "a1", "a0");
  }

  @Test
  void aHalfRegisteredVolumeKeepsItsProxiesUnlessOthersAreNamed() throws Exception {
    var usual = wanted(VolumeKind.LOGGED, null, null, log(null, ShippingSettings.NONE));
    VolumeRecord existing = addLogged(usual, null, S0, P0, A0).record();
    AddVolumePlan plan = addLogged(usual, existing, S0, P0, P1, A0);
    assertThat(plan.record()).isEqualTo(existing);
    assertThat(plan.servers()).containsExactly("a0");
    var other =
        wanted(VolumeKind.LOGGED, null, null, log(null, ShippingSettings.defaults(List.of("p1"))));
    assertRefused(ErrorCode.ALREADY_EXISTS, () -> addLogged(other, existing, S0, P0, P1, A0));
  }

  private static DeviceInfo device(long bytes) {
    return new DeviceInfo("/dev/x", DeviceInfo.Kind.BLOCK_DEVICE, bytes, "8:1", false);
  }

  @Test
  void aLogThatIsTooSmallIsRefusedWithTheMinimumSize() {
    AddVolumePlan.WriteLogSpec wanted =
        new AddVolumePlan.WriteLogSpec(
            Optional.empty(),
            Optional.of(100L << 20),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            ShippingSettings.NONE);
    assertThatThrownBy(() -> WriteLogSizer.plan(wanted, DeviceInfo.absent("/log"), 1 << 30))
        .asInstanceOf(type(BackstayException.class))
        .satisfies(
            e -> assertThat(e.error().next()).isEqualTo("give a larger --log-size, 257M at least"));
  }

  @Test
  void aSmallVolumeTakesLittleMemoryAndDisk() throws Exception {
    AddVolumePlan.WriteLogSpec wanted = log(null, ShippingSettings.NONE).orElseThrow();
    WriteLogConfig small = WriteLogSizer.plan(wanted, DeviceInfo.absent("/log"), 16L << 20);
    WriteLogConfig large = WriteLogSizer.plan(wanted, DeviceInfo.absent("/log"), 10L << 30);
    assertThat(List.of(small.tailBytes() >> 20, small.sizeBytes() >> 20)).containsExactly(8L, 128L);
    assertThat(List.of(large.tailBytes() >> 20, large.sizeBytes() >> 20))
        .containsExactly(64L, 1280L);
  }

  @Test
  void aNewVolumeHasTheSizeOfItsSource() throws Exception {
    AddVolumePlan plan = add(device(1024), null);
    assertThat(plan.record()).isEqualTo(record(1024, "s0", "a0"));
    assertThat(plan.servers()).containsExactly("s0", "a0");
    assertThat(plan.begun()).isFalse();
    assertRefused(ErrorCode.NOT_FOUND, () -> add(DeviceInfo.absent("/dev/x"), null));
    assertRefused(ErrorCode.BAD_INPUT, () -> add(device(0), null));
    assertRefused(ErrorCode.BAD_INPUT, () -> add(device(1000), null));
    assertThatThrownBy(() -> add(device(1000), null))
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().next()).contains("truncate -s %512 /dev/x"));
  }

  @Test
  void aHalfRegisteredVolumeIsCompletedWithItsExistingRecord() throws Exception {
    VolumeRecord existing = record(4096, "s0", "a0");
    AddVolumePlan plan = add(device(8192), existing, "s0");
    assertThat(plan.servers()).containsExactly("a0");
    assertThat(plan.record()).isEqualTo(existing);
    assertThat(plan.begun()).isTrue();
    assertRefused(ErrorCode.ALREADY_EXISTS, () -> add(device(8192), existing, "s0", "a0"));
    assertRefused(
        ErrorCode.ALREADY_EXISTS, () -> add(device(8192), record(4096, "s1", "a0"), "s0"));
  }

  private static DeleteVolumePlan deletePlan(VolumeRecord record, String... knowing)
      throws BackstayException {
    return DeleteVolumePlan.choose(HEAD, record, Set.of(knowing), List.of());
  }

  /** An archive that may refuse is asked before the storage deletes anything. */
  @Test
  void aVolumeIsDeletedAtItsArchivesFirst() throws Exception {
    VolumeRecord record = record(4096, "s0", "a0", "a1");
    assertThat(deletePlan(record, "s0", "a0", "a1", "s1").servers())
        .containsExactly("a0", "a1", "s0");
    assertThat(deletePlan(record, "s0").servers()).containsExactly("s0");
    assertThat(DeleteVolumePlan.choose(HEAD, record, Set.of("s0", "a0"), List.of("a2")).servers())
        .as("a copy that was left at an archive goes, too")
        .containsExactly("a2", "a0", "s0");
    assertThat(deletePlan(record).description())
        .isEqualTo("vol0 no longer exists on any server: remove its record");
  }

  /** As long as the storage has the volume, it reports it to every proxy (rule M3). */
  @Test
  void proxiesRemoveAVolumeAfterItsStorageDoes() throws Exception {
    VolumeRecord plain = record(4096, "s0", "a0", "a1");
    VolumeRecord logged =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.LOGGED)
            .sizeBytes(4096)
            .device("/dev/x")
            .storage("s0")
            .archives(plain.archives())
            .primary("a0")
            .log(Optional.of(RecordFixtures.writeLogConfig("/dev/l", 1 << 30, 1 << 26)))
            .shipping(Optional.of(ShippingSettings.defaults(List.of("p1", "p0"))))
            .build();
    assertThat(deletePlan(logged, "s0", "a0", "a1").servers())
        .containsExactly("a0", "a1", "s0", "p1", "p0");
    assertThat(deletePlan(logged).servers()).containsExactly("p1", "p0");
  }

  private static AddVolumePlan.InspectedPaths found(DeviceInfo device, Optional<DeviceInfo> log) {
    return new AddVolumePlan.InspectedPaths(device, SourceIdentity.UNKNOWN, log);
  }
}
