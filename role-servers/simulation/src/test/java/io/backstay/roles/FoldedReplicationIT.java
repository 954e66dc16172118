package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Point;
import io.backstay.model.WorkResult.ReplicationMethod;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Message.WdiffVerdict.Verdict;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Rule R2: neighbouring diffs are sent as one if requested. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class FoldedReplicationIT extends ReplicationFixture {
  /** Automatic points, as the storage makes them every few seconds. */
  private void cuts(int many) throws Exception {
    for (int i = 0; i < many; i++) {
      int before = group.points().size();
      source.write(5);
      LoggedVolumeFixture.await(() -> group.points().size() > before);
    }
  }

  private List<Long> passing() throws Exception {
    return group.points().stream().filter(point -> !point.explicit()).map(Point::gid).toList();
  }

  private static List<List<Object>> known(List<Point> points) {
    return points.stream()
        .map(point -> List.<Object>of(point.gid(), point.time(), point.label()))
        .toList();
  }

  /** All replicated points have exactly the same data as at the first archive. */
  private void assertSame() throws Exception {
    assertThat(known(group.points())).containsAll(known(replicas()));
    for (long gid : gids(replicas())) {
      String path = "/restore/first" + gid;
      if (!source.history.containsKey(gid))
        source.history.put(gid, group.restoreAndRead("first" + gid, gid, path));
    }
    assertReplicasMatch();
  }

  @Test
  void onlyRetainedPointsAreReplicated() throws Exception {
    setUp();
    assertThat(runFoldedReplication().method()).isEqualTo(ReplicationMethod.FULL);
    cuts(2);
    takeSnapshots(1);
    cuts(3);
    takeSnapshots(1);
    List<Long> passing = passing();
    long held = passing.get(passing.size() - 2);
    group.archive.service.handle(
        InMemoryGroup.WORKER, new Command.TakeHold("export", "vol0", held, Duration.ofHours(1)));
    int before = replicas().size();
    assertThat(runFoldedReplication().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertThat(gids(replicas())).contains(held).containsAll(source.history.keySet());
    assertThat(replicas()).hasSize(before + 3);
    assertSame();
    takeSnapshots(2);
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertSame();
  }

  @Test
  void aBrokenConnectionLosesNoPoint() throws Exception {
    setUp();
    runReplication();
    for (int i = 0; i < 3; i++) {
      cuts(1);
      takeSnapshots(1);
    }
    AtomicInteger taken = new AtomicInteger();
    group.otherArchive.saying =
        message -> {
          if (message instanceof Message.WdiffVerdict verdict
              && verdict.verdict() == Verdict.ACCEPT
              && taken.incrementAndGet() == 2) group.wire.cut("a0", "a1", new Random(1));
        };
    runFoldedReplication();
    assertThat(taken.get()).isGreaterThan(3);
    assertThat(gids(replicas())).containsAll(source.history.keySet());
    assertSame();
  }

  /** The diffs from the log come after the gap. */
  @Test
  void aGapOfASynchronousArchiveIsClosed() throws Exception {
    setUp();
    synchronize();
    group.otherArchive.kill();
    cuts(3);
    applyRecord(record.withReplica("a1"));
    LoggedVolumeFixture.await(() -> group.spooledDiffs() == 0);
    applyRecord(record.withAddedArchive("a1"));
    group.otherArchive.start();
    cuts(2);
    LoggedVolumeFixture.await(() -> group.spooledDiffs() == 0);
    assertThat(runFoldedReplication().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertSame();
  }
}
