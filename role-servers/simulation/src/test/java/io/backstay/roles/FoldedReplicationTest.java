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
class FoldedReplicationTest extends TwoArchives {
  /** Automatic points, as the storage makes them every few seconds. */
  private void cuts(int many) throws Exception {
    for (int i = 0; i < many; i++) {
      int before = group.points().size();
      source.write(5);
      LoggedSource.await(() -> group.points().size() > before);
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
        source.history.put(gid, group.restored("first" + gid, gid, path));
    }
    assertReplicasAreRight();
  }

  @Test
  void onlyRetainedPointsAreReplicated() throws Exception {
    begin();
    assertThat(folded().method()).isEqualTo(ReplicationMethod.FULL);
    cuts(2);
    snapshots(1);
    cuts(3);
    snapshots(1);
    List<Long> passing = passing();
    long held = passing.get(passing.size() - 2);
    group.archive.service.handle(
        TwinGroup.WORKER, new Command.TakeHold("export", "vol0", held, Duration.ofHours(1)));
    int before = replicas().size();
    assertThat(folded().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertThat(gids(replicas())).contains(held).containsAll(source.history.keySet());
    assertThat(replicas()).hasSize(before + 3);
    assertSame();
    snapshots(2);
    assertThat(replicated().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertSame();
  }

  @Test
  void aBrokenConnectionLosesNoPoint() throws Exception {
    begin();
    replicated();
    for (int i = 0; i < 3; i++) {
      cuts(1);
      snapshots(1);
    }
    AtomicInteger taken = new AtomicInteger();
    group.otherArchive.saying =
        said -> {
          if (said instanceof Message.WdiffVerdict verdict
              && verdict.verdict() == Verdict.ACCEPT
              && taken.incrementAndGet() == 2) group.wire.cut("a0", "a1", new Random(1));
        };
    folded();
    assertThat(taken.get()).isGreaterThan(3);
    assertThat(gids(replicas())).containsAll(source.history.keySet());
    assertSame();
  }

  /** The diffs from the log come after the gap. */
  @Test
  void aGapOfASynchronousArchiveIsClosed() throws Exception {
    begin();
    synchronize();
    group.otherArchive.die();
    cuts(3);
    goBy(record.withReplica("a1"));
    LoggedSource.await(() -> spooled() == 0);
    goBy(record.withArchive("a1"));
    group.otherArchive.start();
    cuts(2);
    LoggedSource.await(() -> spooled() == 0);
    assertThat(folded().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertSame();
  }
}
