package io.backstay.archive.points;

import io.backstay.archive.diffs.ChainReadCache;
import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.chain.Snap;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.PlainVolumeCutFactory;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Extends the history of a VM's volume at a stopped archive, much faster than servers would. The
 * points are a millisecond apart, so that they fit between a real backup and the next.
 */
public final class AgedVmDisk {
  /** With a point every 5 s, this is an hourly backup. */
  private static final int POINTS_PER_BACKUP = 720;

  private final VolumeRecord record;
  private final Directory directory;
  private final ByteBuffer memory = BufferPool.allocateAligned(1 << 20);
  private final ByteBuffer pack = ByteBuffer.allocateDirect(SortedDiffWriter.MEMORY_BYTES);
  private LogSession session;
  private Cut cut;

  /** The volume must have exactly one point. */
  public AgedVmDisk(Directory archive, String volume) throws IOException {
    var store =
        new VolumeMetadataStore<>(
            archive, ArchiveVolumeMetadata.class, ArchiveVolumeMetadata::empty);
    store.loadAll();
    this.record = store.get(volume).record().orElseThrow();
    this.directory = store.ensureVolumeDirectory(volume);
    this.cut = store.get(volume).images().getFirst().base().end();
  }

  public void addBackups(int count) throws IOException {
    for (int i = 0; i < count; i++) addBackup(cut.gid() + 1);
  }

  /** Returns the time of the last point. */
  public Instant addContinuousPoints(int count) throws IOException {
    DiffStore store =
        DiffStore.open(
            directory, Optional.of(new MemoryDisk().directory("/cache")), new ChainReadCache());
    for (int left = count; left > 0; left -= POINTS_PER_BACKUP) {
      addBackup(
          (cut.gid() / PlainVolumeCutFactory.GIDS_PER_BACKUP + 1)
              * PlainVolumeCutFactory.GIDS_PER_BACKUP);
      List<DiffGenerator.GeneratedDiff> diffs = new ArrayList<>();
      while (diffs.size() < Math.min(left, POINTS_PER_BACKUP) - 1)
        diffs.add(
            diffTo(
                PlainVolumeCutFactory.next(
                    cut, cut.time().plusMillis(1), isDisk() ? 1 : 0, Optional.empty()),
                Point.ConsistencyProof.CONTINUOUS));
      while (!diffs.isEmpty())
        diffs.subList(0, DiffGenerator.storeBundle(store, diffs, memory)).clear();
    }
    return cut.time();
  }

  private void addBackup(long gid) throws IOException {
    var origin =
        PlainVolumeCutFactory.forPlainVolumePoint(
            gid, cut.time().plusMillis(1), record.sizeBytes());
    session = origin.session();
    AgedVolume.writeLoose(
        directory.child(DiffStore.DIRECTORY),
        diffTo(origin.begin(), Point.ConsistencyProof.CRASH_CONSISTENT),
        memory);
  }

  private boolean isDisk() {
    return !VmVolumes.isDefinitionVolume(record);
  }

  /** Each point of a disk writes its gid to the start of the disk's last sector. */
  private DiffGenerator.GeneratedDiff diffTo(Cut end, Point.ConsistencyProof proof)
      throws IOException {
    ByteArrayOutputStream wdiff = new ByteArrayOutputStream();
    try (var writer =
        new SortedDiffWriter(
            Channels.newChannel(wdiff)::write, session.uuid(), Compression.DEFAULT, pack)) {
      if (isDisk())
        writer.add(
            record.sizeBytes() / 512 - 1,
            1,
            DiffRecord.Kind.NORMAL,
            memory.clear().putLong(end.gid()).put(new byte[504]).flip());
      writer.finish();
      memory.clear();
      var sidecar =
          new DiffSidecar(
              record.volume(),
              session,
              Snap.clean(cut.gid()),
              Snap.clean(end.gid()),
              cut,
              List.of(end),
              true,
              record.sizeBytes(),
              record.version(),
              record.archives(),
              writer.bytesWritten(),
              writer.packStartSectors(),
              writer.checksums(),
              Optional.empty(),
              proof,
              Optional.empty());
      cut = end;
      return new DiffGenerator.GeneratedDiff(sidecar, wdiff.toByteArray());
    }
  }
}
