package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static io.backstay.roles.InMemoryGroup.WORKER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.ShippingSettings;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The plan of a merge or an apply shows exactly the points that it removes. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class PlannedRemovalTest {
  private static final long LAST = Long.MAX_VALUE - 1;
  private final List<Long> plain = new ArrayList<>();
  private InMemoryGroup group;
  private LoggedVolumeFixture source;

  /** A backup, four automatic points, and a snapshot between them. */
  @BeforeEach
  void begin() throws Exception {
    group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
    source = new LoggedVolumeFixture(group, 4 * MIB);
    group.start();
    group.proxy.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.fill();
    source.backUp("run/full");
    for (int i = 0; i < 5; i++) {
      source.write(5);
      source.snapshot("s" + i);
      if (i != 2) plain.add(source.newestGid());
    }
    source.awaitPoint(source.newestGid());
    for (long gid : plain.subList(0, 3))
      group.archive.service.handle(
          InMemoryGroup.OPERATOR, new Command.SetMergeProtection("vol0", gid, false));
  }

  @AfterEach
  void stop() throws Exception {
    group.killAll();
  }

  private List<PointRemovalDecision> plan(Work work) throws Exception {
    Reply reply =
        group.archive.service.handle(WORKER, new Command.PreviewPointRemoval("vol0", work, 0));
    return group.decisions(reply);
  }

  private List<Long> gids() throws Exception {
    return group.points().stream().map(Point::gid).toList();
  }

  private void execute(Work work) throws Exception {
    group.archive.start("run/it", 20, work);
    assertThat(group.archive.await("run/it").state()).isEqualTo(OperationReport.State.DONE);
  }

  private static List<Long> going(List<PointRemovalDecision> dispositions) {
    return dispositions.stream()
        .filter(disposition -> !disposition.isRetained())
        .map(PointRemovalDecision::gid)
        .toList();
  }

  @Test
  void aMergeRemovesWhatItsPlanNames() throws Exception {
    List<Long> before = gids();
    group.archive.service.handle(
        WORKER, new Command.TakeHold("export/1", "vol0", plain.get(1), Duration.ofHours(1)));
    String target = "0-" + LAST;
    Work merge = new Work.Merge(0, LAST, Optional.of(InMemoryGroup.grant("merge", target, "n1")));
    List<PointRemovalDecision> dispositions = plan(merge);
    assertThat(gids()).isEqualTo(before);
    assertThat(going(dispositions))
        .contains(plain.get(0), plain.get(2))
        .doesNotContain(plain.get(1));
    assertThat(dispositions)
        .filteredOn(disposition -> disposition.gid() == plain.get(1))
        .singleElement()
        .extracting(PointRemovalDecision::reasons)
        .isEqualTo(List.of("held"));
    assertThat(dispositions)
        .anyMatch(disposition -> disposition.reasons().equals(List.of("snapshot 's2'")));

    execute(merge);
    List<Long> left = new ArrayList<>(before);
    left.removeAll(going(dispositions));
    assertThat(gids()).isEqualTo(left);
  }

  @Test
  void anApplyRemovesWhatItsPlanNames() throws Exception {
    List<Long> before = gids();
    long oldest = plain.get(2);
    Work apply =
        new Work.Apply(
            oldest, Optional.of(InMemoryGroup.grant("apply", Long.toString(oldest), "n1")));
    List<PointRemovalDecision> dispositions = plan(apply);
    assertThat(gids()).isEqualTo(before);
    assertThat(dispositions.getLast().gid()).isEqualTo(oldest);
    assertThat(going(dispositions)).isNotEmpty().doesNotContain(oldest);

    execute(apply);
    List<Long> left = new ArrayList<>(before);
    left.removeAll(going(dispositions));
    assertThat(gids()).isEqualTo(left).startsWith(oldest);
  }

  /** Rule X10. */
  @Test
  void anApplyThatWouldBeRefusedIsAlreadyRefusedInItsPlan() throws Exception {
    group.archive.service.handle(
        WORKER, new Command.TakeHold("export/1", "vol0", plain.get(0), Duration.ofHours(1)));
    assertThatThrownBy(() -> plan(new Work.Apply(plain.get(2), Optional.empty())))
        .asInstanceOf(type(BackstayException.class))
        .extracting(e -> e.error().code())
        .isEqualTo(ErrorCode.HELD);
  }
}
