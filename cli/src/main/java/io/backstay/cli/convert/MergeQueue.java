package io.backstay.cli.convert;

import io.backstay.diff.DiffInput;
import io.backstay.diff.DiffMerge;
import io.backstay.diff.DiffOutput;
import io.backstay.diff.DiffSource;
import io.backstay.diff.SortedDiffReader;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.RefusedException;
import io.backstay.wlog.SessionUuid;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Merges any number of sorted wdiffs, added from oldest to newest. Intermediate results are kept in
 * unnamed files. Whenever there are {@link #MERGED_AT_ONCE} files at the same merge level, they are
 * merged into one. This keeps few files open and writes each byte only a few times.
 */
final class MergeQueue implements Closeable {
  static final int MERGED_AT_ONCE = 64;

  private final NewFile beside;
  private final DiffForm form;
  private final SessionUuid uuid;

  /** Oldest first, so the merge level never increases along the queue. */
  private final Deque<Run> runs = new ArrayDeque<>();

  private record Run(FileChannel file, int merged) {}

  interface Content {
    void writeTo(SortedDiffWriter out) throws IOException, RefusedException;
  }

  MergeQueue(NewFile beside, DiffForm form, SessionUuid uuid) {
    this.beside = beside;
    this.form = form;
    this.uuid = uuid;
  }

  boolean isEmpty() {
    return runs.isEmpty();
  }

  /** Adds a wdiff, which must be newer than all those added so far. */
  void add(Content content) throws IOException, RefusedException {
    add(content, 0);
    while (newestAlike() == MERGED_AT_ONCE) {
      List<Run> alike = takeNewest(MERGED_AT_ONCE);
      try (DiffMerge merge = merge(alike)) {
        add(merge::writeTo, alike.getFirst().merged + 1);
      }
    }
  }

  private void add(Content content, int merged) throws IOException, RefusedException {
    FileChannel file = beside.spool();
    runs.addLast(new Run(file, merged));
    try (SortedDiffWriter writer = form.sorted(DiffOutput.to(file), uuid)) {
      content.writeTo(writer);
      writer.finish();
    }
  }

  private int newestAlike() {
    int alike = 0;
    for (Run run : runs.reversed()) {
      if (run.merged != runs.getLast().merged) break;
      alike++;
    }
    return alike;
  }

  private List<Run> takeNewest(int count) {
    Deque<Run> newest = new ArrayDeque<>();
    while (newest.size() < count) newest.addFirst(runs.removeLast());
    return List.copyOf(newest);
  }

  /** Returns a merged view of all wdiffs. Closing the view closes their files. */
  DiffMerge merged() throws IOException {
    return merge(takeNewest(runs.size()));
  }

  private DiffMerge merge(List<Run> oldestFirst) throws IOException {
    List<DiffSource> sources = new ArrayList<>();
    for (Run run : oldestFirst)
      sources.add(
          new SortedDiffReader(DiffInput.of("a temporary merge file", run.file.position(0))));
    return new DiffMerge(sources);
  }

  @Override
  public void close() throws IOException {
    for (Run run : runs) run.file.close();
  }
}
