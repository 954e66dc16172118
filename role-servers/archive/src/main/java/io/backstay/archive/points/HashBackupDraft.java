package io.backstay.archive.points;

import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.diff.DiffDraft;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.metadata.MetadataFile;
import io.backstay.model.Compression;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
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
 * attempt can resume it.
 *
 * <p>The draft consists of two files next to the volume's diffs: the data and its description, a
 * {@link PartialHashBackup}. The description is written first and deleted last, so data never
 * exists without a description. Data is made durable before the description is updated to cover it.
 * The next attempt truncates the data to the described length.
 */
public final class HashBackupDraft implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(HashBackupDraft.class);

  private static final String PROGRESS_FILE = "comparison";
  private static final String DATA_FILE = "comparison.draft";

  private static final int BUFFER_BYTES = 256 << 10;

  private final Directory directory;
  private final PartialHashBackup progressAtAttemptStart;
  private final DiffDraft draft;
  private final SortedDiffWriter writer;
  private PartialHashBackup written;

  private HashBackupDraft(
      Directory directory, PartialHashBackup progressAtAttemptStart, Compression compression)
      throws IOException {
    this.directory = directory;
    this.progressAtAttemptStart = progressAtAttemptStart;
    this.written = progressAtAttemptStart;
    ByteBuffer memory = BufferPool.allocateAligned(BUFFER_BYTES);
    this.draft =
        DiffDraft.openResumable(directory, DATA_FILE, progressAtAttemptStart.fileBytes(), memory);
    boolean opened = false;
    try {
      this.writer =
          progressAtAttemptStart.fileBytes() == 0
              ? new SortedDiffWriter(
                  draft, progressAtAttemptStart.origin().session().uuid(), compression)
              : SortedDiffWriter.resume(draft, draft.openFinishedForReading(), compression);
      writer.enableChecksumTable(SortedDiffWriter.LISTED_BYTES_MAX);
      opened = true;
    } finally {
      if (!opened) draft.close();
    }
  }

  /** Resumes the earlier attempt. Starts over if there is none, or if its files are damaged. */
  public static HashBackupDraft resumeOrCreate(
      Directory volume, PartialHashBackup from, Compression compression) throws IOException {
    boolean isNew = !volume.exists(DiffStore.DIRECTORY);
    Directory directory = volume.child(DiffStore.DIRECTORY);
    if (isNew) volume.sync();
    if (from.upTo() > 0) {
      progressFile(directory).writeDurably(from);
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
    PartialHashBackup anew = from.withProgress(0, 0);
    progressFile(directory).writeDurably(anew);
    return new HashBackupDraft(directory, anew, compression);
  }

  public static Optional<PartialHashBackup> readSavedProgress(Directory volume) throws IOException {
    if (!volume.exists(DiffStore.DIRECTORY)) return Optional.empty();
    Directory directory = volume.child(DiffStore.DIRECTORY);
    try {
      return progressFile(directory).load();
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
  static void cleanUp(Directory volume, Supplier<ArchiveVolumeMetadata> metadata, DiffList diffs)
      throws IOException {
    Optional<PartialHashBackup> left = readSavedProgress(volume);
    if (left.isEmpty()) return;
    ArchiveVolumeMetadata now = metadata.get();
    if (now.isHeldBy(left.get().operation())) return;
    long point = left.get().point().gid();
    long begin = left.get().origin().begin().gid();
    boolean exists =
        now.findImageByGid(point).isPresent()
            || diffs.touchingGidRange(point, point).stream()
                .anyMatch(storedDiff -> storedDiff.end().gid() == point);
    boolean isReplaced =
        now.images().stream().anyMatch(image -> image.point().gid() >= begin)
            || diffs
                .comparedDiffs()
                .lastOfEachSpan()
                .anyMatch(storedDiff -> storedDiff.end().gid() >= begin);
    if (!exists || isReplaced) discard(volume);
  }

  public static void discard(Directory volume) throws IOException {
    if (readSavedProgress(volume).isEmpty()) return;
    delete(volume.child(DiffStore.DIRECTORY));
    LOG.info("{}: deleted obsolete data from an unfinished hash backup", volume.description());
  }

  private static void delete(Directory directory) throws IOException {
    if (!directory.exists(PROGRESS_FILE)) return;
    directory.delete(DATA_FILE);
    directory.sync();
    directory.delete(PROGRESS_FILE);
  }

  private static MetadataFile<PartialHashBackup> progressFile(Directory directory) {
    return new MetadataFile<>(directory, PROGRESS_FILE, PartialHashBackup.class);
  }

  /** Checks for space. Call before comparing a range, because every block in it may differ. */
  public void requireSpace(long bytes) throws IOException {
    directory.requireSpace(bytes + BUFFER_BYTES + SortedDiffWriter.MEMORY_BYTES);
  }

  /** The progress at the start of this attempt. */
  public PartialHashBackup progressAtAttemptStart() {
    return progressAtAttemptStart;
  }

  public SortedDiffWriter writer() {
    return writer;
  }

  /** Writes all added data. The diff is then complete up to this offset. */
  public void writeBuffered(long upTo) throws IOException {
    writer.flush();
    draft.writeBuffered();
    written = progressAtAttemptStart.withProgress(upTo, writer.bytesWritten());
  }

  /**
   * Makes the data written by {@link #writeBuffered} durable. Another thread may add more data
   * concurrently.
   */
  public void checkpoint() throws IOException {
    draft.flush();
    progressFile(directory).writeDurably(written);
  }

  /** Completes the diff. No more data may be added. */
  public void finish() throws IOException {
    writer.finish(draft);
  }

  public StoredDiff commit(DiffStore diffs, DiffSidecar sidecar) throws IOException {
    StoredDiff storedDiff = diffs.commitDraft(draft, sidecar, false);
    delete(directory);
    return storedDiff;
  }

  @Override
  public void close() throws IOException {
    writer.close();
    draft.close();
  }
}
