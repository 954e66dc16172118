package io.backstay.storage.continuous;

import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.PlainVolumeCutFactory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The captured diffs of one VM that are on their way to the archives. One thread changes the spool,
 * and any thread may read it.
 *
 * <p><b>Order.</b> The diffs of all disks are flushed first. Then one write of the file {@code
 * heads} commits the moment, and only then are the diffs visible to senders. So a moment exists for
 * all disks or for none, and no gid is sent with two different contents.
 *
 * <p>A volume's newest diff is kept even after it was delivered. Offering it again reveals an
 * archive that has lost points while the guest is idle.
 */
final class CaptureSpool {
  private static final Logger LOG = LoggerFactory.getLogger(CaptureSpool.class);

  private static final long BYTES_MAX = 1L << 30;

  /** Limits the memory for the index. At the default interval, this is over an hour. */
  static final int MOMENTS_MAX = 1000;

  /** A spool takes at most this fraction of the free space, which the guests may need too. */
  private static final int FREE_SPACE_DIVISOR = 10;

  /**
   * A volume's newest point.
   *
   * @param backup the backup on which the volume's continuous points are based
   * @param unchangedUntil when the disk was last seen to match the point
   */
  record Head(
      CapturedVolume.StampedPoint backup,
      LogSession session,
      Cut cut,
      ChangeStamp stamp,
      Optional<Instant> unchangedUntil) {
    static Head of(CapturedVolume.StampedPoint backup, long sizeBytes) {
      var origin =
          PlainVolumeCutFactory.forPlainVolumePoint(backup.gid(), backup.time(), sizeBytes);
      return new Head(backup, origin.session(), origin.begin(), backup.stamp(), Optional.empty());
    }

    long sizeBytes() {
      return cut.volumeBytes().orElseThrow();
    }

    boolean isCaptured() {
      return cut.gid() > backup.gid();
    }

    boolean includes(long gid) {
      return gid > backup.gid() && gid <= cut.gid();
    }
  }

  record Heads(Map<String, Head> volumes) {}

  private final Directory directory;
  private final MetadataFile<Heads> headsFile;
  private volatile Map<String, Head> heads = Map.of();
  private boolean isCommitInDoubt;

  /** The size of each committed file, in bytes. */
  private final NavigableMap<SpoolFile, Long> files =
      new ConcurrentSkipListMap<>(
          Comparator.comparing(SpoolFile::volume).thenComparingLong(SpoolFile::gid));

  /** Opens the spool, and deletes the files of a moment that was not committed. */
  CaptureSpool(Directory directory) throws IOException {
    this.directory = directory;
    this.headsFile = new MetadataFile<>(directory, "heads", Heads.class);
    try {
      heads = headsFile.load().map(Heads::volumes).orElse(Map.of());
    } catch (DamagedMetadataException e) {
      LOG.warn("the spool is discarded, and a backup will close the gap: {}", e.getMessage());
    }
    for (String name : directory.list()) {
      Optional<SpoolFile> file = SpoolFile.parse(name);
      if (file.isPresent()) files.put(file.get(), directory.sizeBytes(name));
    }
    deleteUnreferenced();
  }

  /** Starts a new series for each volume that has a new backup, which supersedes its diffs. */
  void rebase(Collection<CapturedVolume> volumes) throws IOException {
    Map<String, Head> next = new TreeMap<>();
    for (CapturedVolume volume : volumes)
      volume
          .backup()
          .filter(backup -> PlainVolumeCutFactory.startsReservedRange(backup.gid()))
          .map(backup ->
              head(volume.name())
                  .filter(head -> head.backup().equals(backup))
                  .orElseGet(() -> Head.of(backup, volume.record().sizeBytes())))
          .ifPresent(head -> next.put(volume.name(), head));
    if (next.equals(heads)) return;
    heads = next;
    deleteUnreferenced();
  }

  private void deleteUnreferenced() throws IOException {
    for (SpoolFile file : files.keySet())
      if (head(file.volume()).filter(head -> head.includes(file.gid())).isEmpty()) delete(file);
  }

  /** Whether a moment of about this size may be added. */
  boolean hasRoomFor(long bytes) throws IOException {
    long free = directory.usableBytes();
    boolean hasBacklog = files.size() > heads.size();
    return bytes < free / 2
        && files.size() < MOMENTS_MAX * heads.size()
        && (!hasBacklog || sizeBytes() < Math.min(BYTES_MAX, free / FREE_SPACE_DIVISOR));
  }

  /**
   * Stores a moment durably.
   *
   * @param volumes by target
   */
  void append(ChangeCapture.Moment moment, Map<String, CapturedVolume> volumes, ByteBuffer memory)
      throws IOException {
    Map<String, Head> next = new TreeMap<>(heads);
    Map<SpoolFile, Long> written = new HashMap<>();
    // The last commit reported an error, but may have reached the disk. Roll it back before
    // overwriting the diff files that it refers to.
    if (isCommitInDoubt) headsFile.writeDurably(new Heads(heads));
    for (Map.Entry<String, ChangeCapture.DiskChanges> disk : moment.disks().entrySet()) {
      VolumeRecord record = volumes.get(disk.getKey()).record();
      Head head = heads.get(record.volume());
      SpoolFile file = new SpoolFile(record.volume(), head.cut().gid() + 1);
      DiffSidecar sidecar =
          file.write(directory, record, head, moment.time(), disk.getValue().blocks(), memory);
      written.put(file, sidecar.fileBytes());
      next.put(
          record.volume(),
          new Head(
              head.backup(),
              head.session(),
              sidecar.endCut(),
              disk.getValue().stamp(),
              Optional.empty()));
    }
    directory.sync();
    isCommitInDoubt = true;
    headsFile.writeDurably(new Heads(next));
    isCommitInDoubt = false;
    files.putAll(written);
    heads = next;
  }

  /** Records that the volume still matched its newest point at this time. Not durable. */
  void markUnchanged(String volume, Instant time) {
    Map<String, Head> next = new TreeMap<>(heads);
    next.computeIfPresent(
        volume,
        (_, head) ->
            new Head(head.backup(), head.session(), head.cut(), head.stamp(), Optional.of(time)));
    heads = next;
  }

  /** Deletes the volume's diffs up to this gid, except for its newest. */
  void release(String volume, long upToGid) throws IOException {
    long newest = head(volume).map(head -> head.cut().gid()).orElse(0L);
    for (SpoolFile file : between(volume, 0, Math.min(upToGid + 1, newest))) delete(file);
  }

  private void delete(SpoolFile file) throws IOException {
    directory.delete(file.name());
    files.remove(file);
  }

  Optional<Head> head(String volume) {
    return Optional.ofNullable(heads.get(volume));
  }

  /** The volume's files between two gids, both exclusive, oldest first. */
  List<SpoolFile> between(String volume, long afterGid, long beforeGid) {
    return afterGid >= beforeGid
        ? List.of()
        : List.copyOf(
            files
                .subMap(
                    new SpoolFile(volume, afterGid), false, new SpoolFile(volume, beforeGid), false)
                .keySet());
  }

  long sizeBytes() {
    return files.values().stream().mapToLong(Long::longValue).sum();
  }

  Directory directory() {
    return directory;
  }
}
