package io.backstay.workflow.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceInfo.Kind;
import io.backstay.platform.SourceIdentity;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The next record of a volume; a pure function (rules F1, M3). */
class SetVolumePlanTest {
  private static final VolumeRecord RECORD =
      VolumeRecord.builder()
          .version(1)
          .volume("vol0")
          .kind(VolumeKind.LOGGED)
          .sizeBytes(4096)
          .device("/dev/x")
          .storage("s0")
          .archives(List.of("a0"))
          .primary("a0")
          .log(Optional.of(RecordFixtures.writeLogConfig("/log", 1 << 30, 1 << 26)))
          .shipping(Optional.of(ShippingSettings.defaults(List.of("p0", "p1"))))
          .build();

  private static CatalogView group() {
    List<ServerRecord> proxies =
        List.of("p0", "p1", "p2").stream()
            .map(name -> new ServerRecord(name, Role.PROXY, "n0", name + ":1", ""))
            .toList();
    return RecordFixtures.catalogView(
        new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
        "g",
        Instant.EPOCH,
        proxies,
        Map.of(),
        Map.of(),
        List.of());
  }

  private static Optional<Reply.VolumeInfo> at(long version) {
    return Optional.of(
        new Reply.VolumeInfo(
            "vol0",
            VolumeKind.LOGGED,
            4096,
            "TARGET",
            version,
            1,
            List.of(),
            List.of(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty()));
  }

  private static SetVolumePlan by(VolumeRecord record, String... proxies) throws BackstayException {
    VolumeLogSettings.Update update =
        new VolumeLogSettings.Update(
            Optional.of(List.of(proxies)),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    return SetVolumePlan.choose(new Plan.Head(true), group(), record, update, at(1));
  }

  private static ShippingSettings shipping(SetVolumePlan plan) {
    return plan.record().shipping().orElseThrow();
  }

  /** Rule X2: no other server has its data. */
  @Test
  void aRemovedProxyStaysListedBecauseItMayHaveDiffs() throws Exception {
    SetVolumePlan without = by(RECORD, "p1");
    assertThat(shipping(without).proxies()).containsExactly("p1");
    assertThat(shipping(without).formerProxies()).containsExactly("p0");
    assertThat(without.description()).isEqualTo("set proxy from p0, p1 to p1 of vol0");
    SetVolumePlan another = by(without.record(), "p2");
    assertThat(shipping(another).formerProxies()).containsExactly("p1", "p0");
    SetVolumePlan back = by(another.record(), "p0", "p2");
    assertThat(shipping(back).proxies()).containsExactly("p0", "p2");
    assertThat(shipping(back).formerProxies()).containsExactly("p1");
    assertThat(back.record().version()).isEqualTo(4);
    assertThat(
            DeleteVolumePlan.choose(new Plan.Head(true), back.record(), Set.of(), List.of())
                .servers())
        .containsExactly("p0", "p2", "p1");
  }

  @Test
  void aDifferentOrderIsAChangeButTheSameOrderIsNot() throws Exception {
    assertThat(by(RECORD, "p1", "p0").record().version()).isEqualTo(2);
    assertThat(shipping(by(RECORD, "p1", "p0")).formerProxies()).isEmpty();
    SetVolumePlan same = by(RECORD, "p0", "p1");
    assertThat(same.known()).isTrue();
    assertThat(same.description()).isEqualTo("vol0 already has these settings");
    // An earlier run wrote the record and was then interrupted.
    SetVolumePlan rest = by(by(RECORD, "p1").record(), "p1");
    assertThat(rest.known()).isFalse();
    assertThat(rest.changes()).isEmpty();
    assertThat(rest.record().version()).isEqualTo(2);
  }

  @Test
  void aVolumeThatItsStorageDoesNotKnowIsAddedFirst() {
    VolumeLogSettings.Update nothing =
        new VolumeLogSettings.Update(
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    assertThatThrownBy(() ->
            SetVolumePlan.choose(new Plan.Head(true), group(), RECORD, nothing, Optional.empty()))
        .isInstanceOf(BackstayException.class)
        .hasMessageContaining("the volume was not fully added");
  }

  private static final SourceIdentity DISK = new SourceIdentity("serial 1", "fs 1");

  private static final VolumeRecord PLAIN =
      VolumeRecord.builder()
          .version(1)
          .volume("vol0")
          .kind(VolumeKind.PLAIN)
          .sizeBytes(4096)
          .device("/dev/x")
          .storage("s0")
          .archives(List.of("a0"))
          .primary("a0")
          .build()
          .withSource("/dev/x", DISK);

  @Test
  void aMoveIsPlannedAgainUntilThePrimaryArchiveResponds() throws Exception {
    var device = new DeviceInfo("/dev/y", Kind.BLOCK_DEVICE, 4096, "", false);
    var found = new Reply.DeviceFound(device, DISK, Optional.empty());
    SetVolumePlan move =
        SetVolumePlan.forDeviceChange(
            new Plan.Head(true), PLAIN, "s1", found, Map.of(), Optional.empty());

    move.requireReachableRecipients(Set.of("s1", "a0"));
    assertThatThrownBy(() -> move.requireReachableRecipients(Set.of("s1")))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code().retryAdvice()).isEqualTo(ErrorCode.RetryAdvice.RETRY));
  }

  private static SetVolumePlan at(VolumeKind kind, SourceIdentity found, long sizeBytes)
      throws BackstayException {
    VolumeRecord record = kind == VolumeKind.LOGGED ? RECORD.withSource("/dev/x", DISK) : PLAIN;
    DeviceInfo info =
        sizeBytes == 0
            ? DeviceInfo.absent("/dev/y")
            : new DeviceInfo("/dev/y", Kind.BLOCK_DEVICE, sizeBytes, "", false);
    return SetVolumePlan.forDeviceChange(
        new Plan.Head(true),
        record,
        "s0",
        new Reply.DeviceFound(info, found, Optional.empty()),
        Map.of("s0", at(2).orElseThrow()),
        Optional.empty());
  }

  private static ErrorCode errorCode(VolumeKind kind, SourceIdentity found, long sizeBytes) {
    try {
      throw new AssertionError(at(kind, found, sizeBytes).description());
    } catch (BackstayException e) {
      return e.error().code();
    }
  }

  /** Rule K10. */
  @Test
  void anyVolumeCanChangeItsPathButOnlyAPlainOneItsDevice() throws Exception {
    SourceIdentity other = new SourceIdentity("serial 2", "fs 2");
    SetVolumePlan moved = at(VolumeKind.LOGGED, DISK, 4096);
    assertThat(moved.record().device()).isEqualTo("/dev/y");
    assertThat(moved.record().version()).isEqualTo(3);
    assertThat(at(VolumeKind.PLAIN, other, 8192).record().source()).isEqualTo(other);
    assertThat(errorCode(VolumeKind.LOGGED, other, 4096)).isEqualTo(ErrorCode.SOURCE_REPLACED);
    assertThat(errorCode(VolumeKind.LOGGED, SourceIdentity.UNKNOWN, 4096))
        .isEqualTo(ErrorCode.SOURCE_REPLACED);
    assertThat(errorCode(VolumeKind.PLAIN, other, 2048)).isEqualTo(ErrorCode.SOURCE_TOO_SMALL);
    assertThat(errorCode(VolumeKind.PLAIN, other, 0)).isEqualTo(ErrorCode.NOT_FOUND);
  }
}
