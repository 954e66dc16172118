package io.backstay.archive.points;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.diff.DiffDraft;
import io.backstay.diff.SortedDiffWriter;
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
 * attempt can resume it (rule H5).
 *
 * <p>The draft consists of two files next to the volume's diffs: the data and its description, a
 * {@link PartialHashBackup}. The description is written first and deleted last, so data never
 * exists without a description. Data is made durable before the description is updated to cover it.
 * The next attempt truncates the data to the described length.
 */
public final class HashBackupDraft implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(HashBackupDraft.class);

  private static final String NOTE = "comparison";
  private static final String BYTES = "comparison.draft";

  private static final int GATHERED_BYTES = 256 << 10;

  private final Directory directory;
  private final PartialHashBackup begun;
  private final DiffDraft draft;
  private final SortedDiffWriter writer;
  private PartialHashBackup settled;

  private HashBackupDraft(Directory directory, PartialHashBackup begun, Compression compression)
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
              : SortedDiffWriter.resume(draft, draft.open(), compression);
      writer.allowTable(SortedDiffWriter.LISTED_BYTES_MAX);
      opened = true;
    } finally {
      if (!opened) draft.close();
    }
  }

  /** Resumes the earlier attempt. Starts over if there is none, or if its files are damaged. */
  public static HashBackupDraft open(
      Directory volume, PartialHashBackup from, Compression compression) throws IOException {
    boolean isNew = !volume.has(DiffStore.DIRECTORY);
    Directory directory = volume.child(DiffStore.DIRECTORY);
    if (isNew) volume.sync();
    if (from.upTo() > 0) {
      note(directory).publish(from);
      try {
        return new HashBackupDraft(directory, from, compression);
      } catch (IOException e) {
        LOG.warn(
            "{}: restarting a hash backup from the beginning: {}",
            directory.description(),
            e.toString());
      }
    }
    delete(directory);
    PartialHashBackup anew = from.at(0, 0);
    note(directory).publish(anew);
    return new HashBackupDraft(directory, anew, compression);
  }

  public static Optional<PartialHashBackup> left(Directory volume) throws IOException {
    if (!volume.has(DiffStore.DIRECTORY)) return Optional.empty();
    Directory directory = volume.child(DiffStore.DIRECTORY);
    try {
      return note(directory).load();
    } catch (IOException e) {
      LOG.warn(
          "{}: cannot reuse the data from an unfinished hash backup: {}",
          volume.description(),
          e.toString());
      delete(directory);
      return Optional.empty();
    }
  }

  /**
   * Deletes the files of an earlier attempt if its point is gone or another backup has made a newer
   * point. Does nothing while a backup is using the files.
   *
   * @param metadata must be fetched after the files are read, because a backup takes its hold
   *     before creating the files
   */
  static void tidy(Directory volume, Supplier<ArchiveVolume> metadata, Diffs diffs)
      throws IOException {
    Optional<PartialHashBackup> left = left(volume);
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

  public static void giveUp(Directory volume) throws IOException {
    if (left(volume).isEmpty()) return;
    delete(volume.child(DiffStore.DIRECTORY));
    LOG.info("{}: deleted obsolete data from an unfinished hash backup", volume.description());
  }

  private static void delete(Directory directory) throws IOException {
    if (!directory.has(NOTE)) return;
    directory.delete(BYTES);
    directory.sync();
    directory.delete(NOTE);
  }

  private static MetadataFile<PartialHashBackup> note(Directory directory) {
    return new MetadataFile<>(directory, NOTE, PartialHashBackup.class);
  }

  /** Checks for space. Call before comparing a range, because every block in it may differ. */
  public void requireRoom(long bytes) throws IOException {
    directory.requireRoom(bytes + GATHERED_BYTES + SortedDiffWriter.MEMORY_BYTES);
  }

  /** The progress at the start of this attempt. */
  public PartialHashBackup begun() {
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

  /** Makes the data written by settle() durable. Another thread may add more data concurrently. */
  public void keep() throws IOException {
    draft.flush();
    note(directory).publish(settled);
  }

  /** Completes the diff. No more data may be added. */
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
