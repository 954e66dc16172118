package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ProcessDiedError;
import io.backstay.model.OperationReport.State;
import io.backstay.model.RequestingRun;
import io.backstay.model.ShippingSettings;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** An archive that dies whenever it resumes an operation (rule G6). */
@Timeout(60)
class CrashLoopTest {
  private static final RequestingRun RUN = new RequestingRun("restore/vol0", "run1");
  private static final String TARGET = "/restore/deadly";

  /** A delay never expires on its own. */
  private final JumpingClockEnv time =
      new JumpingClockEnv(AcceleratedEnv.withoutLongTimeouts(1, Duration.ofSeconds(10)));

  @RegisterExtension final InMemoryGroup group = new InMemoryGroup(time);

  private final InMemoryGroup.Server archive = group.archive;
  private final Semaphore reached = new Semaphore(0);
  private byte[] content;
  private long gid;

  /** From now on, the archive hangs at any matching disk operation. */
  private void stopAt(Predicate<String> deadly) {
    archive.disk.beforeEachOperation(operation -> {
      if (!deadly.test(operation)) return;
      reached.release();
      try {
        new Semaphore(0).acquire();
      } catch (InterruptedException e) {
        throw new ProcessDiedError("killed");
      }
    });
  }

  private void dieThere() throws InterruptedException {
    reached.acquire();
    archive.kill();
    reached.drainPermits();
  }

  private void startDeadlyRestore() throws Exception {
    group.start();
    content = group.addVolume(MIB, 1);
    gid = group.backUp("backup", 2).gid();
    stopAt(operation -> operation.startsWith("write") && operation.contains(TARGET));
    archive.start("deadly", 0, InMemoryGroup.restoreWork(gid, TARGET), RUN);
  }

  private void dieThreeTimes() throws Exception {
    startDeadlyRestore();
    for (int deaths = 0; deaths < 3; deaths++) {
      dieThere();
      archive.start();
    }
  }

  @Test
  void theOperationReportsItsWaitReasonAfterThreeCrashesAndOthersAreServed() throws Exception {
    dieThreeTimes();

    assertThat(archive.awaitWaiting("deadly"))
        .contains("a0 crashed 3 times in a row", "the next attempt is at");
    assertThat(archive.service.delayedWork())
        .singleElement()
        .satisfies(work -> assertThat(work.work().name()).isEqualTo(RUN.workflowId()));
    assertThat(group.restoreAndRead("other", gid, "/restore/other")).isEqualTo(content);
    assertThat(archive.cancel("deadly").state()).isEqualTo(State.CANCELLED);
    LoggedVolumeFixture.await(() -> archive.service.delayedWork().isEmpty());
    assertThat(reached.availablePermits()).as("attempts after the third death").isZero();
  }

  @Test
  void theOperationCompletesAfterItsDelay() throws Exception {
    dieThreeTimes();
    archive.awaitWaiting("deadly");
    stopAt(_ -> false);
    time.advance(Duration.ofSeconds(15));
    archive.killAndRestart();

    assertThat(archive.await("deadly").state()).isEqualTo(State.DONE);
    assertThat(InMemoryGroup.read(archive.disk, TARGET)).isEqualTo(content);
  }

  @Test
  void aCleanRestartResumesTheOperationImmediately() throws Exception {
    dieThreeTimes();
    stopAt(_ -> false);
    archive.service.stop();
    archive.killAndRestart();

    assertThat(archive.await("deadly").state()).isEqualTo(State.DONE);
  }

  @Test
  void aCancelWhileTheServerIsDownTakesEffectBeforeTheOperationResumes() throws Exception {
    startDeadlyRestore();
    dieThere();
    group.cancelled = List.of(new Command.CheckResumeAllowed("deadly", RUN.runId()));
    archive.start();

    assertThat(archive.await("deadly").state()).isEqualTo(State.CANCELLED);
    assertThat(reached.availablePermits()).as("attempts after the cancel").isZero();
  }

  @Test
  void theOperationResumesWhileTheCatalogIsDown() throws Exception {
    startDeadlyRestore();
    dieThere();
    stopAt(_ -> false);
    group.isCatalogUnreachable = true;
    archive.start();

    assertThat(archive.await("deadly").state()).isEqualTo(State.DONE);
  }

  @Test
  void aCancelledApplyThatHasChangedItsImageIsFinishedByTheNextOne() throws Exception {
    group.start();
    group.proxy.start();
    LoggedVolumeFixture source = new LoggedVolumeFixture(group, 2 * MIB);
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.backUp("backup");
    source.fill();
    source.snapshot("wanted");
    long wanted = source.newestGid();
    source.awaitPoint(wanted);
    // The section has been replaced by then, but the map does not know yet.
    stopAt(operation -> operation.startsWith("rename to map-0 "));
    archive.start("apply", 3, apply(wanted, "first"), RUN);
    dieThere();
    stopAt(_ -> false);
    group.cancelled = List.of(new Command.CheckResumeAllowed("apply", RUN.runId()));
    archive.start();
    assertThat(archive.await("apply").state()).isEqualTo(State.CANCELLED);

    source.assertRestored(wanted);
    archive.start("again", 4, apply(wanted, "second"));
    assertThat(archive.await("again").state()).isEqualTo(State.DONE);
    assertThat(group.points().getFirst().gid()).isEqualTo(wanted);
    source.assertRestored(wanted);
  }

  private static Work apply(long gid, String nonce) {
    return new Work.Apply(
        gid, Optional.of(InMemoryGroup.grant("apply", Long.toString(gid), nonce)));
  }
}
