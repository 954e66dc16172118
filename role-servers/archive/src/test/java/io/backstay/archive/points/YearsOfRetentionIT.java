package io.backstay.archive.points;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.model.Cut;
import io.backstay.model.OperationReport;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Work;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BinaryOperator;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A busy volume whose retention runs every day, for years (rule G11). */
class YearsOfRetentionIT {
  private static final int CUTS_IN_DAY = 17_280;
  private static final int DIFFS_IN_DAY = 4;
  private static final RetentionPolicy POLICY =
      new RetentionPolicy(0, Duration.ZERO, 0, 7, 4, 12, 4, ZoneOffset.UTC);

  private final DiffGenerator history = new DiffGenerator(new Random(1), 64, 1, 0);
  private final HistoryFixture fixture = new HistoryFixture(() -> history.lastCut().time());
  private final List<Cut> all = new ArrayList<>(List.of(history.lastCut()));
  private int runs;

  @BeforeEach
  void backUp() throws Exception {
    fixture.start();
    fixture.add(64 * 512);
    fixture.addImage(history, 0, 0, new Random(1));
    set(POLICY);
  }

  @AfterEach
  void stop() throws InterruptedException {
    fixture.stop();
  }

  @Test
  void exactlyThePolicysPointsRemainAfterAQuarter() throws Exception {
    live(100);
  }

  @Test
  @Tag("campaign")
  void exactlyThePolicysPointsRemainAfterFiveYears() throws Exception {
    live(5 * 365);
  }

  private void live(int days) throws Exception {
    for (int day = 0; day < days; day++) simulateDay();
    assertThat(fixture.gids()).isEqualTo(wanted(7, 4, 12, 4));
    for (long gid : fixture.gids()) assertThat(fixture.image(gid)).isEqualTo(history.imageAt(gid));
    DiffStore diffs = fixture.histories.diffStore(HistoryFixture.VOLUME);
    assertThat(diffs.all())
        .hasSize(fixture.gids().size() - 1)
        .allMatch(stored -> stored.cuts() < 1000);

    set(new RetentionPolicy(0, Duration.ZERO, 0, 2, 0, 0, 0, ZoneOffset.UTC));
    for (int day = 0; day < 6; day++) simulateDay();
    assertThat(fixture.gids()).as("a shortened policy waits").isEqualTo(wanted(7, 4, 12, 4));
    simulateDay();
    simulateDay();
    assertThat(fixture.gids()).isEqualTo(wanted(2, 0, 0, 0));
  }

  private void set(RetentionPolicy policy) throws Exception {
    run(HistoryFixture.setRetentionWork(policy));
  }

  private void simulateDay() throws Exception {
    for (int i = 0; i < DIFFS_IN_DAY; i++) {
      history.write(2);
      fixture.send(history.mergedCuts(CUTS_IN_DAY / DIFFS_IN_DAY, 40));
      all.add(history.lastCut());
    }
    run(new Work.Retain());
  }

  private void run(Work work) throws Exception {
    OperationReport report = fixture.run("run-" + runs++, work);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
  }

  /** The points that a policy keeps, out of all that ever existed. */
  private List<Long> wanted(int days, int weeks, int months, int years) {
    SortedSet<Long> wanted = new TreeSet<>();
    wanted.addAll(ofLast(7, date -> date, Math::min));
    wanted.addAll(ofLast(days, date -> date, Math::max));
    wanted.addAll(ofLast(weeks, date -> date.with(DayOfWeek.MONDAY), Math::max));
    wanted.addAll(ofLast(months, date -> date.withDayOfMonth(1), Math::max));
    List<Long> yearly = ofLast(years, date -> date.withDayOfYear(1), Math::max);
    wanted.addAll(yearly);
    if (yearly.size() < years) wanted.add(0L);
    return List.copyOf(wanted);
  }

  private List<Long> ofLast(
      int count, UnaryOperator<LocalDate> period, BinaryOperator<Long> choose) {
    TreeMap<LocalDate, Long> gids = new TreeMap<>();
    for (Cut cut : all)
      gids.merge(period.apply(LocalDate.ofInstant(cut.time(), ZoneOffset.UTC)), cut.gid(), choose);
    return gids.reversed().values().stream().limit(count).toList();
  }
}
