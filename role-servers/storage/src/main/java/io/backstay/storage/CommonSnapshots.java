package io.backstay.storage;

import io.backstay.model.Cut;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.Gate;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.CommonCut;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.CommonCommand;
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
 * Answers the steps of common snapshots (rule S5). Each volume has a thread, which runs the
 * volume's hooks and watches the time limits of its {@link CommonCut}.
 */
final class CommonSnapshots {
  private static final int OPEN_MAX = 1024;
  private static final Duration AWAIT_MAX = Duration.ofSeconds(1);

  private record Key(String attempt, String volume) {}

  private final RoleParts parts;
  private final VolumeStore<StorageVolume> store;
  private final LoggedVolumes logged;
  private final Map<Key, CompletableFuture<CommonCut>> open = new ConcurrentHashMap<>();

  CommonSnapshots(RoleParts parts, VolumeStore<StorageVolume> store, LoggedVolumes logged) {
    this.parts = parts;
    this.store = store;
    this.logged = logged;
  }

  Reply answer(CommonCommand command) throws RefusedException, IOException, InterruptedException {
    List<Key> keys =
        command.part().volumes().stream()
            .map(volume -> new Key(command.part().attempt(), volume))
            .toList();
    return switch (command) {
      case CommonCommand.PrepareCommon _ -> {
        for (Key key : keys) prepare(key);
        yield new Reply.Done();
      }
      case CommonCommand.AwaitCommon _ -> {
        boolean ready = true;
        for (Key key : keys) ready = ready && awaitReady(key);
        yield new Reply.CommonReady(ready);
      }
      case CommonCommand.HoldWrites _ -> {
        List<Instant> since = new ArrayList<>();
        for (CommonCut cut : cuts(keys)) since.add(cut.hold());
        yield new Reply.WritesHeld(Collections.max(since));
      }
      case CommonCommand.ReleaseWrites release -> {
        List<CommonCut> cuts = cuts(keys);
        for (CommonCut cut : cuts) cut.release(release.time());
        Map<String, Cut> points = new TreeMap<>();
        for (CommonCut cut : cuts) points.put(cut.volume(), cut.awaitPoint());
        yield new Reply.CommonCuts(points);
      }
      case CommonCommand.RecordCommon record -> {
        List<CommonCut> cuts = cuts(keys);
        for (CommonCut cut : cuts) cut.snapshot(record.label());
        Map<String, Cut> snapshots = new TreeMap<>();
        for (CommonCut cut : cuts) snapshots.put(cut.volume(), cut.awaitSnapshot());
        yield new Reply.CommonCuts(snapshots);
      }
      case CommonCommand.AbandonCommon _ -> {
        keys.stream()
            .map(open::get)
            .filter(Objects::nonNull)
            .forEach(CommonSnapshots::endOnceReady);
        yield new Reply.Done();
      }
    };
  }

  private static void endOnceReady(CompletableFuture<CommonCut> ready) {
    var _ = ready.thenAccept(CommonCut::end);
  }

  private void prepare(Key key) throws RefusedException {
    if (open.size() >= OPEN_MAX)
      throw new RefusedException(RefusalCode.BUSY, "too many common snapshots are in progress");
    CompletableFuture<CommonCut> ready = new CompletableFuture<>();
    // A platform thread ends the hold on time even if all virtual threads are busy.
    if (open.putIfAbsent(key, ready) == null)
      parts.time().forkPlatform(key.volume() + "/common-snapshot", () -> run(key, ready));
  }

  private void run(Key key, CompletableFuture<CommonCut> ready) {
    try {
      join(key.volume(), ready);
      // The caller learns the reason with its next command.
      if (ready.isCompletedExceptionally()) parts.time().sleep(CommonCommand.SILENCE_MAX);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      open.remove(key);
    }
  }

  private void join(String volume, CompletableFuture<CommonCut> ready) throws InterruptedException {
    try (var _ = parts.devices().prepare(volume)) {
      logged.served(volume, store.get(volume)).joinCommonSnapshot(ready::complete);
    } catch (CannotFreezeException e) {
      ready.completeExceptionally(SnapshotWork.hookFailed(volume, e));
    } catch (RefusedException | IOException e) {
      ready.completeExceptionally(e);
    }
  }

  private boolean awaitReady(Key key) throws RefusedException, IOException, InterruptedException {
    Gate done = parts.time().gate();
    var _ = find(key).whenComplete((_, _) -> done.open());
    if (!done.await(AWAIT_MAX)) return false;
    cut(key).keepReady();
    return true;
  }

  private List<CommonCut> cuts(List<Key> keys) throws RefusedException, IOException {
    List<CommonCut> cuts = new ArrayList<>();
    for (Key key : keys) cuts.add(cut(key));
    return cuts;
  }

  private CommonCut cut(Key key) throws RefusedException, IOException {
    CompletableFuture<CommonCut> ready = find(key);
    if (!ready.isDone())
      throw new RefusedException(
          RefusalCode.WRONG_STATE, key.volume() + " is not ready for the snapshot");
    if (!ready.isCompletedExceptionally()) return ready.resultNow();
    if (ready.exceptionNow() instanceof RefusedException refused) throw refused;
    throw (IOException) ready.exceptionNow();
  }

  private CompletableFuture<CommonCut> find(Key key) throws RefusedException {
    CompletableFuture<CommonCut> ready = open.get(key);
    if (ready == null) throw CommonCut.ended(key.volume());
    return ready;
  }
}
