package io.backstay.archive.retention;

import io.backstay.archive.diffs.BinarySearch;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.chain.Diff;
import io.backstay.chain.DiffChain;
import io.backstay.diff.DiffDraft;
import io.backstay.diff.DiffInput;
import io.backstay.diff.DiffMerge;
import io.backstay.diff.DiffSource;
import io.backstay.diff.SortedDiffReader;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.volume.RunningOperation;
import io.backstay.wdiff.DiffSidecar;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Combines neighbouring diffs into one. */
public final class DiffMerging {
  /** Number of extents to process between checks for a stop request. */
  private static final int STRETCHES_AT_ONCE = 1024;

  /** Number of recent cuts that a merged diff lists (40 minutes at one cut every 5 s). */
  private static final int NEWEST_CUTS = 500;

  /** A callback that receives the merged diff. */
  public interface Use<T> {
    /**
     * @param draft the complete merged data; deleted after this call unless it was committed as a
     *     diff
     */
    T of(DiffDraft draft, DiffSidecar sidecar)
        throws RefusedException, IOException, InterruptedException;
  }

  private final DiffStore diffs;
  private final Compression compression;
  private final BufferPool pool;

  /**
   * @param pool supplies one buffer for the duration of the write
   */
  DiffMerging(DiffStore diffs, Compression compression, BufferPool pool) {
    this.diffs = diffs;
    this.compression = compression;
    this.pool = pool;
  }

  /**
   * @param parts adjacent diffs, oldest first; they must not change until {@code use} returns
   */
  public <T> T merge(List<KeptDiff> parts, RunningOperation operation, Use<T> use)
      throws RefusedException, IOException, InterruptedException {
    try (DiffStore.Pin pin =
            diffs
                .pin(parts)
                .orElseThrow(() -> new IOException("the diffs changed during the merge"));
        Merged merged = write(pin, parts, operation)) {
      return use.of(merged.draft, merged.sidecar);
    }
  }

  private record Merged(DiffDraft draft, DiffSidecar sidecar) implements Closeable {
    @Override
    public void close() throws IOException {
      draft.close();
    }
  }

  private Merged write(DiffStore.Pin pin, List<KeptDiff> parts, RunningOperation operation)
      throws RefusedException, IOException, InterruptedException {
    try (BufferPool.Lease gathered = pool.take()) {
      DiffDraft draft = diffs.draftOfMerge(gathered.buffer());
      boolean written = false;
      try (DiffMerge merge = open(pin, parts);
          SortedDiffWriter writer =
              new SortedDiffWriter(draft, parts.getLast().session().uuid(), compression)) {
        writer.allowTable(SortedDiffWriter.LISTED_BYTES_MAX);
        for (int i = 0; merge.next(); i++) {
          if (i % STRETCHES_AT_ONCE == 0) operation.checkpoint();
          merge.writeCurrentTo(writer);
        }
        writer.finish(draft);
        draft.finish();
        Diff merged = DiffChain.merge(parts.stream().map(DiffMerging::mergeable).toList());
        Merged result = new Merged(draft, sidecar(parts, merged, writer));
        written = true;
        return result;
      } finally {
        if (!written) draft.close();
      }
    }
  }

  /** The caller has already excluded the points that must be kept. */
  private static Diff mergeable(KeptDiff kept) {
    return kept.diff().with(true);
  }

  private static DiffMerge open(DiffStore.Pin pin, List<KeptDiff> parts) throws IOException {
    List<DiffSource> sources = new ArrayList<>();
    boolean opened = false;
    try {
      for (KeptDiff part : parts) sources.add(source(pin, part));
      DiffMerge merge = new DiffMerge(sources);
      opened = true;
      return merge;
    } finally {
      if (!opened) for (DiffSource source : sources) source.close();
    }
  }

  /** Reads the diff sequentially and verifies each block against its checksum (rule X3). */
  private static DiffSource source(DiffStore.Pin pin, KeptDiff kept) throws IOException {
    BlockDevice device = pin.open(kept);
    boolean opened = false;
    try {
      String name = kept.diff().fileName();
      DiffSource source = new SortedDiffReader(DiffInput.of(name, device, pin.sidecar(kept)));
      opened = true;
      return source;
    } finally {
      if (!opened) device.close();
    }
  }

  private DiffSidecar sidecar(List<KeptDiff> parts, Diff merged, SortedDiffWriter writer)
      throws IOException {
    List<Cut> cuts = new ArrayList<>();
    Set<Cut> ends = parts.stream().map(KeptDiff::end).collect(Collectors.toSet());
    DiffSidecar last = null;
    for (KeptDiff part : parts) {
      last = diffs.sidecar(part);
      for (Cut cut : last.cuts())
        if (cuts.isEmpty() || cut.gid() > cuts.getLast().gid()) cuts.add(cut);
      thin(cuts, parts.getFirst().begin(), ends);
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
        writer.fileBytes(),
        writer.packs(),
        writer.checksums(),
        last.operation(),
        last.proof(),
        writer.table());
  }

  /**
   * Drops old cuts, so that a merged diff can span any length of time (rule G11). Three kinds are
   * kept: the newest cuts, which a proxy may still offer; the end cuts of the merged parts, which
   * prove after a crash that those parts were merged; and cuts that record the time of the first
   * write. See {@link DiffSidecar#has}.
   */
  private static void thin(List<Cut> cuts, Cut begin, Set<Cut> ends) {
    if (cuts.size() <= NEWEST_CUTS) return;
    int written = BinarySearch.first(cuts.size(), i -> cuts.get(i).lsid() > begin.lsid());
    Set<Cut> first = new HashSet<>(List.of(cuts.getFirst()));
    first.addAll(cuts.subList(Math.max(0, written - 1), Math.min(cuts.size(), written + 1)));
    cuts.subList(0, cuts.size() - NEWEST_CUTS)
        .removeIf(cut -> !ends.contains(cut) && !first.contains(cut));
  }
}
