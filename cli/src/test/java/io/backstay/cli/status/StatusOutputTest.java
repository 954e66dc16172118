package io.backstay.cli.status;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.server.RestartServerCommand;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.cli.volume.VolumeCommands;
import io.backstay.client.connection.RunWaitReason;
import io.backstay.client.status.ArchiveSpaceUsage;
import io.backstay.client.status.CurrentOperation;
import io.backstay.client.status.PipelineStatus;
import io.backstay.client.status.ServerDiskUsage;
import io.backstay.client.status.StatusReport;
import io.backstay.client.status.StatusReport.ProcessState;
import io.backstay.client.volume.VolumeClient;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.fake.SchemaValidator;
import io.backstay.host.group.Version;
import io.backstay.model.Compression;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.wire.Cbor;
import io.backstay.wire.ProtocolVersion;
import io.backstay.wire.TrashEntry;
import io.backstay.workflow.volume.VolumeLogSettings;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The text and JSON of {@code status} for volumes whose log is sent. */
class StatusOutputTest {
  private static final Instant NOW = Instant.parse("2026-11-21T03:00:00Z");
  private static final String SHOWN = UnitFormat.time(NOW);
  private static final Optional<Instant> T = Optional.of(NOW);
  private static final Optional<StatusReport.NewestPoint> GID =
      Optional.of(new StatusReport.NewestPoint(7, NOW));

  private static PipelineStatus hops(ProcessState archive) {
    PipelineStatus.StorageStage storage =
        new PipelineStatus.StorageStage(
            "s0", Optional.of("p0"), 2048, 4096, Optional.of(2L), GID, T, Optional.of("slow"));
    PipelineStatus.ArchiveDelivery delivery =
        new PipelineStatus.ArchiveDelivery("a0", 2, 4096, 65, T, Optional.of("connection refused"));
    PipelineStatus.Spool spool =
        new PipelineStatus.Spool(2, 4096, Optional.of(7L), 1, List.of(delivery));
    PipelineStatus.DiffChainStatus chain =
        new PipelineStatus.DiffChainStatus(
            Optional.of(1), List.of(2), 5, 4096, Optional.of(7L), Optional.of("5 to 8"));
    return new PipelineStatus(
        Optional.of(storage),
        List.of(
            new PipelineStatus.ProxyStage(
                "p0", ProcessState.UP, Optional.empty(), Optional.of(spool)),
            new PipelineStatus.ProxyStage("p1", ProcessState.UNKNOWN, T, Optional.empty())),
        List.of(
            new PipelineStatus.ArchiveStage(
                "a0",
                archive,
                T,
                GID,
                T,
                Optional.of(3L),
                2,
                4096,
                Optional.of(chain),
                archive == ProcessState.UP ? Optional.of(3L << 30) : Optional.empty(),
                Optional.empty(),
                List.of("the log"),
                Optional.empty(),
                Optional.empty(),
                Optional.empty())),
        List.of(
            new PipelineStatus.ArchiveStage(
                "a1",
                ProcessState.UP,
                Optional.empty(),
                GID,
                T,
                Optional.of(3L),
                0,
                0,
                Optional.empty(),
                Optional.of(2L << 30),
                Optional.empty(),
                List.of("schedule offsite, every 1h"),
                Optional.empty(),
                Optional.empty(),
                Optional.empty())));
  }

  private static Problem problem(String found) {
    return new Problem(
        Problem.Kind.LOG_LATE,
        Problem.Subject.server("vol0"),
        found,
        new Remedy(RemedyKind.WAIT, List.of(), "", ""));
  }

  static StatusReport.Volume volume(ProcessState archive) {
    return volume("vol0", archive, problem("p1 has never answered"), problem("a0 has a gap"));
  }

  private static StatusReport.Volume volume(
      String name, ProcessState archive, Problem... problems) {
    return new StatusReport.Volume(
        name,
        VolumeKind.LOGGED,
        1 << 30,
        "TARGET",
        Optional.of("nbd+unix:///vol0"),
        Optional.empty(),
        List.of(),
        Optional.empty(),
        archive == ProcessState.UP ? GID : Optional.empty(),
        T,
        archive == ProcessState.UP ? Optional.of(3L) : Optional.empty(),
        archive == ProcessState.UP ? Optional.empty() : T,
        archive == ProcessState.UP ? T : Optional.empty(),
        "/dev/x",
        "s0",
        List.of("a0"),
        "a0",
        List.of("p0", "p1"),
        List.of(),
        hops(archive),
        Optional.empty(),
        List.of(problems));
  }

  private static String text(ProcessState archive) {
    return StatusCommand.formatVolumes(report(archive));
  }

  private static StatusReport report(ProcessState archive, StatusReport.Server... servers) {
    return report(List.of(volume(archive)), servers);
  }

