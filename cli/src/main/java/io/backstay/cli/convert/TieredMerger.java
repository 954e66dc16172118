package io.backstay.cli.convert;

import io.backstay.diff.BufferedDiffInput;
import io.backstay.diff.DiffExtentReader;
import io.backstay.diff.DiffOutput;
import io.backstay.diff.MergingDiffReader;
import io.backstay.diff.SortedDiffReader;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.BackstayException;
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
 * unnamed files. Whenever there are {@link #FAN_IN} files at the same merge level, they are merged
 * into one. This keeps few files open and writes each byte only a few times.
 */
final class TieredMerger implements Closeable {
  static final int FAN_IN = 64;

  private final AtomicOutputFile target;
  private final DiffEncoder encoder;
  private final SessionUuid uuid;

  /** Oldest first, so the merge level never increases along the queue. */
  private final Deque<SortedRun> runs = new ArrayDeque<>();

  private record SortedRun(FileChannel file, int level) {}

  interface ContentWriter {
    void writeTo(SortedDiffWriter out) throws IOException, BackstayException;
  }

  TieredMerger(AtomicOutputFile target, DiffEncoder encoder, SessionUuid uuid) {
    this.target = target;
    this.encoder = encoder;
    this.uuid = uuid;
  }

  boolean isEmpty() {
    return runs.isEmpty();
  }

  /** Adds a wdiff, which must be newer than all those added so far. */
  void add(ContentWriter content) throws IOException, BackstayException {
    add(content, 0);
    while (countAtNewestLevel() == FAN_IN) {
      List<SortedRun> alike = takeNewest(FAN_IN);
      try (MergingDiffReader merge = merge(alike)) {
        add(merge::writeTo, alike.getFirst().level + 1);
      }
    }
  }

  private void add(ContentWriter content, int merged) throws IOException, BackstayException {
    FileChannel file = target.createTempFile();
    runs.addLast(new SortedRun(file, merged));
    try (SortedDiffWriter writer = encoder.sortedWriter(DiffOutput.to(file), uuid)) {
      content.writeTo(writer);
      writer.finish();
    }
  }

  private int countAtNewestLevel() {
    int alike = 0;
    for (SortedRun run : runs.reversed()) {
      if (run.level != runs.getLast().level) break;
      alike++;
    }
    return alike;
  }

  private List<SortedRun> takeNewest(int count) {
    Deque<SortedRun> newest = new ArrayDeque<>();
    while (newest.size() < count) newest.addFirst(runs.removeLast());
    return List.copyOf(newest);
  }

  /** Returns a merged view of all wdiffs. Closing the view closes their files. */
  MergingDiffReader openMerged() throws IOException {
    return merge(takeNewest(runs.size()));
  }

  private MergingDiffReader merge(List<SortedRun> oldestFirst) throws IOException {
    List<DiffExtentReader> sources = new ArrayList<>();
    for (SortedRun run : oldestFirst)
      sources.add(
          new SortedDiffReader(
              BufferedDiffInput.of("a temporary merge file", run.file.position(0))));
    return new MergingDiffReader(sources);
  }

  @Override
  public void close() throws IOException {
    for (SortedRun run : runs) run.file.close();
  }
}
