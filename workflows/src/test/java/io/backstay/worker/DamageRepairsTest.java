package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.twin.Brief;
import io.backstay.twin.ManualTime;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubFacts;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Rule Q2: what the scrub has found is repaired without a command, but not forever. */
class DamageRepairsTest {
  private static final Instant FOUND = Instant.parse("2026-12-21T12:00:00Z");
  private static final HealWorkflow.Input HEAL = new HealWorkflow.Input("vol0", "a0", "a1");
  private static final HashBackupWorkflow.Input HASH =
      new HashBackupWorkflow.Input("vol0", null, null);

  private final ManualTime time = new ManualTime(FOUND, 1);
  private final List<RunInput<?>> begun = new ArrayList<>();
  private final DamageRepairs repairs = new DamageRepairs(new Answers(), begun::add, time);

  private boolean isDamaged = true;
  private boolean comparable = true;
  private boolean isOtherAway;
  private List<String> running = List.of();
  private List<ReportedProblem> troubles =
      List.of(new ReportedProblem(ReportedProblem.Kind.DAMAGED, "an image"));

  private final class Answers implements Servers {
    @Override
    public Reply call(String server, Command command) throws UnreachableException {
      if (server.equals("a1") && isOtherAway) throw new UnreachableException("away", null);
      return new Reply.Volumes(List.of(facts(isDamaged && server.equals("a0"))));
    }

    @Override
    public CatalogView catalog() {
      ProtectionRecord record =
          ProtectionRecord.builder()
              .version(1)
              .volume("vol0")
              .kind(VolumeKind.PLAIN)
              .sizeBytes(1 << 20)
              .device("/dev/x")
              .storage("s0")
              .archives(List.of("a0"))
              .primary("a0")
              .build();
      return Brief.catalogView(
          new CatalogMark(new History("0000000a", List.of()), 1),
          "g",
          FOUND,
          List.of(
              new ServerRecord("a0", Role.ARCHIVE, "n0", "a0:1", ""),
              new ServerRecord("a1", Role.ARCHIVE, "n1", "a1:1", "")),
          Map.of("vol0", record.withReplica("a1")),
          Map.of(),
          List.of());
    }
  }

  private Reply.VolumeFacts facts(boolean damaged) {
    var damage = new ScrubFacts.Damage(FOUND, List.of("an image"), comparable);
    var archive =
        new Reply.ArchiveFacts(
            Optional.of(
                new Point(8, FOUND, Optional.empty(), true, 1 << 20, 1, Point.Proof.FROZEN)),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.of("damage").filter(_ -> damaged),
            List.of(),
            Reply.RetentionFacts.NONE,
            Optional.of(new ScrubFacts(FOUND, Optional.of(damage).filter(_ -> damaged))));
    return new Reply.VolumeFacts(
        "vol0",
        VolumeKind.PLAIN,
        1 << 20,
        "ARCHIVED",
        1,
        1,
        running,
        troubles,
        Optional.empty(),
        Optional.empty(),
        Optional.of(archive));
  }

  private List<RunInput<?>> begunAfter(int looks) throws Exception {
    for (int look = 0; look < looks; look++) repairs.begin();
    return begun;
  }

  @Test
  void nothingFollowsAHealThatSucceeds() throws Exception {
    assertThat(begunAfter(1)).containsExactly(HEAL);
    running = List.of("heal");
    assertThat(begunAfter(3)).containsExactly(HEAL);
    running = List.of();
    isDamaged = false;
    assertThat(begunAfter(3)).containsExactly(HEAL);
  }

  @Test
  void repairsThatFailAreRepeatedDailyAndThenGivenUp() throws Exception {
    assertThat(begunAfter(5)).containsExactly(HEAL, HASH);
    for (int day = 0; day < 30; day++) {
      time.advance(Duration.ofHours(25));
      begunAfter(5);
    }
    assertThat(begun).containsExactly(HEAL, HASH, HEAL, HASH, HEAL, HASH);
  }

  @Test
  void nothingIsRepeatedOnceNewPointsAreGood() throws Exception {
    assertThat(begunAfter(2)).containsExactly(HEAL, HASH);
    troubles = List.of();
    time.advance(Duration.ofHours(25));
    assertThat(begunAfter(2)).containsExactly(HEAL, HASH);
  }

  @Test
  void noRunIsStartedThatWouldWaitForever() throws Exception {
    isOtherAway = true;
    comparable = false;
    assertThat(begunAfter(3)).isEmpty();
  }

  @Test
  void missingDiffsAreLeftToARecovery() throws Exception {
    troubles = List.of(new ReportedProblem(ReportedProblem.Kind.DIFFS_MISSING, "a diff"));
    assertThat(begunAfter(1)).containsExactly(new RecoverWorkflow.Input("vol0", null));
  }
}
