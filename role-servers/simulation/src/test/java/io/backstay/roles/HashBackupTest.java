package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** After a gap in the log, an archive gets only the differences (rules X6, H1, H3 and H4). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class HashBackupTest {
  private static final int BYTES = 12 * MIB;
  private static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  private InMemoryGroup group;
  private LoggedVolumeFixture source;

  private void begin() throws Exception {
    group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
    source = new LoggedVolumeFixture(group, BYTES);
    group.start();
    group.proxy.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.fill();
    source.backUp("run/full");
    source.write(20);
    source.snapshot("run/before");
    source.awaitPoint(source.newestGid());
  }

  @AfterEach
  void stop() throws Exception {
    group.killAll();
  }

  /** The log since the newest snapshot is lost before an archive gets it. */
  private void loseTheLog() throws Exception {
    group.storage.service.handle(
        OPERATOR, new Command.ResetVolumeLog("vol0", source.logInfo().session()));
  }

  private OperationReport hash(String operation, long epoch) throws Exception {
    group.storage.start(operation, epoch, new Work.HashBackup("a0", group.archive.address, 0));
    return group.storage.await(operation);
  }

  private WorkResult.BackedUp caughtUp(String operation, long epoch) throws Exception {
    OperationReport report = hash(operation, epoch);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    var result = (WorkResult.BackedUp) report.result().orElseThrow();
    source.history.put(result.gid(), source.model.clone());
    source.awaitPoint(result.gid());
    return result;
  }

  private void assertAllRestored() throws Exception {
    for (Point point : group.points())
      if (source.history.containsKey(point.gid())) source.assertRestored(point.gid());
  }

  @Test
  void aVolumeWhoseLogWasLostIsProtectedAgainAndKeepsItsPoints() throws Exception {
    begin();
    long before = source.newestGid();
    source.putRandom(3 * MIB + 4096, 8192);
    source.put(5 * MIB, new byte[MIB]);
    loseTheLog();
    source.putRandom(7 * MIB, 512);
    WorkResult.BackedUp result = caughtUp("run/hash", 3);
    assertThat(result.bytesRead()).isEqualTo(BYTES);
    assertThat(result.bytesSent()).isLessThanOrEqualTo(2 * MIB);
    source.write(20);
    source.snapshot("run/after");
    source.awaitPoint(source.newestGid());
    assertThat(group.points())
        .extracting(Point::gid)
        .contains(before, result.gid(), source.newestGid());
    assertAllRestored();
    group.archive.killAndRestart();
    assertAllRestored();
  }

  /**
   * The order of a hash backup (rule H2): the begin cut comes before the comparison, the log is
   * sent during it, and the end cut comes last. So the point contains all writes made during the
   * comparison, both behind and ahead of its position.
   */
  @Test
  void theVolumeIsWrittenToWhileItIsCompared() throws Exception {
    begin();
    loseTheLog();
    source.putRandom(5 * MIB, 4096);
    List<String> order = Collections.synchronizedList(new ArrayList<>());
    group.archive.saying =
        message -> {
          switch (message) {
            case Message.ImageResume resume ->
                order.add("begin cut " + resume.begin().orElseThrow().gid());
            case Message.ImageHashes _ -> {
              order.add("hashes");
              write();
            }
            case Message.Committed committed -> order.add("end cut " + committed.gid());
            default -> {}
          }
        };
    WorkResult.BackedUp result = caughtUp("run/hash", 3);
    assertThat(order).hasSize(3).startsWith("begin cut " + gid(order, "begin cut "), "hashes");
    assertThat(gid(order, "end cut "))
        .isEqualTo(result.gid())
        .isGreaterThan(gid(order, "begin cut "));
    source.assertRestored(result.gid());
  }

  private static long gid(List<String> order, String what) {
    return order.stream()
        .filter(event -> event.startsWith(what))
        .map(event -> Long.parseLong(event.substring(what.length())))
        .findFirst()
        .orElseThrow();
  }

  private void write() {
    try {
      for (int at : new int[] {0, 5 * MIB, BYTES - 4096}) source.putRandom(at, 4096);
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }

  /** Rule H3. */
  @Test
  void anUnbrokenLogNeedsNoHashBackup() throws Exception {
    begin();
    OperationReport report = hash("run/hash", 3);
    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.LOG_INTACT);
  }

  /**
   * Rule H1: a merge keeps the point at which a hash backup starts, and an apply can cross the hash
   * backup.
   */
  @Test
  void mergesAndAppliesRespectTheHashBackup() throws Exception {
    begin();
    long before = source.newestGid();
    source.write(30);
    loseTheLog();
    caughtUp("run/hash", 3);
    for (int i = 0; i < 3; i++) {
      source.write(20);
      source.snapshot("run/after" + i);
    }
    source.awaitPoint(source.newestGid());
    long newest = source.newestGid();
    merge(0, newest);
    assertThat(group.points()).extracting(Point::gid).contains(before, newest);
    assertAllRestored();
    apply(newest);
    assertThat(group.points()).extracting(Point::gid).containsExactly(newest);
    source.assertRestored(newest);
    source.write(20);
    source.snapshot("run/last");
    source.awaitPoint(source.newestGid());
    assertAllRestored();
    group.archive.killAndRestart();
    assertAllRestored();
  }

  private void merge(long from, long to) throws Exception {
    archived(
        "merge/" + to,
        new Work.Merge(
            from, to, Optional.of(InMemoryGroup.grant("merge", from + "-" + to, "m" + to))));
  }

  private void apply(long gid) throws Exception {
    archived(
        "apply/" + gid,
        new Work.Apply(
            gid, Optional.of(InMemoryGroup.grant("apply", Long.toString(gid), "a" + gid))));
  }

  private void archived(String operation, Work work) throws Exception {
    group.archive.start(operation, 20, work);
    OperationReport report = group.archive.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
  }
}
