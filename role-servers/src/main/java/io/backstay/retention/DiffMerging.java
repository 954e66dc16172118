package io.backstay.retention;

import io.backstay.chain.Diff;
import io.backstay.chain.DiffChain;
import io.backstay.diff.DiffDraft;
import io.backstay.diff.DiffInput;
import io.backstay.diff.DiffMerge;
import io.backstay.diff.DiffSource;
import io.backstay.diff.SortedDiffReader;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.history.BinarySearch;
import io.backstay.history.DiffStore;
import io.backstay.history.KeptDiff;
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
  /** Number of extents between two checks whether the operation was stopped. */
  private static final int STRETCHES_AT_ONCE = 1024;

  /** A merged diff lists this many of its newest cuts: 40 minutes, with a cut every 5 s. */
  private static final int NEWEST_CUTS = 500;

  /** Uses the merged diff. */
  public interface Use<T> {
    /**
     * @param draft has all of its data; deleted after this call, unless it became a diff
     */
    T of(DiffDraft draft, DiffSidecar sidecar)
        throws RefusedException, IOException, InterruptedException;
  }

  private final DiffStore diffs;
  private final Compression compression;
  private final BufferPool pool;

  /**
   * @param pool gives one buffer during the write
   */
  DiffMerging(DiffStore diffs, Compression compression, BufferPool pool) {
    this.diffs = diffs;
    this.compression = compression;
    this.pool = pool;
  }

  /**
   * @param parts neighbours, oldest first; they do not change before {@code use} has returned
   */
  public <T> T merge(List<KeptDiff> parts, RunningOperation operation, Use<T> use)
      throws RefusedException, IOException, InterruptedException {
    try (DiffStore.Pin pin =
            diffs.pin(parts).orElseThrow(() -> new IOException("the diffs to merge changed"));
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

  /** The caller has already excluded the points that must stay. */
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

  /** Reads the diff from begin to end, and compares each block with its checksum (rule X3). */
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
   * Drops old cuts, so that a merged diff may span any time (rule G11). It keeps the newest ones,
   * which a proxy may still offer; the ends of its parts, which prove after a crash that they were
   * merged; and those that tell when the first write came. See {@link DiffSidecar#has}.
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
