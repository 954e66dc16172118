package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.nbd.Export;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A logged volume is restored in place (rule P12), and its backup continues. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class InPlaceRestoreIT extends LogGapFixture {
  private static final int KILLS = 8;

  private String begin(Optional<Long> gid) throws Exception {
    String operation = "run/source" + runs;
    group.storage.start(operation, runs, work(gid, "nonce" + runs++));
    return operation;
  }

  /** For a storage that has lost its metadata. */
  private Optional<SignedContent> signed = Optional.empty();

  private Work work(Optional<Long> gid, String nonce) {
    return new RestoreInPlaceRequest(
        gid,
        "a0",
        group.archive.address,
        Optional.of(InMemoryGroup.grant("restore-source", "", nonce)),
        false,
        signed);
  }

  private WorkResult.SourceRestored done(String operation) throws Exception {
    OperationReport report = group.storage.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return (WorkResult.SourceRestored) report.result().orElseThrow();
  }

  /** Restores the volume and checks the data that clients read afterwards. */
  private WorkResult.SourceRestored restored(Optional<Long> gid) throws Exception {
    return checked(done(begin(gid)));
  }

  private WorkResult.SourceRestored checked(WorkResult.SourceRestored result) throws Exception {
    // All earlier writes are in a point now.
    if (result.former().isPresent()) source.history.put(result.former().get(), source.model);
    source.model = source.history.get(result.gid()).clone();
    assertThat(volume()).isEqualTo(source.model);
    return result;
  }

  /** The data that its clients read. */
  private byte[] volume() throws Exception {
    ByteBuffer buffer = BufferPool.allocateAligned(BYTES);
    var answered = new CompletableFuture<Integer>();
    int now = source.export().read(0, buffer, answered::complete);
    assertThat(now == Export.DEFERRED ? answered.get() : now).isZero();
    byte[] content = new byte[BYTES];
    buffer.clear().get(content);
    return content;
  }

  private Reply.VolumeInfo info() throws Exception {
    Reply reply = group.storage.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst();
  }

  private void loseData() throws Exception {
    group.storage.disk.devices().delete(group.defaultPaths().data());
  }

  @Test
  void aMistakeIsRolledBackAndSoIsTheRollback() throws Exception {
    long before = source.newestGid();
    source.write(20);
    WorkResult.SourceRestored first = restored(Optional.of(before));
    assertThat(first.gid()).isEqualTo(before);
    catchUp();
    source.write(20);
    restored(first.former());
    catchUp();
    assertAllRestored();
  }

  /** The log has the changes that the archive does not have yet. */
  @Test
  void lostDataIsRecoveredUpToTheLastWrite() throws Exception {
    source.write(20);
    group.storage.kill();
    group.storage.disk.devices().delete("/state/volumes/vol0/data");
    group.storage.start();
    LoggedVolumeFixture.await(() -> !info().problems().isEmpty());
    byte[] last = source.model;
    WorkResult.SourceRestored result = restored(Optional.empty());
    assertThat(result.former()).contains(result.gid());
    assertThat(source.model).isEqualTo(last);
    catchUp();
    assertAllRestored();
  }

  /**
   * Otherwise, the restore and the recovery would wait for the last writes at this archive forever.
   */
  @Test
  void aRestoreEndsIfItsArchiveHasLostTheVolume() throws Exception {
    source.write(20);
    group.archive.kill();
    group.archive.disk = new MemoryDisk();
    group.archive.start();
    OperationReport report = group.storage.await(begin(Optional.empty()));
    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.POINT_NOT_FOUND);
  }

  @Test
  void aVolumeWhoseLogIsMissingNamesTheCommandThatHelps() throws Exception {
    group.storage.kill();
    // The tail in memory is lost, too.
    group.storage.disk.powerLoss(new Random(1));
    group.storage.disk.devices().delete("/state/volumes/vol0/log-device");
    group.storage.start();
    LoggedVolumeFixture.await(() -> !info().problems().isEmpty());
    assertThat(info().findProblem(ReportedProblem.Kind.LOG_GONE).orElseThrow().found())
        .contains("log-device does not exist");
    restored(Optional.empty());
    catchUp();
    assertAllRestored();
  }

  @Test
  void dataLostTogetherWithTheLogIsRestoredFromTheArchive() throws Exception {
    source.write(20);
    group.storage.kill();
    for (String name : List.of("data", "log-device"))
      group.storage.disk.devices().delete("/state/volumes/vol0/" + name);
    group.storage.start();
    assertThat(restored(Optional.empty()).former()).isEmpty();
    catchUp();
    assertAllRestored();
  }

  /** The storage's host is lost. The catalog still has the volume's record. */
  @Test
  void aStorageThatLostEverythingGetsTheVolumeBack() throws Exception {
    source.write(20);
    source.awaitPoint(source.newestGid());
    signed =
        Optional.of(
            InMemoryGroup.signed(
                source.record(1, BYTES, ShippingSettings.defaults(List.of("p0")))));
    group.storage.kill();
    group.storage.disk = new MemoryDisk();
    group.storage.start();
    restored(Optional.empty());
    catchUp();
    assertAllRestored();
  }

  @Test
  void dataDeletedWhileTheVolumeIsInUseIsRecovered() throws Exception {
    source.write(20);
    loseData();
    restored(Optional.empty());
    catchUp();
    assertAllRestored();
  }

  /** Rule P12: a process crash at any step does not change the result. */
  @Test
  void aCrashAtAnyStepDoesNotChangeTheResult() throws Exception {
    AtomicInteger operations = new AtomicInteger();
    group.storage.disk.beforeEachOperation(_ -> operations.incrementAndGet());
    restored(Optional.of(source.newestGid()));
    int all = operations.get();
    for (int kill = 0; kill < KILLS; kill++) {
      catchUp();
      source.write(5);
      int at = all * kill / KILLS + new Random(kill).nextInt(all / KILLS);
      InMemoryGroup.Server killed = kill % 4 == 3 ? group.archive : group.storage;
      operations.set(0);
      group.storage.disk.beforeEachOperation(_ -> {
        if (operations.incrementAndGet() == at) kill(killed);
      });
      checked(despiteDeath(source.newestGid()));
      back.get();
    }
    group.storage.disk.beforeEachOperation(_ -> {});
    catchUp();
    assertAllRestored();
  }

  /** The start of the next process. */
  private volatile CompletableFuture<Void> back = CompletableFuture.completedFuture(null);

  private void kill(InMemoryGroup.Server server) {
    CompletableFuture<Void> next = new CompletableFuture<>();
    back = next;
    server.kill();
    Env.system()
        .startVirtualThread(
            "start again",
            () -> {
              try {
                server.start();
                next.complete(null);
              } catch (IOException | InterruptedException | RuntimeException e) {
                next.completeExceptionally(e);
              }
            });
  }

  /** Restarts the operation if there is no answer, as the worker does. */
  private WorkResult.SourceRestored despiteDeath(long gid) throws Exception {
    String operation = "run/source" + runs;
    Work work = work(Optional.of(gid), "nonce" + runs);
    long epoch = runs++;
    try {
      group.storage.start(operation, epoch, work);
      return done(operation);
    } catch (NullPointerException | ProcessDiedError | BackstayException e) {
      back.get(); // refused by a server that has not read its metadata yet
      group.storage.start(operation, epoch, work);
      return done(operation);
    }
  }

  private static void await(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Test
  void anIncompletelyRestoredVolumeCannotBeRead() throws Exception {
    long before = source.newestGid();
    source.write(20);
    CountDownLatch cancelled = new CountDownLatch(1);
    group.archive.saying =
        message -> {
          if (message instanceof Message.ImageChunk chunk && chunk.offset() >= BYTES / 2)
            await(cancelled);
        };
    String operation = begin(Optional.of(before));
    LoggedVolumeFixture.await(() -> group.storage.watch(operation).bytesDone() > 0);
    group.storage.cancel(operation);
    cancelled.countDown();
    group.storage.killAndRestart();
    assertThat(info().state()).isEqualTo("RESTORING");
    assertThat(info().findProblem(ReportedProblem.Kind.RESTORE_UNFINISHED)).isPresent();
    assertThat(group.storage.endpoint.export("vol0")).isNull();
    assertThatThrownBy(this::hashBackup)
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.WRONG_STATE));
    restored(Optional.of(before));
    catchUp();
    assertAllRestored();
  }

  /** Rule P11. */
  @Test
  void nothingIsDestroyedIfThePointDoesNotExist() throws Exception {
    source.write(20);
    OperationReport report = group.storage.await(begin(Optional.of(4711L)));
    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.POINT_NOT_FOUND);
    assertThat(volume()).isEqualTo(source.model);
    assertAllRestored();
    assertThat(group.points()).extracting(Point::gid).contains(source.newestGid());
  }

  @Test
  void aVolumeInUseIsLeftAlone() {
    group.storage.endpoint.connect("vol0", "qemu");
    assertThatThrownBy(() -> begin(Optional.of(0L)))
        .isInstanceOfSatisfying(
            BackstayException.class, e -> assertThat(e.error().code()).isEqualTo(ErrorCode.IN_USE));
  }
}
