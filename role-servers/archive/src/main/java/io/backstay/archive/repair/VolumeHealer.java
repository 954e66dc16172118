package io.backstay.archive.repair;

import io.backstay.archive.diffs.DamagedDiffException;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.diffs.UnreadableDiff;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageStore;
import io.backstay.chain.Diff;
import io.backstay.diff.DiffChecksums;
import io.backstay.diff.DiffDraft;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.HealRequest;
import io.backstay.model.WorkResult;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.BlocksForHeal;
import io.backstay.wire.Payload;
import io.backstay.wire.ReadBlocksForHeal;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads all diffs and images of a volume and replaces each block that does not match its checksum:
 *
 * <pre>
 *   ask the other archive for the block
 *   verify it against the local checksum: only a matching block is accepted
 *   write a new file, make it durable, rename it over the damaged one
 * </pre>
 *
 * <p>{@link ImageHealer} does this for the sections of an image.
 */
final class VolumeHealer {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeHealer.class);

  private static final int NAMED_MAX = 100;

  private final HealTask owner;
  private final RunningOperation operation;
  private final HealRequest work;
  private final String volume;
  private final ByteBuffer buffer = BufferPool.allocateAligned(Payload.CHECKSUM_BLOCK);

  /** Locations that could not be repaired; only the first few are listed. */
  private final List<String> unhealedPlaces = new ArrayList<>();

  private long unhealed;
  private long done;
  private long healed;
  private long received;
  private final List<ImageRecord> supersededImages = new ArrayList<>();

  VolumeHealer(HealTask owner, RunningOperation operation, HealRequest work) {
    this.owner = owner;
    this.operation = operation;
    this.work = work;
    this.volume = operation.volume();
  }

  WorkResult.Healed heal() throws BackstayException, IOException, InterruptedException {
    DiffStore diffs = owner.diffStores().diffStore(volume);
    List<ImageRecord> images = owner.store().get(volume).images();
    operation.setStep(
        "verifying stored data against its checksums",
        diffs.all().bytes() + images.stream().mapToLong(image -> image.point().sizeBytes()).sum());
    operation.beginAttemptAtOffset(0);
    // Fetch each span from the current list, which may change during the hours that a heal can
    // take.
    for (long gid = -1, last = diffs.nextGid(); ; ) {
      DiffList next = diffs.all().endingBetween(gid, last).upToEarliestSpanEnd();
      if (next.isEmpty()) break;
      gid = next.lastOfEachSpan().mapToLong(StoredDiff::toGid).max().orElseThrow();
      for (StoredDiff storedDiff : List.copyOf(next)) heal(diffs, storedDiff);
    }
    for (ImageRecord image : images) heal(image);
    if (!unhealedPlaces.isEmpty()) throw stillDamagedError();
    List<UnreadableDiff> missing = owner.points().unrecoveredExcludedDiffs(volume);
    if (!missing.isEmpty()) throw incompleteError(missing);
    return new WorkResult.Healed(work.from(), healed, received, operation.elapsedSeconds());
  }

  void recordProgress(long bytes) throws BackstayException {
    done += bytes;
    operation.onDurable(done);
    operation.throwIfStopped();
  }

  void recordHealed(int blocks, long receivedBytes) {
    healed += blocks;
    received += receivedBytes;
  }

  void recordUnhealed(String place) {
    unhealed++;
    if (unhealedPlaces.size() < NAMED_MAX) unhealedPlaces.add(place);
  }

  private String self() {
    return owner.context().config().name();
  }

  private BackstayException stillDamagedError() {
    return ErrorCode.CORRUPT
        .exception("some data is still damaged")
        .attempted("heal %s using data from %s".formatted(volume, work.from()))
        .found(
            "healed: %d blocks of 64 KiB; not available from %s: %s"
                .formatted(healed, work.from(), String.join("; ", unhealedPlaces)))
        .next(
            "run 'backstay backup full %s --archive %s'; points that depend on the damaged data will remain damaged"
                .formatted(volume, self()));
  }

  /** Healing cannot repair a diff that has lost its checksums or all its data. */
  private BackstayException incompleteError(List<UnreadableDiff> missing) {
    return ErrorCode.PARTIAL_FAILURE
        .exception("some diffs are missing or completely unreadable")
        .attempted("heal %s using data from %s".formatted(volume, work.from()))
        .found(
            "healed: %d blocks of 64 KiB; %s"
                .formatted(healed, UnreadableDiff.summarizeList(missing, Diff::toString)))
        .next(
            "run 'backstay replicate %s --to %s --archive %s', then retry this command"
                .formatted(volume, self(), work.from()));
  }

  /** The blocks from the other archive that match the stored checksum, by offset. */
  TreeMap<Long, ByteBuffer> fetchBlocks(
      long gid, Optional<String> diff, TreeMap<Long, Integer> checksums)
      throws BackstayException, IOException, InterruptedException {
    TreeMap<Long, ByteBuffer> right = new TreeMap<>();
    List<Long> offsets = List.copyOf(checksums.keySet());
    for (int from = 0; from < offsets.size(); from += ReadBlocksForHeal.BLOCKS_MAX) {
      List<Long> some =
          offsets.subList(from, Math.min(offsets.size(), from + ReadBlocksForHeal.BLOCKS_MAX));
      List<Bytes> blocks = fetchBlocks(new ReadBlocksForHeal(volume, gid, diff, some)).blocks();
      for (int i = 0; i < some.size(); i++) {
        ByteBuffer block = ByteBuffer.wrap(blocks.get(i).toArray());
        received += block.remaining();
        if (block.hasRemaining() && Payload.checksumsOf(block)[0] == checksums.get(some.get(i)))
          right.put(some.get(i), block);
      }
      operation.throwIfStopped();
    }
    return right;
  }

  private BlocksForHeal fetchBlocks(ReadBlocksForHeal wanted)
      throws BackstayException, IOException, InterruptedException {
    return switch (owner.context().servers().call(work.from(), wanted)) {
      case BlocksForHeal blocks -> blocks;
      case Reply.Refused refused -> throw new BackstayException(refused.error());
      case Reply other ->
          throw new IOException("%s answered with %s".formatted(work.from(), other.description()));
    };
  }

  // ---- diffs

  private void heal(DiffStore diffs, StoredDiff storedDiff)
      throws BackstayException, IOException, InterruptedException {
    Optional<DiffStore.Pin> pinned = diffs.pin(List.of(storedDiff));
    if (pinned.isEmpty()) return;
    try (DiffStore.Pin pin = pinned.get();
        BlockDevice device = pin.openDiff(storedDiff)) {
      DiffSidecar sidecar = pin.readSidecar(storedDiff);
      long before = unhealed;
      if (!isIntact(device, sidecar)) replace(diffs, storedDiff, device, sidecar);
      if (unhealed == before) owner.scrubber().onHealed(volume, storedDiff);
    } catch (DamagedDiffException e) {
      diffs.excludeUnreadable(storedDiff, e.getMessage());
    }
    recordProgress(storedDiff.fileBytes());
  }

  private boolean isIntact(BlockDevice device, DiffSidecar sidecar)
      throws BackstayException, IOException {
    if (device.sizeBytes() < sidecar.fileBytes()) return false;
    DiffChecksums checksums = new DiffChecksums(sidecar);
    try {
      for (int block = 0; offset(block) < sidecar.fileBytes(); block++) {
        operation.throwIfStopped();
        int expected = checksums.checksumOf(block, device::read);
        if (!matchesChecksum(device, offset(block), sidecar.fileBytes(), expected)) return false;
      }
      return true;
    } catch (IOException e) {
      LOG.warn("{}: {}: {}", volume, device, e.toString());
      return false;
    }
  }

  private static long offset(int block) {
    return (long) block * Payload.CHECKSUM_BLOCK;
  }

  private boolean matchesChecksum(BlockDevice device, long offset, long fileBytes, int checksum)
      throws IOException {
    int length = (int) Math.min(Payload.CHECKSUM_BLOCK, fileBytes - offset);
    if (offset + length > device.sizeBytes()) return false;
    try {
      device.read(offset, buffer.clear().limit(length));
    } catch (IOException e) {
      LOG.warn("{}: {} at byte {}: {}", volume, device, offset, e.toString());
      return false;
    }
    return Payload.checksumsOf(buffer.flip())[0] == checksum;
  }

  /** Writes a new file a few blocks at a time, so that memory use is bounded. */
  private void replace(
      DiffStore diffs, StoredDiff storedDiff, BlockDevice device, DiffSidecar sidecar)
      throws BackstayException, IOException, InterruptedException {
    owner.store().ensureVolumeDirectory(volume).requireSpace(sidecar.fileBytes());
    DiffRepair repair = new DiffRepair(device, sidecar);
    try (BufferPool.Lease lease = owner.context().bufferPool().acquire();
        DiffDraft draft = diffs.createDraft(lease.buffer())) {
      for (int block = 0;
          offset(block) < sidecar.fileBytes();
          block += ReadBlocksForHeal.BLOCKS_MAX) {
        List<ByteBuffer> blocks = repair.readBlocks(block, ReadBlocksForHeal.BLOCKS_MAX);
        if (repair.lost == 0) for (ByteBuffer buffer : blocks) draft.write(buffer);
      }
      if (repair.lost > 0) {
        recordUnhealed("%d blocks of %s".formatted(repair.lost, storedDiff.diff().fileName()));
        return;
      }
      diffs.replaceDamagedFile(storedDiff, draft);
    }
    healed += repair.fetched;
    LOG.info("{}: {} is healed: {} blocks", volume, storedDiff, repair.fetched);
  }

  /** Supplies the correct blocks of a wdiff, from the local file or else from the other archive. */
  private final class DiffRepair {
    private final BlockDevice device;
    private final DiffSidecar sidecar;
    private final DiffChecksums checksums;
    private int fetched;
    private int lost;

    /** The most recently used block of the wdiff's table, with its number. */
    private Map.Entry<Integer, List<ByteBuffer>> table = Map.entry(-1, List.of());

    DiffRepair(BlockDevice device, DiffSidecar sidecar) {
      this.device = device;
      this.sidecar = sidecar;
      this.checksums = new DiffChecksums(sidecar);
    }

    /** Reads blocks up to the end of the file. Omits blocks that are damaged at every archive. */
    List<ByteBuffer> readBlocks(int first, int count)
        throws BackstayException, IOException, InterruptedException {
      TreeMap<Long, ByteBuffer> right = new TreeMap<>();
      TreeMap<Long, Integer> damaged = new TreeMap<>();
      for (int block = first;
          block < first + count && offset(block) < sidecar.fileBytes();
          block++) {
        Optional<Integer> expected = expectedChecksum(block);
        if (expected.isEmpty()) lost++;
        else if (matchesChecksum(device, offset(block), sidecar.fileBytes(), expected.get()))
          right.put(offset(block), ByteBuffer.allocate(buffer.remaining()).put(buffer).flip());
        else damaged.put(offset(block), expected.get());
      }
      TreeMap<Long, ByteBuffer> remote =
          fetchBlocks(sidecar.endCut().gid(), Optional.of(sidecar.fileName()), damaged);
      fetched += remote.size();
      lost += damaged.size() - remote.size();
      right.putAll(remote);
      operation.throwIfStopped();
      return List.copyOf(right.values());
    }

    /** The block's checksum; empty if its table block is damaged at every archive. */
    private Optional<Integer> expectedChecksum(int block)
        throws BackstayException, IOException, InterruptedException {
      Optional<Integer> needed = checksums.findChecksumTableBlock(block);
      if (needed.isPresent() && !needed.get().equals(table.getKey()))
        table = Map.entry(needed.get(), readBlocks(needed.get(), 1));
      if (needed.isPresent() && table.getValue().isEmpty()) return Optional.empty();
      return Optional.of(
          checksums.checksumOf(
              block, (_, into) -> into.put(table.getValue().getFirst().duplicate())));
    }
  }

  // ---- images

  private void heal(ImageRecord image) throws BackstayException, IOException, InterruptedException {

    boolean isLost = isLost(image);
    long before = unhealed;
    int named = unhealedPlaces.size();
    ImageStore images = owner.diffStores().imageStore();
    Directory directory = owner.store().ensureVolumeDirectory(volume);
    ImageFiles files;
    try (var _ = images.lockVolume(volume)) {
      files =
          isLost
              ? ImageFiles.beginHealing(directory, image.ref())
              : ImageFiles.open(directory, image.ref());
    }
    try (ImageHealer healer = new ImageHealer(this, images, volume, image, files)) {
      healer.heal();
    }
    if (isLost && unhealed == before) files.endHealing();
    owner.points().lostImageTracker().recheck(volume);
    if (unhealed == before) owner.scrubber().onHealed(volume, image);
    if (!isLost || unhealed == before) return;
    if (owner.isImageSuperseded(volume, image)) {
      unhealedPlaces.subList(named, unhealedPlaces.size()).clear();
      supersededImages.add(image);
    }
  }

  /**
   * Unrepairable images that a later image has superseded. Their files are quarantined, because the
   * data cannot be verified without checksums.
   */
  List<ImageRecord> supersededImages() {
    return supersededImages;
  }

  private boolean isLost(ImageRecord image) throws IOException {
    try {
      owner
          .diffStores()
          .imageStore()
          .requireUsable(owner.store().ensureVolumeDirectory(volume), image.ref());
      return false;
    } catch (CorruptImageException e) {
      LOG.info("{}: {} is created again: {}", volume, image, e.getMessage());
      return true;
    }
  }

  Optional<ReplicaPointReader> findReplica(ImageRecord image)
      throws BackstayException, IOException, InterruptedException {
    return ReplicaPointReader.find(owner, work.from(), volume, operation.operationId(), image);
  }
}