  private static StatusReport report(
      List<StatusReport.Volume> volumes, StatusReport.Server... servers) {
    return new StatusReport(
        "g",
        "/d",
        NOW,
        new StatusReport.ProcessStatus(Optional.empty(), ProcessState.UP),
        List.of(servers),
        new StatusReport.Temporal(
            "t:1", "", Optional.empty(), true, "n", ProcessState.UP, T, NO_TEXT),
        T,
        Optional.empty(),
        volumes,
        List.of(WAITING, RUNNING),
        ProtocolVersion.VERSION_MAX - 1,
        List.of(),
        List.of(
            new TrashEntry(
                "old", Optional.empty(), "old~2026-11-20", "a0", NOW, NOW, T, Optional.of(4096L))),
        List.of(),
        Optional.empty(),
        List.of());
  }

  private static final Optional<String> NO_TEXT = Optional.empty();

  private static final CurrentOperation WAITING =
      new CurrentOperation(
          "vol1",
          "replicate",
          "a0",
          T,
          Optional.of("sending"),
          Optional.of(0L),
          Optional.of(0L),
          Optional.of(
              new RunWaitReason("a1 since 02:13:07 +01:00: connection refused", "refused")));

  private static final CurrentOperation RUNNING =
      new CurrentOperation(
          "vol0",
          "full-backup",
          "s0",
          Optional.of(NOW.minusSeconds(60)),
          Optional.of("sending"),
          Optional.of(45L),
          Optional.of(100L),
          Optional.empty());

  @Test
  void runningWorkHasALineAndWaitingWorkSaysWhatItWaitsFor() {
    assertThat(OperationFormatter.lines(report(ProcessState.UP).operations(), NOW))
        .containsExactly(
            "! vol1: replicate on a0 is waiting for a1 since 02:13:07 +01:00: connection refused;"
                + " see backstay run list --open",
            "running: full-backup of vol0 at s0, 45 %, since "
                + UnitFormat.time(NOW.minusSeconds(60)).split(" ", 2)[1]);
    assertThat(OperationFormatter.lines(Collections.nCopies(23, RUNNING), NOW))
        .hasSize(21)
        .endsWith("and 3 more: backstay run list --open");
  }

