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
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Rule H8: a gap in the log of a volume is closed without a command. */
class GapBackupsTest {
  private static final Instant NOW = Instant.parse("2026-12-21T12:00:00Z");
  private static final ProtectionRecord VOL0 =
      ProtectionRecord.builder()
          .version(1)
          .volume("vol0")
          .kind(VolumeKind.LOGGED)
          .sizeBytes(1 << 20)
          .device("/dev/x")
          .storage("s0")
          .archives(List.of("a0"))
          .primary("a0")
          .log(Optional.of(Brief.logPlan("/dev/l", 1 << 30, 1 << 26)))
          .build();

  private final List<RunInput<?>> begun = new ArrayList<>();
  private final GapBackups gaps = new GapBackups(new Answers(), begun::add);
  private int session = 1;
  private boolean isProtected = true;
  private boolean hasPoint = true;
  private Optional<String> rolledBack = Optional.empty();

  private final class Answers implements Servers {
    @Override
    public Reply call(String server, Command command) {
      return new Reply.Volumes(List.of(server.equals("s0") ? atStorage() : atArchive()));
    }

    @Override
    public CatalogView catalog() {
      return Brief.catalogView(
          new CatalogMark(new History("0000000a", List.of()), 1),
          "g",
          NOW,
          List.of(
              new ServerRecord("s0", Role.STORAGE, "n0", "s0:1", ""),
              new ServerRecord("a0", Role.ARCHIVE, "n0", "a0:1", "")),
          Map.of("vol0", VOL0),
          Map.of(),
          List.of());
    }
  }

  private Reply.VolumeFacts atStorage() {
    var log =
        new Reply.LogFacts(
            "nbd+unix:///vol0",
            0,
            1,
            0,
            0,
            0,
            Optional.empty(),
            session,
            isProtected,
            Optional.empty(),
            0,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            List.of(),
            rolledBack,
            Optional.empty(),
            Optional.empty());
    return facts(Optional.of(log), Optional.empty());
  }

  private Reply.VolumeFacts atArchive() {
    Optional<Point> newest =
        Optional.of(new Point(8, NOW, Optional.empty(), true, 1 << 20, 1 << 20, Point.Proof.FROZEN))
            .filter(_ -> hasPoint);
    return facts(
        Optional.empty(),
        Optional.of(
            Brief.archiveFacts(newest, Optional.empty(), Optional.empty(), Optional.empty())));
  }

  private static Reply.VolumeFacts facts(
      Optional<Reply.LogFacts> log, Optional<Reply.ArchiveFacts> archive) {
    return new Reply.VolumeFacts(
        "vol0",
        VolumeKind.LOGGED,
        1 << 20,
        "TARGET",
        1,
        1,
        List.of(),
        List.of(),
        log,
        Optional.empty(),
        archive);
  }

  private int begunAfter(int looks) throws Exception {
    for (int look = 0; look < looks; look++) gaps.begin();
    return begun.size();
  }

  @Test
  void oneBackupStartsForEachPersistentGap() throws Exception {
    assertThat(begunAfter(3)).isZero();
    isProtected = false;
    session = 2;
    assertThat(begunAfter(1)).as("somebody may be about to do it").isZero();
    assertThat(begunAfter(3)).as("not again, if it was cancelled").isOne();
    session = 3;
    assertThat(begunAfter(2)).as("another gap").isEqualTo(2);
    assertThat(begun).containsOnly(new HashBackupWorkflow.Input("vol0", null, null));
  }

  @Test
  void nothingStartsWithoutAPointOrIfAnOperatorMustDecide() throws Exception {
    isProtected = false;
    hasPoint = false;
    assertThat(begunAfter(3)).isZero();
    hasPoint = true;
    rolledBack = Optional.of("an older copy");
    assertThat(begunAfter(3)).isZero();
  }
}
