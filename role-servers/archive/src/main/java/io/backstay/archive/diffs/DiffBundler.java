package io.backstay.archive.diffs;

import io.backstay.diff.DiffChecksums;
import io.backstay.diff.DiffOutput;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves a volume's small loose diffs into bundles. The order is: write, flush, read back, rename,
 * sync; delete the wdiffs, sync; delete the sidecars. Only the steps from the rename on block other
 * changes.
 */
final class DiffBundler {
  private static final Logger LOG = LoggerFactory.getLogger(DiffBundler.class);

  private final DiffFiles files;
  private final DiffSet diffs;
  private final CloseableLock changeLock;
  private final ChainReadCache memory;
  private final CloseableLock runLock = new CloseableLock();
  private boolean isStopped;

  /** At least the number of diffs that wait for a bundle. */
  private final AtomicLong waiting = new AtomicLong();

  /** No diff that ends at or before this gid waits for a bundle. */
  private final AtomicLong doneGid = new AtomicLong(Long.MAX_VALUE);

  DiffBundler(DiffFiles files, DiffSet diffs, CloseableLock changeLock, ChainReadCache memory) {
    this.files = files;
    this.diffs = diffs;
    this.changeLock = changeLock;
    this.memory = memory;
  }

  /** Call when loose diffs from this gid on have been added to the set. */
  void onLooseDiffs(long count, long fromGid) {
    doneGid.accumulateAndGet(fromGid, Math::min);
    waiting.addAndGet(count);
  }

  /** Waits for the bundle that is being written. */
  void stop() {
    try (var _ = runLock.acquire()) {
      isStopped = true;
    }
  }

  /**
   * Writes at most one bundle. Returns false unless this many diffs were waiting and there is
   * space.
   */
  boolean bundleNext(int count) throws IOException {
    try (var _ = runLock.acquire()) {
      long counted = waiting.get();
      if (isStopped || counted < count || !DiffStore.hasSpaceForCacheFile(files.directory(), 0))
        return false;
      long done = doneGid.getAndSet(Long.MAX_VALUE);
      try {
        List<StoredDiff> candidates = findCandidates(done, count);
        boolean isEnough = candidates.size() == count;
        if (isEnough) done = bundle(candidates);
        else {
          waiting.addAndGet(candidates.size() - counted);
          done = candidates.stream().mapToLong(StoredDiff::fromGid).min().orElse(Long.MAX_VALUE);
        }
        return isEnough;
      } finally {
        doneGid.accumulateAndGet(done, Math::min);
      }
    }
  }

  private List<StoredDiff> findCandidates(long afterGid, int count) throws IOException {
    List<StoredDiff> found = new ArrayList<>();
    for (DiffListSpan span : diffs.all().endingBetween(afterGid, Long.MAX_VALUE).spans())
      for (StoredDiff stored : span) {
        if (BundlePlan.isEligible(stored) && files.isLoose(stored)) found.add(stored);
        if (found.size() == count) return found;
      }
    return found;
  }

  /** Bundles as many of the first candidates as fit. Returns the gid at which to continue. */
  private long bundle(List<StoredDiff> candidates) throws IOException {
    BundlePlan plan = new BundlePlan();
    long done = 0;
    for (StoredDiff stored : candidates) {
      Optional<DiffSidecar> sidecar = verify(stored);
      if (sidecar.isPresent()
          && !plan.add(sidecar.get(), stored.diff().mergeable())
          && !plan.diffs().isEmpty()) break;
      done = stored.toGid();
    }
    return plan.diffs().isEmpty() || write(plan) ? done : candidates.getFirst().fromGid();
  }

  /** A damaged diff stays loose, and the scrub reports it. */
  private Optional<DiffSidecar> verify(StoredDiff stored) {
    try {
      DiffSidecar sidecar = stored.readSidecar(files);
      copy(stored, sidecar, _ -> {});
      return Optional.of(sidecar);
    } catch (IOException e) {
      if (isUnchanged(stored))
        LOG.warn("{}: {} is not bundled: {}", files.description(), stored, e.getMessage());
      return Optional.empty();
    }
  }

  /** Returns false if one of the diffs was renamed or removed meanwhile. */
  private boolean write(BundlePlan plan) throws IOException {
    List<StoredDiff> members = plan.diffs();
    try (BufferPool.Lease lease = memory.acquireBundleBuffer();
        BundleDraft draft =
            files.bundles().createDraft(files.directory(), plan.members(), lease.buffer())) {
      for (int i = 0; i < members.size(); i++)
        copy(members.get(i), plan.sidecars().get(i), draft::write);
      draft.finish();
      try (var _ = changeLock.acquire()) {
        if (!members.stream().allMatch(this::isUnchanged)) return false;
        files.bundles().publish(members.getFirst().session().number(), draft);
        files.deleteLoose(members, stored -> List.of(stored.diff()));
        return true;
      }
    } catch (NoSuchFileException e) {
      if (members.stream().allMatch(this::isUnchanged)) throw e;
      return false;
    }
  }

  private boolean isUnchanged(StoredDiff stored) {
    try (var _ = changeLock.acquire()) {
      return diffs.find(stored).equals(Optional.of(stored));
    }
  }

  private void copy(StoredDiff stored, DiffSidecar sidecar, DiffOutput out) throws IOException {
    DiffChecksums.StreamVerifier verifier = new DiffChecksums(sidecar).new StreamVerifier();
    try (BlockDevice wdiff = files.directory().openDevice(stored.diff().fileName())) {
      if (wdiff.sizeBytes() != stored.fileBytes())
        throw new DamagedDiffException(stored, 0, "its size does not match its sidecar");
      for (long at = 0; at < stored.fileBytes(); at += Payload.CHECKSUM_BLOCK) {
        ByteBuffer block =
            ByteBuffer.wrap(
                memory.reads.read(
                    wdiff, at, (int) Math.min(Payload.CHECKSUM_BLOCK, stored.fileBytes() - at)));
        if (!verifier.verifyNext(Payload.checksumsOf(block.duplicate())[0]))
          throw new DamagedDiffException(stored, at, "it does not match its checksum");
        out.write(block);
      }
    }
  }
}
