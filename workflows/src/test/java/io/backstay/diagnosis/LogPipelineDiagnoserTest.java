package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Warnings before something is full (rule P16). */
class LogPipelineDiagnoserTest {
  private static final Instant NOW = Instant.parse("2026-11-21T03:00:00Z");
  private static final Optional<Instant> LONG_AGO = Optional.of(NOW.minusSeconds(65));
  private static final long GIB = 1L << 30;
  private static final long SOON = 7800;

  private final Map<String, Reply.Volumes> up = new TreeMap<>();
  private LogFullPolicy onFull = LogFullPolicy.OVERFLOW;
  private LogReleasePolicy releasePolicy = LogReleasePolicy.PROXY;

  private int cutSeconds = WriteLogConfig.CUT_SECONDS;

  private Optional<String> filling(String server, Reply.VolumeInfo info) {
    return path(server, info).checkLogFilling().stream().findFirst().map(Problem::summary);
  }

  private LogPipelineDiagnoser path(String server, Reply.VolumeInfo info) {
    VolumeRecord record =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.LOGGED)
            .sizeBytes(4096)
            .device("/dev/x")
            .storage("s0")
            .archives(List.of("a0", "a1"))
            .primary("a0")
            .log(Optional.of(new WriteLogConfig("/dev/l", 4 * GIB, 1 << 26, onFull, cutSeconds)))
            .shipping(
                Optional.of(
                    new ShippingSettings(
                        List.of("p0"), releasePolicy, ShippingSettings.NONE.compression(), 0, 0L)))
            .build();
    Map<String, Reply.Volumes> replies = new TreeMap<>(up);
    replies.put(server, new Reply.Volumes(List.of(info)));
    VolumeEvidence evidence =
        new VolumeEvidence("c0", CopyCondition.HEALTHY, record, replies, Map.of(), NOW);
    return new LogPipelineDiagnoser(evidence);
  }

  private static Reply.VolumeInfo info(
      Optional<Reply.LogInfo> log, Optional<Reply.SpoolInfo> spool) {
    return new Reply.VolumeInfo(
        "vol0",
        VolumeKind.LOGGED,
        4096,
        "TARGET",
        1,
        1,
        List.of(),
        List.of(),
        log,
        spool,
        Optional.empty());
  }

  private Optional<String> log(long used, long unsent, Optional<Instant> failing, long seconds) {
    Reply.ShippingInfo shipping =
        new Reply.ShippingInfo(
            Optional.empty(),
            unsent,
            used,
            Optional.empty(),
            failing,
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    Reply.LogInfo log =
        RecordFixtures.logInfo(
            "nbd:",
            used,
            4 * GIB,
            10,
            0,
            0,
            Optional.of(seconds),
            1,
            true,
            Optional.empty(),
            3,
            Optional.empty(),
            Optional.of(shipping));
    return filling("s0", info(Optional.of(log), Optional.empty()));
  }

  @Test
  void aLogThatNoProxyAcceptsIsReportedWithTheCommandThatHelps() {
    assertThat(log(GIB, GIB, LONG_AGO, SOON))
        .contains(
            "its log will be full in 2 h 10 min because no proxy is accepting it (1.0 GiB of 4.0 GiB used). Once it is full, new writes will no longer be backed up; run: backstay up");
    up.put("p0", new Reply.Volumes(List.of()));
    onFull = LogFullPolicy.BLOCK;
    assertThat(log(GIB, GIB, LONG_AGO, SOON).orElseThrow())
        .endsWith("Once it is full, client writes will block; run: backstay kick vol0");
  }

  @Test
  void aLogFarFromFullOrOnlyBrieflyFailingIsNotReported() {
    assertThat(log(GIB, GIB, LONG_AGO, 90_000)).isEmpty();
    assertThat(log(GIB, GIB, Optional.of(NOW.minusSeconds(5)), SOON)).isEmpty();
    assertThat(log(GIB, GIB, Optional.empty(), SOON)).as("it is sent").isEmpty();
  }

  @Test
  void aLogThatIsSentTooSlowlyIsReportedOnceItIsHalfFull() {
    assertThat(log(3 * GIB, 3 * GIB, Optional.empty(), SOON).orElseThrow())
        .contains("because it is growing faster than it can be sent")
        .endsWith("run: backstay volume set vol0 --on-log-full block");
    releasePolicy = LogReleasePolicy.ARCHIVE;
    assertThat(log(3 * GIB, 0, Optional.empty(), SOON).orElseThrow())
        .contains("because it has not reached all archives yet")
        .endsWith("run: backstay volume set vol0 --release-on proxy");
  }

  @Test
  void aProxyIsReportedWithTheArchiveThatItWaitsFor() {
    Reply.DiffDeliveryInfo late =
        new Reply.DiffDeliveryInfo("a1", 4, 4096, LONG_AGO, LONG_AGO, Optional.of("refused"));
    Reply.DiffDeliveryInfo fine =
        new Reply.DiffDeliveryInfo(
            "a0", 0, 0, Optional.empty(), Optional.empty(), Optional.empty());
    assertThat(spool(SOON, fine, late))
        .contains(
            "p0 will be full in 2 h 10 min because its diffs are waiting to be delivered to a1. Once it is full, the log will accumulate on the storage server; run: backstay up");
    assertThat(spool(90_000, fine, late)).isEmpty();
    assertThat(spool(SOON, fine)).isEmpty();
  }

  /** Rule G6. */
  @Test
  void diffsThatWaitLongAreLateAlthoughNoTransferHasFailed() {
    assertThat(delaysOfDiffs(NOW.minusSeconds(10))).isEmpty();
    assertThat(delaysOfDiffs(NOW.minusSeconds(120)))
        .singleElement()
        .asString()
        .startsWith(
            "delivery to a0 is lagging: 4.0 KiB is waiting on p0, and the oldest change is 2 min 0 s old");
  }

  private List<String> delaysOfDiffs(Instant oldest) {
    var waiting =
        new Reply.DiffDeliveryInfo(
            "a0", 1, 4096, Optional.of(oldest), Optional.empty(), Optional.empty());
    var spool =
        new Reply.SpoolInfo(
            1, 4096, Optional.of(7L), 0, List.of(waiting), Optional.empty(), Optional.empty());
    return path("p0", info(Optional.empty(), Optional.of(spool))).checkDelays().stream()
        .map(Problem::summary)
        .toList();
  }

  @Test
  void writesAreLateOnlyAfterTheirCutWasDue() {
    Optional<Instant> written = Optional.of(NOW.minusSeconds(120));
    assertThat(delaysOfLog(written)).singleElement().asString().contains("log shipping is lagging");
    cutSeconds = 600;
    assertThat(delaysOfLog(written)).isEmpty();
  }

  @Test
  void writesThatAreNeverCutAreLate() {
    archivedUntil(NOW.minusSeconds(10));
    assertThat(delaysOfLog(Optional.empty())).isEmpty();
    archivedUntil(NOW.minusSeconds(120));
    assertThat(delaysOfLog(Optional.empty()))
        .singleElement()
        .asString()
        .contains("no new cuts are being made");
  }

  private void archivedUntil(Instant time) {
    var chain =
        new Reply.DiffChainInfo(
            Optional.of(1),
            List.of(),
            0,
            0,
            Optional.of(1L),
            Optional.of(time),
            Optional.empty(),
            false);
    var archive =
        RecordFixtures.archiveInfo(
            Optional.empty(), Optional.of(chain), Optional.empty(), Optional.empty());
    var info =
        new Reply.VolumeInfo(
            "vol0",
            VolumeKind.LOGGED,
            4096,
            "ARCHIVED",
            1,
            1,
            List.of(),
            List.of(),
            Optional.empty(),
            Optional.empty(),
            Optional.of(archive));
    up.put("a0", new Reply.Volumes(List.of(info)));
  }

  private List<String> delaysOfLog(Optional<Instant> oldestUnsent) {
    var shipping =
        new Reply.ShippingInfo(
            Optional.of("p0"),
            4096,
            4096,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            oldestUnsent,
            Optional.empty());
    var log =
        RecordFixtures.logInfo(
            "nbd:",
            4096,
            GIB,
            10,
            0,
            0,
            Optional.empty(),
            1,
            true,
            Optional.empty(),
            3,
            Optional.empty(),
            Optional.of(shipping));
    return path("s0", info(Optional.of(log), Optional.empty())).checkDelays().stream()
        .map(Problem::summary)
        .toList();
  }

  private Optional<String> spool(long seconds, Reply.DiffDeliveryInfo... deliveries) {
    Reply.SpoolInfo spool =
        new Reply.SpoolInfo(
            4,
            4096,
            Optional.of(7L),
            0,
            List.of(deliveries),
            Optional.empty(),
            Optional.of(seconds));
    return filling("p0", info(Optional.empty(), Optional.of(spool)));
  }
}
