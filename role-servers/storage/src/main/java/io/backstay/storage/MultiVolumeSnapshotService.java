package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.SnapshotParticipant;
import io.backstay.wire.MultiVolumeSnapshotCommand;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Answers the steps of multi-volume snapshots. Each volume has a thread, which runs the volume's
 * hooks and watches the time limits of its {@link SnapshotParticipant}.
 */
final class MultiVolumeSnapshotService {
  private static final int OPEN_MAX = 1024;
  private static final Duration AWAIT_MAX = Duration.ofSeconds(1);

  private record ParticipantKey(String attempt, String volume) {}

  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final LoggedVolumeService logged;
  private final Map<ParticipantKey, CompletableFuture<SnapshotParticipant>> open =
      new ConcurrentHashMap<>();

  MultiVolumeSnapshotService(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LoggedVolumeService logged) {
    this.context = context;
    this.store = store;
    this.logged = logged;
  }

  Reply handle(MultiVolumeSnapshotCommand command)
      throws BackstayException, IOException, InterruptedException {
    List<ParticipantKey> keys =
        command.part().volumes().stream()
            .map(volume -> new ParticipantKey(command.part().attempt(), volume))
            .toList();
    return switch (command) {
      case MultiVolumeSnapshotCommand.PrepareSnapshot _ -> {
        for (ParticipantKey key : keys) prepare(key);
        yield new Reply.Done();
      }
      case MultiVolumeSnapshotCommand.AwaitPrepared _ -> {
        boolean ready = true;
        for (ParticipantKey key : keys) ready = ready && awaitReady(key);
        yield new Reply.MultiVolumeSnapshotReady(ready);
      }
      case MultiVolumeSnapshotCommand.HoldWrites _ -> {
        List<Instant> since = new ArrayList<>();
        for (SnapshotParticipant cut : cuts(keys)) since.add(cut.holdWrites());
        yield new Reply.WritesHeld(Collections.max(since));
      }
      case MultiVolumeSnapshotCommand.ReleaseWrites release -> {
        List<SnapshotParticipant> cuts = cuts(keys);
        for (SnapshotParticipant cut : cuts) cut.releaseWrites(release.time());
        Map<String, Cut> points = new TreeMap<>();
        for (SnapshotParticipant cut : cuts) points.put(cut.volume(), cut.awaitPoint());
        yield new Reply.MultiVolumeSnapshotCuts(points);
      }
      case MultiVolumeSnapshotCommand.CommitSnapshot record -> {
        List<SnapshotParticipant> cuts = cuts(keys);
        for (SnapshotParticipant cut : cuts) cut.requestSnapshot(record.label());
        Map<String, Cut> snapshots = new TreeMap<>();
        for (SnapshotParticipant cut : cuts) snapshots.put(cut.volume(), cut.awaitSnapshot());
        yield new Reply.MultiVolumeSnapshotCuts(snapshots);
      }
      case MultiVolumeSnapshotCommand.AbortSnapshot _ -> {
        keys.stream()
            .map(open::get)
            .filter(Objects::nonNull)
            .forEach(MultiVolumeSnapshotService::endOnceReady);
        yield new Reply.Done();
      }
    };
  }

  private static void endOnceReady(CompletableFuture<SnapshotParticipant> ready) {
    var _ = ready.thenAccept(SnapshotParticipant::end);
  }

  private void prepare(ParticipantKey key) throws BackstayException {
    if (open.size() >= OPEN_MAX)
      throw ErrorCode.BUSY.exception("too many multi-volume snapshots are in progress");
    CompletableFuture<SnapshotParticipant> ready = new CompletableFuture<>();
    // A platform thread ends the hold on time even if all virtual threads are busy.
    if (open.putIfAbsent(key, ready) == null)
      context
          .env()
          .startPlatformThread(key.volume() + "/multi-volume-snapshot", () -> run(key, ready));
  }

  private void run(ParticipantKey key, CompletableFuture<SnapshotParticipant> ready) {
    try {
      join(key.volume(), ready);
      // The caller learns the reason with its next command.
      if (ready.isCompletedExceptionally())
        context.env().sleep(MultiVolumeSnapshotCommand.IDLE_TIMEOUT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      open.remove(key);
    }
  }

  private void join(String volume, CompletableFuture<SnapshotParticipant> ready)
      throws InterruptedException {
    try (var _ = context.devices().quiesce(volume)) {
      logged.requireServed(volume, store.get(volume)).joinMultiVolumeSnapshot(ready::complete);
    } catch (CannotFreezeException e) {
      ready.completeExceptionally(SnapshotTask.hookError(volume, e));
    } catch (BackstayException | IOException e) {
      ready.completeExceptionally(e);
    }
  }

  private boolean awaitReady(ParticipantKey key)
      throws BackstayException, IOException, InterruptedException {
    WakeSignal done = context.env().newSignal();
    var _ = find(key).whenComplete((_, _) -> done.signal());
    if (!done.await(AWAIT_MAX)) return false;
    cut(key).extendDeadline();
    return true;
  }

  private List<SnapshotParticipant> cuts(List<ParticipantKey> keys)
      throws BackstayException, IOException {
    List<SnapshotParticipant> cuts = new ArrayList<>();
    for (ParticipantKey key : keys) cuts.add(cut(key));
    return cuts;
  }

  private SnapshotParticipant cut(ParticipantKey key) throws BackstayException, IOException {
    CompletableFuture<SnapshotParticipant> ready = find(key);
    if (!ready.isDone())
      throw ErrorCode.WRONG_STATE.exception(key.volume() + " is not ready for the snapshot");
    if (!ready.isCompletedExceptionally()) return ready.resultNow();
    if (ready.exceptionNow() instanceof BackstayException refused) throw refused;
    throw (IOException) ready.exceptionNow();
  }

  private CompletableFuture<SnapshotParticipant> find(ParticipantKey key) throws BackstayException {
    CompletableFuture<SnapshotParticipant> ready = open.get(key);
    if (ready == null) throw SnapshotParticipant.endedError(key.volume());
    return ready;
  }
}
