package io.backstay.archive.retention;

import io.backstay.archive.diffs.BinarySearch;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.chain.Diff;
import io.backstay.chain.DiffChain;
import io.backstay.diff.BufferedDiffInput;
import io.backstay.diff.DiffDraft;
import io.backstay.diff.DiffExtentReader;
import io.backstay.diff.MergingDiffReader;
import io.backstay.diff.SortedDiffReader;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.BackstayException;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wdiff.DiffSidecar;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Combines neighbouring diffs into one. */
public final class StoredDiffMerger {
  /** Number of extents to process between checks for a stop request. */
  private static final int EXTENTS_PER_BATCH = 1024;

  /** Number of recent cuts that a merged diff lists (40 minutes at one cut every 5 s). */
  private static final int NEWEST_CUTS = 500;

  /** A callback that receives the merged diff. */
  public interface ResultHandler<T> {
    /**
     * @param draft the complete merged data; deleted after this call unless it was committed as a
     *     diff
     */
    T handle(DiffDraft draft, DiffSidecar sidecar)
        throws BackstayException, IOException, InterruptedException;
  }

  private final DiffStore diffs;
  private final Compression compression;
  private final BufferPool pool;

  /**
   * @param pool supplies one buffer for the duration of the write
   */
  StoredDiffMerger(DiffStore diffs, Compression compression, BufferPool pool) {
    this.diffs = diffs;
    this.compression = compression;
    this.pool = pool;
  }

  /**
   * @param parts adjacent diffs, oldest first; they must not change until {@code handler} returns
   */
  public <T> T merge(List<StoredDiff> parts, RunningOperation operation, ResultHandler<T> handler)
      throws BackstayException, IOException, InterruptedException {
    try (DiffStore.Pin pin =
            diffs
                .pin(parts)
                .orElseThrow(() -> new IOException("the diffs changed during the merge"));
        MergedDiff merged = write(pin, parts, operation)) {
      return handler.handle(merged.draft, merged.sidecar);
    }
  }

  private record MergedDiff(DiffDraft draft, DiffSidecar sidecar) implements Closeable {
    @Override
    public void close() throws IOException {
      draft.close();
    }
  }

  private MergedDiff write(DiffStore.Pin pin, List<StoredDiff> parts, RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    try (BufferPool.Lease gathered = pool.acquire()) {
      DiffDraft draft = diffs.createMergeDraft(gathered.buffer());
      boolean written = false;
      try (MergingDiffReader merge = open(pin, parts);
          SortedDiffWriter writer =
              new SortedDiffWriter(draft, parts.getLast().session().uuid(), compression)) {
        writer.enableChecksumTable(SortedDiffWriter.LISTED_BYTES_MAX);
        for (int i = 0; merge.next(); i++) {
          if (i % EXTENTS_PER_BATCH == 0) operation.throwIfStopped();
          merge.writeCurrentTo(writer);
        }
        writer.finish(draft);
        draft.finish();
        Diff merged = DiffChain.merge(parts.stream().map(StoredDiffMerger::mergeable).toList());
        MergedDiff result = new MergedDiff(draft, sidecar(parts, merged, writer));
        written = true;
        return result;
      } finally {
        if (!written) draft.close();
      }
    }
  }

  /** The caller has already excluded the points that must be kept. */
  private static Diff mergeable(StoredDiff storedDiff) {
    return storedDiff.diff().withMergeable(true);
  }

  private static MergingDiffReader open(DiffStore.Pin pin, List<StoredDiff> parts)
      throws IOException {
    List<DiffExtentReader> sources = new ArrayList<>();
    boolean opened = false;
    try {
      for (StoredDiff part : parts) sources.add(source(pin, part));
      MergingDiffReader merge = new MergingDiffReader(sources);
      opened = true;
      return merge;
    } finally {
      if (!opened) for (DiffExtentReader source : sources) source.close();
    }
  }

  /** Reads the diff sequentially and verifies each block against its checksum. */
  private static DiffExtentReader source(DiffStore.Pin pin, StoredDiff storedDiff)
      throws IOException {
    BlockDevice device = pin.openDiff(storedDiff);
    boolean opened = false;
    try {
      String name = storedDiff.diff().fileName();
      DiffExtentReader source =
          new SortedDiffReader(BufferedDiffInput.of(name, device, pin.readSidecar(storedDiff)));
      opened = true;
      return source;
    } finally {
      if (!opened) device.close();
    }
  }

  private DiffSidecar sidecar(List<StoredDiff> parts, Diff merged, SortedDiffWriter writer)
      throws IOException {
    List<Cut> cuts = new ArrayList<>();
    Set<Cut> ends = parts.stream().map(StoredDiff::end).collect(Collectors.toSet());
    DiffSidecar last = null;
    for (StoredDiff part : parts) {
      last = diffs.readSidecar(part);
      for (Cut cut : last.cuts())
        if (cuts.isEmpty() || cut.gid() > cuts.getLast().gid()) cuts.add(cut);
      thinCuts(cuts, parts.getFirst().begin(), ends);
    }
    return new DiffSidecar(
        last.volume(),
        last.session(),
        merged.from(),
        merged.to(),
        parts.getFirst().begin(),
        cuts,
        merged.compared(),
        last.volumeBytes(),
        last.recordVersion(),
        last.archives(),
        writer.bytesWritten(),
        writer.packStartSectors(),
        writer.checksums(),
        last.operation(),
        last.proof(),
        writer.checksumTable());
  }

  /**
   * Drops old cuts, so that a merged diff can span any length of time. Three kinds are kept: the
   * newest cuts, which a proxy may still offer; the end cuts of the merged parts, which prove after
   * a crash that those parts were merged; and cuts that record the time of the first write. See
   * {@link DiffSidecar#containsCut}.
   */
  private static void thinCuts(List<Cut> cuts, Cut begin, Set<Cut> ends) {
    if (cuts.size() <= NEWEST_CUTS) return;
    int written = BinarySearch.firstMatch(cuts.size(), i -> cuts.get(i).lsid() != begin.lsid());
    Set<Cut> first = new HashSet<>(List.of(cuts.getFirst()));
    first.addAll(cuts.subList(Math.max(0, written - 1), Math.min(cuts.size(), written + 1)));
    cuts.subList(0, cuts.size() - NEWEST_CUTS)
        .removeIf(cut -> !ends.contains(cut) && !first.contains(cut));
  }
}
