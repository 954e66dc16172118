package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.ArchiveService;
import io.backstay.chain.BundleName;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.HealRequest;
import io.backstay.model.ScrubRequest;
import io.backstay.model.WorkResult;
import io.backstay.wire.ReportedProblem;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Rule Z9: bundles are replicated, scrubbed and healed. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class BundledReplicationIT extends ReplicationFixture {
  private static final String DIFFS = "/state/volumes/vol0/diffs";

  /** The replica's own bundler waits for far more diffs, so this bundle arrived as a batch. */
  private String bundle;

  @Override
  @BeforeEach
  void setUp() throws Exception {
    super.setUp();
    runReplication();
    ((ArchiveService) group.archive.service).withDiffsPerBundle(4);
    for (int i = 0; i < 6; i++) {
      source.write(1);
      source.snapshot("run/small" + i);
    }
    source.awaitPoint(source.newestGid());
    LoggedVolumeFixture.await(() -> !bundles(group.archive).isEmpty());
    runReplication();
    bundle = bundles(group.otherArchive).getFirst();
  }

  @Test
  void theScrubFindsADamagedFrameAndItIsHealed() throws Exception {
    MemoryDisk disk = group.otherArchive.disk;
    disk.flipBit(DIFFS + "/" + bundle, disk.directory(DIFFS).sizeBytes(bundle) / 2, 1);
    assertThat(scrubReplica().damage()).isNotEmpty();

    WorkResult healed = runToCompletion(group.otherArchive, new HealRequest("a0"), 0);

    assertThat(((WorkResult.Healed) healed).healed()).isOne();
    assertReplicaIsRepaired();
  }

  @Test
  void aLostBundleIsReportedAndReplicatedAgain() throws Exception {
    group.otherArchive.disk.directory(DIFFS).writeAtomically(bundle, new byte[100]);
    group.otherArchive.killAndRestart();
    assertThat(
            volumeAt(group.otherArchive)
                .findProblem(ReportedProblem.Kind.DIFFS_MISSING)
                .orElseThrow()
                .found())
        .contains(bundle);
    assertThat(scrubReplica().damage()).isNotEmpty();

    assertThat(runReplication().method()).isEqualTo(WorkResult.ReplicationMethod.DIFFS);

    assertReplicaIsRepaired();
  }

  private void assertReplicaIsRepaired() throws Exception {
    LoggedVolumeFixture.await(() -> !bundles(group.otherArchive).contains(bundle));
    assertThat(scrubReplica().damage()).isEmpty();
    assertThat(volumeAt(group.otherArchive).problems()).isEmpty();
    assertThat(gids(replicas())).isEqualTo(gids(group.points()));
    assertReplicasMatch();
  }

  private WorkResult.Scrubbed scrubReplica() throws Exception {
    return (WorkResult.Scrubbed)
        runToCompletion(
            group.otherArchive, new ScrubRequest(ScrubRequest.Scope.POOL_AND_VOLUME), 0);
  }

  private static List<String> bundles(InMemoryGroup.Server archive) throws IOException {
    return archive.disk.directory(DIFFS).list().stream()
        .filter(name -> name.endsWith(BundleName.SUFFIX))
        .toList();
  }
}