  private static StatusReport.Server server(String name, String software) {
    return new StatusReport.Server(
        name,
        Role.ARCHIVE,
        "n0",
        Optional.of(1L),
        name + ":1",
        ProcessState.UP,
        Optional.empty(),
        T,
        Optional.of(software),
        Optional.of(300L),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Map.of(),
        Optional.empty(),
        List.of(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  /** After an upgrade, a restarted server runs the new build while the others run the old one. */
  @Test
  void versionsAreShownWhereTheyDiffer() {
    String own = Version.fullVersion();
    StatusReport same = report(ProcessState.UP, server("a0", own), server("a1", own));
    assertThat(StatusCommand.formatServers(same)).doesNotContain("VERSION", own);
    String finish = "backstay host upgrade --finish";
    assertThat(StatusCommand.text(same)).as("rule N12").contains(finish);
    StatusReport mixed =
        report(ProcessState.UP, server("a0", own), server("a1", "backstay 1 build 7"));
    assertThat(StatusCommand.formatServers(mixed)).contains("VERSION", own, "backstay 1 build 7");
    assertThat(RestartServerCommand.outdatedServers(mixed)).containsExactly("a1");
    assertThat(StatusCommand.text(mixed)).doesNotContain(finish);
  }

  @Test
  void eachVolumeHasOneLineWithItsAgeAndOnePerProblem() {
    assertThat(text(ProcessState.UP).lines())
        .containsExactly(
            "VOLUME  KIND    SIZE     STORED                              PROTECTED                   NEWEST RESTORABLE                  AGE  OTHER COPIES",
            "vol0    logged  1.0 GiB  a0 3.0 GiB, a1 2.0 GiB, p0 4.0 KiB  continuous, proven 0 s ago  gid 7, %s  3 s  a1 3 s, updated by schedule offsite, every 1h"
                .formatted(SHOWN),
            "",
            "! vol0: p1 has never answered",
            "! vol0: a0 has a gap");
  }

  @Test
  void eachServerShowsItsFreeSpaceEvenWhenHealthy() {
    StatusReport.Server server =
        new StatusReport.Server(
            "a0",
            Role.ARCHIVE,
            "n0",
            Optional.of(1L),
            "a0:1",
            ProcessState.UP,
            Optional.empty(),
            T,
            NO_TEXT,
            Optional.of(300L),
            NO_TEXT,
            Optional.of(
                new ServerDiskUsage(
                    "a0", 15L << 30, 20L << 30, Optional.empty(), Optional.empty(), NO_TEXT)),
            Optional.of(new ArchiveSpaceUsage(12L << 30, 5L << 30)),
            Map.of(),
            Optional.empty(),
            List.of(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    assertThat(StatusCommand.formatServers(report(ProcessState.UP, server)).lines().toList().get(1))
        .endsWith("300 days     15.0 GiB of 20.0 GiB");
    assertThat(StatusCommand.text(report(ProcessState.UP, server)))
        .contains("a0: 12.0 GiB protected, 5.0 GiB stored, ratio 2.4");
  }

  @Test
  void anUnconfirmedAgeIsUnknown() {
    assertThat(text(ProcessState.UNKNOWN).lines().toList().get(1))
        .contains("  unknown  ")
        .contains("unknown, last seen " + SHOWN);
  }

  @Test
  void eachServerOnTheDataPathHasALine() {
    assertThat(PipelineFormatter.lines(hops(ProcessState.UP)))
        .containsExactly(
            "s0:       sends the log to p0, 2.0 KiB not sent yet, 2 s behind, 4.0 KiB not yet confirmed by all archives",
            "p0:       2 diffs (4.0 KiB); a0 lacks 2, 1 min 5 s behind, failing since " + SHOWN,
            "p1:       no answer since " + SHOWN,
            "a0:       newest point gid 7 from %s, age 3 s, 2 diffs behind, stores 5 diffs (4.0 KiB) of session 1, 3.0 GiB in total, updated by the log"
                .formatted(SHOWN),
            "a1:       replica, newest point gid 7 from %s, age 3 s, 2.0 GiB in total, updated by schedule offsite, every 1h"
                .formatted(SHOWN));
  }

  private static final Optional<Integer> NONE = Optional.empty();
  private static final VolumeLogSettings SETTINGS =
      new VolumeLogSettings(
          List.of("p1", "p0"),
          LogReleasePolicy.ARCHIVE,
          Compression.parse("zstd:3"),
          0,
          5 << 20,
          90,
          LogFullPolicy.BLOCK);

  private static final ServerDiskUsage DISK =
      new ServerDiskUsage(
          "a0",
          3L << 30,
          20L << 30,
          Optional.empty(),
          Optional.of(7200L),
          Optional.of("look at it"));

  private static String shown(Optional<List<Point>> points, Optional<Integer> count) {
    return VolumeCommands.Show.text(
        new VolumeClient.VolumeDetails(
            volume(ProcessState.UP), Optional.of(SETTINGS), true, points, count, List.of(DISK)));
  }

  @Test
  void aLongPointListShowsTheNewestAndTheTotal() {
    Instant time = Instant.parse("2026-11-21T03:00:00Z");
    List<Point> points =
        List.of(
            new Point(7, time, Optional.empty(), true, 4096, 10, Point.ConsistencyProof.FROZEN));
    assertThat(shown(Optional.of(points), Optional.of(31)))
        .endsWith("the newest 1 of 31 points; to see all: backstay point list vol0");
    assertThat(shown(Optional.of(points), Optional.of(1))).endsWith("4.0 KiB  10 B");
    assertThat(shown(Optional.of(points), NONE)).endsWith("4.0 KiB  10 B");
    assertThat(shown(Optional.empty(), NONE))
        .contains(
            "\n  settings: proxy p1, p0; release-on archive; compression zstd:3; log-rate-limit none;"
                + " diff-rate-limit 5.0 MiB/s; cut-interval 1m30s; on-log-full block\n")
        .contains("\n  disk:     a0 has 3.0 GiB of 20.0 GiB free; look at it\n")
        .endsWith("no points: a0 cannot be reached");
  }

  @Test
  void everyFieldOfAVolumeIsInTheSchemas() {
    assertThat(
            SchemaValidator.of("status")
                .violations(Cbor.jsonMapper().valueToTree(report(ProcessState.UP))))
        .isEmpty();
    JsonNode list = Cbor.jsonMapper().valueToTree(List.of(volume(ProcessState.UP)));
    assertThat(SchemaValidator.of("volume-list").violations(list)).isEmpty();
    JsonNode shown =
        Cbor.jsonMapper()
            .valueToTree(
                new VolumeClient.VolumeDetails(
                    volume(ProcessState.UNKNOWN),
                    Optional.of(SETTINGS),
                    true,
                    Optional.of(List.of()),
                    NONE,
                    List.of(DISK)));
    assertThat(SchemaValidator.of("volume-show").violations(shown)).isEmpty();
  }

  /** Rule G9. */
  @Test
  void manyVolumesAreSummarisedAndThoseThatNeedAttentionAreListed() {
    List<StatusReport.Volume> volumes = new ArrayList<>();
    for (int i = 0; i < 498; i++) volumes.add(volume("fine" + i, ProcessState.UP));
    volumes.add(volume("late", ProcessState.UP, problem("a0 has a gap")));
    volumes.add(volume("silent", ProcessState.UNKNOWN));

    assertThat(StatusCommand.text(report(volumes)))
        .contains("500 volumes, 500", "1 unknown", "2 volumes need attention", "status --all")
        .containsSubsequence("\nsilent ", "\nlate ", "! late: ")
        .doesNotContain("fine");
  }
}
