package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * The primary archive dies and another one replaces it. Then the old primary returns with points
 * that no other archive has (rule R6).
 */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class FormerPrimaryTest extends ReplicationFixture {
  @Test
  void thePreviousPrimaryKeepsItsOwnPointsAndGetsTheNewOnes() throws Exception {
    setUp();
    runReplication();
    takeSnapshots(2);
    List<Long> own = gids(group.points());
    assertThat(own).hasSizeGreaterThan(replicas().size());
    // Otherwise, the proxy or the storage would send them to the other archive, too.
    LoggedVolumeFixture.await(() ->
        group.spooledDiffs() == 0
            && source
                .shipping()
                .releasedGid()
                .filter(gid -> gid >= source.newestGid())
                .isPresent());
    group.archive.kill();

    record = record.withPrimary("a1");
    for (InMemoryGroup.Server server : List.of(group.otherArchive, group.storage))
      runToCompletion(server, new Work.SetVolume(InMemoryGroup.signed(record)), 10);
    source.write(20);
    runToCompletion(group.storage, new Work.HashBackup("a1", group.otherArchive.address, 0), 11);
    source.write(20);
    source.snapshot("run/later");
    LoggedVolumeFixture.await(() -> gids(replicas()).contains(source.newestGid()));
    assertThat(gids(replicas())).doesNotContain(own.getLast());
    assertReplicasMatch();

    group.archive.start();
    WorkResult.Replicated back =
        (WorkResult.Replicated)
            runToCompletion(
                group.otherArchive, new Work.Replicate("a0", 0, false, Optional.empty(), false), 0);
    assertThat(back.method()).isEqualTo(WorkResult.ReplicationMethod.DIFFS);
    assertThat(gids(group.points())).containsAll(own).contains(source.newestGid());
    for (long gid : source.history.keySet()) source.assertRestored(gid);
  }
}
