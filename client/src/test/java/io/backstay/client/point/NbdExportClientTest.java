package io.backstay.client.point;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.client.connection.FakeClientConnection;
import io.backstay.client.connection.PartialResult;
import io.backstay.fake.SchemaValidator;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.wire.Cbor;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the commands that {@code export} sends to archives, and how it uses the answers. */
class NbdExportClientTest {

  private final MemoryServers servers = new MemoryServers(new FastForwardEnv());
  private final NbdExportClient exports = new NbdExportClient(new FakeClientConnection(servers));

  @BeforeEach
  void protect() {
    servers.protectLogged("log0", 4);
    servers.addArchive("a1");
    servers.stop("a1");
  }

  private NbdExportClient.OpenResult open(long gid, String name, boolean writable)
      throws Exception {
    Point point = servers.points("log0").get((int) gid);
    ChosenPoint.GapToRequestedTime gap =
        new ChosenPoint.GapToRequestedTime(
            point.time().plusMillis(1500),
            Duration.ofMillis(1500),
            ChosenPoint.StillValidReason.NOTHING_WRITTEN);
    return exports.open(
        new LocatedPoint(
            "log0",
            new RestoreArchiveChoice("a0", Optional.empty(), Optional.empty()),
            new ChosenPoint(point, Optional.of(gap))),
        name,
        writable);
  }

  private static List<String> misfits(String schema, Object answer) {
    return SchemaValidator.of(schema).violations(Cbor.jsonMapper().valueToTree(answer));
  }

  @Test
  void aVolumeWithALongNameCanStillUseDefaultExportNames() {
    for (long gid : new long[] {0, 12, Long.MAX_VALUE}) {
      String one = NbdExportClient.defaultName("v".repeat(62) + "a", gid, true);
      assertThat(Names.requireValid("export", one)).endsWith("-%d-rw".formatted(gid));
      assertThat(NbdExportClient.defaultName("v".repeat(62) + "b", gid, true)).isNotEqualTo(one);
    }
  }

  /** Rule M4: the answer contains the exact time and the gap. */
  @Test
  void anOpenedExportIsReportedWithItsLocationTimeAndGap() throws Exception {
    NbdExportClient.OpenResult opened =
        open(2, NbdExportClient.defaultName("log0", 2, false), false);
    assertThat(opened.name()).isEqualTo("log0-2");
    assertThat(opened.nbdUri()).contains("nbd+unix:///log0-2?socket=/x");
    assertThat(opened.time()).isEqualTo(servers.points("log0").get(2).time());
    assertThat(opened.gapSeconds()).contains(1.5);
    assertThat(misfits("export-open", opened)).isEmpty();
  }

  @Test
  void aRepeatedRequestReturnsTheSameExportAndAConflictingOneIsRefused() throws Exception {
    NbdExportClient.OpenResult first = open(2, "e", false);
    assertThat(open(2, "e", false)).isEqualTo(first);
    assertThatThrownBy(() -> open(2, "e", true))
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().code()).isEqualTo(ErrorCode.ALREADY_EXISTS));
    assertThat(NbdExportClient.defaultName("log0", 2, true))
        .isNotEqualTo(NbdExportClient.defaultName("log0", 2, false));
  }

  @Test
  void exportsOfReachableArchivesAreListedAndUnreachableArchivesAreNamed() throws Exception {
    open(2, "e", false);
    open(3, "f", true);
    PartialResult<List<NbdExportClient.ExportSummary>> answered =
        exports.list(Optional.of("log0"), null);
    List<NbdExportClient.ExportSummary> open = answered.value();
    assertThat(open).extracting(NbdExportClient.ExportSummary::name).containsExactly("e", "f");
    assertThat(open).extracting(NbdExportClient.ExportSummary::archive).containsOnly("a0");
    assertThat(answered.missing()).containsOnlyKeys("a1");
    assertThat(misfits("export-list", open)).isEmpty();
  }

  @Test
  void anExportIsFoundByNameAndClosed() throws Exception {
    open(2, "e", false);
    exports.close(exports.require("log0", "e", null).archive(), "log0", "e");
    assertThat(exports.list(Optional.empty(), null).value()).isEmpty();
  }

  /** An export is known not to exist only if all archives have answered. */
  @Test
  void aMissingExportMayBeOnTheUnreachableArchive() {
    assertRefused("a0", ErrorCode.NOT_FOUND);
    assertRefused(null, ErrorCode.UNREACHABLE);
    servers.stop("a0");
    assertRefused(null, ErrorCode.UNREACHABLE);
  }

  private void assertRefused(String archive, ErrorCode code) {
    assertThatThrownBy(() -> exports.require("log0", "e", archive))
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().code()).isEqualTo(code));
  }
}
