package io.backstay.points;

import io.backstay.diff.DiffDraft;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.history.DiffStore;
import io.backstay.history.Diffs;
import io.backstay.history.KeptDiff;
import io.backstay.images.ArchiveVolume;
import io.backstay.metadata.MetadataFile;
import io.backstay.model.Compression;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Directory;
import io.backstay.wdiff.DiffSidecar;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The incomplete diff of a hash backup. It survives lost connections and restarts, so the next
 * attempt can continue it (rule H5).
 *
 * <p>It consists of two files next to the volume's diffs: the data, and a {@link PartialBridge}
 * that describes them. The description is written first and deleted last, so there are never data
 * without a description. Data become durable before the description counts them. The next attempt
 * removes data after that length.
 */
public final class BridgeDraft implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(BridgeDraft.class);

  private static final String NOTE = "comparison";
  private static final String BYTES = "comparison.draft";

  /** Data that are collected before they are written. */
  private static final int GATHERED_BYTES = 256 << 10;

  private final Directory directory;
  private final PartialBridge begun;
  private final DiffDraft draft;
  private final SortedDiffWriter writer;
  private PartialBridge settled;

  private BridgeDraft(Directory directory, PartialBridge begun, Compression compression)
      throws IOException {
    this.directory = directory;
    this.begun = begun;
    this.settled = begun;
    ByteBuffer memory = BufferPool.aligned(GATHERED_BYTES);
    this.draft = DiffDraft.lasting(directory, BYTES, begun.fileBytes(), memory);
    boolean opened = false;
    try {
      this.writer =
          begun.fileBytes() == 0
              ? new SortedDiffWriter(draft, begun.origin().session().uuid(), compression)
              : SortedDiffWriter.goOn(draft, draft.open(), compression);
      writer.allowTable(SortedDiffWriter.LISTED_BYTES_MAX);
      opened = true;
    } finally {
      if (!opened) draft.close();
    }
  }

  /** Continues the earlier attempt. Begins anew if there is none or it is damaged. */
  public static BridgeDraft open(Directory volume, PartialBridge from, Compression compression)
      throws IOException {
    boolean isNew = !volume.has(DiffStore.DIRECTORY);
    Directory directory = volume.child(DiffStore.DIRECTORY);
    if (isNew) volume.sync();
    if (from.upTo() > 0) {
      note(directory).publish(from);
      try {
        return new BridgeDraft(directory, from, compression);
      } catch (IOException e) {
        LOG.warn(
            "{}: a hash backup starts again from the beginning: {}",
            directory.description(),
            e.toString());
      }
    }
    delete(directory);
    PartialBridge anew = from.at(0, 0);
    note(directory).publish(anew);
    return new BridgeDraft(directory, anew, compression);
  }

  /** The description of an earlier attempt, if there is one. */
  public static Optional<PartialBridge> left(Directory volume) throws IOException {
    if (!volume.has(DiffStore.DIRECTORY)) return Optional.empty();
    Directory directory = volume.child(DiffStore.DIRECTORY);
    try {
      return note(directory).load();
    } catch (IOException e) {
      LOG.warn(
          "{}: the partial data of a hash backup cannot be used: {}",
          volume.description(),
          e.toString());
      delete(directory);
      return Optional.empty();
    }
  }

  /**
   * Deletes the files of an earlier attempt if its point is gone, or if another backup made a newer
   * one. Does nothing while a backup continues them.
   *
   * @param metadata are read after the files: a backup holds its point before it creates them
   */
  static void tidy(Directory volume, Supplier<ArchiveVolume> metadata, Diffs diffs)
      throws IOException {
    Optional<PartialBridge> left = left(volume);
    if (left.isEmpty()) return;
    ArchiveVolume now = metadata.get();
    if (now.isHeldBy(left.get().operation())) return;
    long point = left.get().point().gid();
    long begin = left.get().origin().begin().gid();
    boolean isThere =
        now.image(point).isPresent()
            || diffs.touching(point, point).stream().anyMatch(kept -> kept.end().gid() == point);
    boolean isReplaced =
        now.images().stream().anyMatch(image -> image.point().gid() >= begin)
            || diffs.compared().lasts().anyMatch(kept -> kept.end().gid() >= begin);
    if (!isThere || isReplaced) giveUp(volume);
  }

  /** Deletes the files of an earlier attempt that is not needed any more. */
  public static void giveUp(Directory volume) throws IOException {
    if (left(volume).isEmpty()) return;
    delete(volume.child(DiffStore.DIRECTORY));
    LOG.info(
        "{}: deleted the partial data of a hash backup, which are no longer needed",
        volume.description());
  }

  private static void delete(Directory directory) throws IOException {
    if (!directory.has(NOTE)) return;
    directory.delete(BYTES);
    directory.sync();
    directory.delete(NOTE);
  }

  private static MetadataFile<PartialBridge> note(Directory directory) {
    return new MetadataFile<>(directory, NOTE, PartialBridge.class);
  }

  /** To be called before a range is compared, because all of its blocks may differ. */
  public void requireRoom(long bytes) throws IOException {
    directory.requireRoom(bytes + GATHERED_BYTES + SortedDiffWriter.MEMORY_BYTES);
  }

  /** The state in which this attempt begins. */
  public PartialBridge begun() {
    return begun;
  }

  public SortedDiffWriter writer() {
    return writer;
  }

  /** Writes all added data. The diff is then complete up to this offset. */
  public void settle(long upTo) throws IOException {
    writer.flush();
    draft.settle();
    settled = begun.at(upTo, writer.fileBytes());
  }

  /** Makes the settled data durable. Another thread may add more meanwhile. */
  public void keep() throws IOException {
    draft.flush();
    note(directory).publish(settled);
  }

  /** No more data may follow. */
  public void finish() throws IOException {
    writer.finish(draft);
  }

  public KeptDiff commit(DiffStore diffs, DiffSidecar sidecar) throws IOException {
    KeptDiff kept = diffs.commit(draft, sidecar, false);
    delete(directory);
    return kept;
  }

  @Override
  public void close() throws IOException {
    writer.close();
    draft.close();
  }
}
