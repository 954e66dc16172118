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
class FormerPrimaryTest extends TwoArchives {
  @Test
  void thePreviousPrimaryKeepsItsOwnPointsAndGetsTheNewOnes() throws Exception {
    begin();
    replicated();
    snapshots(2);
    List<Long> own = gids(group.points());
    assertThat(own).hasSizeGreaterThan(replicas().size());
    // Otherwise, the proxy or the storage would send them to the other archive, too.
    LoggedSource.await(() ->
        spooled() == 0
            && source.shipping().releasedGid().filter(gid -> gid >= source.newest()).isPresent());
    group.archive.die();

    record = record.withPrimary("a1");
    for (TwinGroup.Server server : List.of(group.otherArchive, group.storage))
      done(server, new Work.SetVolume(TwinGroup.signed(record)), 10);
    source.write(20);
    done(group.storage, new Work.HashBackup("a1", group.otherArchive.address, 0), 11);
    source.write(20);
    source.snapshot("run/later");
    LoggedSource.await(() -> gids(replicas()).contains(source.newest()));
    assertThat(gids(replicas())).doesNotContain(own.getLast());
    assertReplicasAreRight();

    group.archive.start();
    WorkResult.Replicated back =
        (WorkResult.Replicated)
            done(
                group.otherArchive, new Work.Replicate("a0", 0, false, Optional.empty(), false), 0);
    assertThat(back.method()).isEqualTo(WorkResult.ReplicationMethod.DIFFS);
    assertThat(gids(group.points())).containsAll(own).contains(source.newest());
    for (long gid : source.history.keySet()) source.assertRestored(gid);
  }
}
