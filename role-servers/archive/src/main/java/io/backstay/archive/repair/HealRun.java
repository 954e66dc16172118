package io.backstay.archive.repair;

import io.backstay.archive.diffs.DamagedDiffException;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.diffs.LeftOutDiff;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.Sidecar;
import io.backstay.archive.images.SidecarWriting;
import io.backstay.archive.images.StoredImage;
import io.backstay.chain.Diff;
import io.backstay.diff.DiffChecksums;
import io.backstay.diff.DiffDraft;
import io.backstay.model.Bytes;
import io.backstay.model.Heal;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.WorkResult;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.transfer.DeviceSink;
import io.backstay.transfer.Range;
import io.backstay.volume.RunningOperation;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import io.backstay.wire.ReadBlocks;
import io.backstay.wire.Reply;
import io.backstay.wire.StoredBlocks;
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
 *   a diff:    write a new file, make it durable, rename it over the damaged one
 *   an image:  write the block in place, flush
 * </pre>
 *
 * <p>If the checksums of an image are lost, the data comes from the same point at the other archive
 * ({@link SamePoint}).
 */
final class HealRun {
  private static final Logger LOG = LoggerFactory.getLogger(HealRun.class);

  private static final int NAMED_MAX = 100;

  private final HealWork at;
  private final RunningOperation operation;
  private final Heal work;
  private final String volume;
  private final ByteBuffer buffer = BufferPool.aligned(Payload.CHECKSUM_BLOCK);

  /** Locations that could not be repaired; only the first few are listed. */
  private final List<String> left = new ArrayList<>();

  private long unhealed;
  private long done;
  private long healed;
  private long received;
  private final List<Image> replaced = new ArrayList<>();

  /** The other archive's point that corresponds to the image being healed. */
  private Optional<SamePoint> same = Optional.empty();

  HealRun(HealWork at, RunningOperation operation, Heal work) {
    this.at = at;
    this.operation = operation;
    this.work = work;
    this.volume = operation.volume();
  }

  WorkResult.Healed heal() throws RefusedException, IOException, InterruptedException {
    DiffStore diffs = at.histories().of(volume);
    List<Image> images = at.store().get(volume).images();
    operation.step(
        "verifying stored data against its checksums",
        diffs.all().bytes() + images.stream().mapToLong(image -> image.point().sizeBytes()).sum());
    operation.beginAt(0);
    // Fetch each span from the current list, which may change during the hours that a heal can
    // take.
    for (long gid = -1, last = diffs.nextGid(); ; ) {
      Diffs next = diffs.all().ending(gid, last).next();
      if (next.isEmpty()) break;
      gid = next.lasts().mapToLong(KeptDiff::toGid).max().orElseThrow();
      for (KeptDiff kept : List.copyOf(next)) heal(diffs, kept);
    }
    for (Image image : images) heal(image);
    if (!left.isEmpty()) throw stillDamaged();
    List<LeftOutDiff> missing = at.points().missing(volume);
    if (!missing.isEmpty()) throw incomplete(missing);
    return new WorkResult.Healed(work.from(), healed, received, operation.seconds());
  }

  private void compared(long bytes) throws RefusedException {
    done += bytes;
    operation.durable(done);
    operation.checkpoint();
  }

  private void leave(String place) {
    unhealed++;
    if (left.size() < NAMED_MAX) left.add(place);
  }

  private String self() {
    return at.parts().config().name();
  }

  private RefusedException stillDamaged() {
    return new RefusedException(
        Refusal.of(RefusalCode.CORRUPT, "some data is still damaged")
            .attempted("heal %s using data from %s".formatted(volume, work.from()))
            .found(
                "healed: %d blocks of 64 KiB; not available from %s: %s"
                    .formatted(healed, work.from(), String.join("; ", left)))
            .next(
                "run 'backstay backup full %s --archive %s'; points that depend on the damaged data will remain damaged"
                    .formatted(volume, self())));
  }

  /** Healing cannot repair a diff that has lost its checksums or all its data. */
  private RefusedException incomplete(List<LeftOutDiff> missing) {
    return new RefusedException(
        Refusal.of(RefusalCode.PARTIAL_FAILURE, "some diffs are missing or completely unreadable")
            .attempted("heal %s using data from %s".formatted(volume, work.from()))
            .found(
                "healed: %d blocks of 64 KiB; %s"
                    .formatted(healed, LeftOutDiff.words(missing, Diff::toString)))
            .next(
                "run 'backstay replicate %s --to %s --archive %s', then retry this command"
                    .formatted(volume, self(), work.from())));
  }

  /** The blocks from the other archive that match the stored checksum, by offset. */
  private TreeMap<Long, ByteBuffer> ask(
      long gid, Optional<String> diff, TreeMap<Long, Integer> checksums)
      throws RefusedException, IOException, InterruptedException {
    TreeMap<Long, ByteBuffer> right = new TreeMap<>();
    List<Long> offsets = List.copyOf(checksums.keySet());
    for (int from = 0; from < offsets.size(); from += ReadBlocks.BLOCKS_MAX) {
      List<Long> some =
          offsets.subList(from, Math.min(offsets.size(), from + ReadBlocks.BLOCKS_MAX));
      List<Bytes> blocks = ask(new ReadBlocks(volume, gid, diff, some)).blocks();
      for (int i = 0; i < some.size(); i++) {
        ByteBuffer block = ByteBuffer.wrap(blocks.get(i).toArray());
        received += block.remaining();
        if (block.hasRemaining() && Payload.checksumsOf(block)[0] == checksums.get(some.get(i)))
          right.put(some.get(i), block);
      }
      operation.checkpoint();
    }
    return right;
  }

  private StoredBlocks ask(ReadBlocks wanted)
      throws RefusedException, IOException, InterruptedException {
    return switch (at.parts().servers().call(work.from(), wanted)) {
      case StoredBlocks blocks -> blocks;
      case Reply.Refused refused -> throw new RefusedException(refused.refusal());
      case Reply other ->
          throw new IOException("%s answered with %s".formatted(work.from(), other.words()));
    };
  }

  // ---- diffs

  private void heal(DiffStore diffs, KeptDiff kept)
      throws RefusedException, IOException, InterruptedException {
    Optional<DiffStore.Pin> pinned = diffs.pin(List.of(kept));
    if (pinned.isEmpty()) return;
    try (DiffStore.Pin pin = pinned.get();
        BlockDevice device = pin.open(kept)) {
      DiffSidecar sidecar = pin.sidecar(kept);
      long before = unhealed;
      if (!isSound(device, sidecar)) replace(diffs, kept, device, sidecar);
      if (unhealed == before) at.scrubber().healed(volume, kept);
    } catch (DamagedDiffException e) {
      diffs.leaveOut(kept, e.getMessage());
    }
    compared(kept.fileBytes());
  }

  private boolean isSound(BlockDevice device, DiffSidecar sidecar)
      throws RefusedException, IOException {
    if (device.sizeBytes() < sidecar.fileBytes()) return false;
    DiffChecksums checksums = new DiffChecksums(sidecar);
    try {
      for (int block = 0; offset(block) < sidecar.fileBytes(); block++) {
        operation.checkpoint();
        int expected = checksums.of(block, device::read);
        if (!isRight(device, offset(block), sidecar.fileBytes(), expected)) return false;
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

  private boolean isRight(BlockDevice device, long offset, long fileBytes, int checksum)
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
  private void replace(DiffStore diffs, KeptDiff kept, BlockDevice device, DiffSidecar sidecar)
      throws RefusedException, IOException, InterruptedException {
    at.store().directory(volume).requireRoom(sidecar.fileBytes());
    DiffRepair repair = new DiffRepair(device, sidecar);
    try (BufferPool.Lease lease = at.parts().pool().take();
        DiffDraft draft = diffs.draft(lease.buffer())) {
      for (int block = 0; offset(block) < sidecar.fileBytes(); block += ReadBlocks.BLOCKS_MAX) {
        List<ByteBuffer> blocks = repair.blocks(block, ReadBlocks.BLOCKS_MAX);
        if (repair.lost == 0) for (ByteBuffer one : blocks) draft.write(one);
      }
      if (repair.lost > 0) {
        leave("%d blocks of %s".formatted(repair.lost, kept.diff().fileName()));
        return;
      }
      diffs.heal(kept, draft);
    }
    healed += repair.fetched;
    LOG.info("{}: {} is healed: {} blocks", volume, kept, repair.fetched);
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
    List<ByteBuffer> blocks(int first, int count)
        throws RefusedException, IOException, InterruptedException {
      TreeMap<Long, ByteBuffer> right = new TreeMap<>();
      TreeMap<Long, Integer> damaged = new TreeMap<>();
      for (int block = first;
          block < first + count && offset(block) < sidecar.fileBytes();
          block++) {
        Optional<Integer> expected = expected(block);
        if (expected.isEmpty()) lost++;
        else if (isRight(device, offset(block), sidecar.fileBytes(), expected.get()))
          right.put(offset(block), ByteBuffer.allocate(buffer.remaining()).put(buffer).flip());
        else damaged.put(offset(block), expected.get());
      }
      TreeMap<Long, ByteBuffer> theirs =
          ask(sidecar.end().gid(), Optional.of(sidecar.fileName()), damaged);
      fetched += theirs.size();
      lost += damaged.size() - theirs.size();
      right.putAll(theirs);
      operation.checkpoint();
      return List.copyOf(right.values());
    }

    /** The block's checksum; empty if its table block is damaged at every archive. */
    private Optional<Integer> expected(int block)
        throws RefusedException, IOException, InterruptedException {
      Optional<Integer> needed = checksums.tableBlock(block);
      if (needed.isPresent() && !needed.get().equals(table.getKey()))
        table = Map.entry(needed.get(), blocks(needed.get(), 1));
      if (needed.isPresent() && table.getValue().isEmpty()) return Optional.empty();
      return Optional.of(
          checksums.of(block, (_, into) -> into.put(table.getValue().getFirst().duplicate())));
    }
  }

  // ---- images

  private void heal(Image image) throws RefusedException, IOException, InterruptedException {
    long sizeBytes = image.point().sizeBytes();
    boolean isLost = isLost(image);
    long before = unhealed;
    int named = left.size();
    ImageFiles files =
        isLost
            ? ImageFiles.openToHeal(at.store().directory(volume), image.serial(), sizeBytes)
            : ImageFiles.open(at.store().directory(volume), image.serial(), sizeBytes);
    try (StoredImage stored = new StoredImage(files)) {
      for (long offset = 0; offset < sizeBytes; ) {
        long next = stored.nextData(offset);
        if (next == offset) next = heal(image, files, stored, offset);
        compared(next - offset);
        offset = next;
      }
      files.image().flush();
      files.sidecar().flush();
      if (isLost && unhealed == before) files.sidecar().endHealing();
    } finally {
      if (same.isPresent()) same.get().close();
      same = Optional.empty();
    }
    at.points().lost().lookAgain(volume);
    if (unhealed == before) at.scrubber().healed(volume, image);
    if (!isLost || unhealed == before) return;
    if (at.isReplaced(volume, image)) {
      left.subList(named, left.size()).clear();
      replaced.add(image);
    }
  }

  /**
   * Unrepairable images that a later image has superseded. Their files are quarantined, because the
   * data cannot be verified without checksums.
   */
  List<Image> replaced() {
    return replaced;
  }

  private boolean isLost(Image image) throws IOException {
    try {
      ImageFiles.require(at.store().directory(volume), image);
      return false;
    } catch (CorruptImageException e) {
      LOG.info("{}: {} is created again: {}", volume, image, e.getMessage());
      return true;
    }
  }

  /** Heals the range at this offset, and returns the position to continue from. */
  private long heal(Image image, ImageFiles files, StoredImage stored, long offset)
      throws RefusedException, IOException, InterruptedException {
    long end = Math.min(offset + ImageChunk.RANGE_BYTES, stored.sizeBytes());
    Optional<Sidecar.Entry> entry;
    try {
      entry = stored.stored(offset);
    } catch (CorruptImageException e) {
      if (isReplaced(image, files, offset)) return recordHoles(files, end);
      leave("image %d at byte %d".formatted(image.serial(), offset));
      // Holes can be confirmed only if the other archive has the same point.
      return same.isEmpty() ? nextWritten(files, end, stored.sizeBytes()) : end;
    }
    if (entry.isPresent()) healBlocks(image, files, entry.get(), offset);
    return end;
  }

  /**
   * Records ranges as holes, starting at this offset, until either the other archive or the image
   * file has data. Returns the offset where it stopped.
   */
  private long recordHoles(ImageFiles files, long offset) throws IOException {
    long end = nextWritten(files, offset, same.orElseThrow().zeroesUpTo());
    try (SidecarWriting entries = new SidecarWriting(files.sidecar())) {
      entries.putHoles(
          Math.ceilDiv(offset, ImageChunk.RANGE_BYTES), Math.ceilDiv(end, ImageChunk.RANGE_BYTES));
    }
    return end;
  }

  /** The first range with data in the image file, searching from {@code offset} to the limit. */
  private static long nextWritten(ImageFiles files, long offset, long limit) throws IOException {
    if (offset >= Math.min(limit, files.sizeBytes())) return offset;
    long next = Math.min(limit, files.image().nextData(offset));
    return next >= files.sizeBytes() ? files.sizeBytes() : next - next % ImageChunk.RANGE_BYTES;
  }

  private void healBlocks(Image image, ImageFiles files, Sidecar.Entry entry, long offset)
      throws RefusedException, IOException, InterruptedException {
    TreeMap<Long, Integer> damaged = new TreeMap<>();
    for (int i = 0, next = 0; next < entry.checksums().length; i++) {
      if ((entry.dataBlocks() >>> i & 1) == 0) continue;
      long block = offset + (long) i * Payload.CHECKSUM_BLOCK;
      int expected = entry.checksums()[next++];
      if (!isRight(files.image(), block, files.sizeBytes(), expected)) damaged.put(block, expected);
    }
    if (damaged.isEmpty()) return;
    var right = ask(image.base().begin().gid(), Optional.empty(), damaged);
    right.forEach((at, block) -> LOG.info("{}: healed image {} at offset {}", volume, image, at));
    for (var one : right.entrySet())
      files.image().write(one.getKey(), buffer.clear().put(one.getValue()).flip());
    healed += right.size();
    damaged.keySet().removeAll(right.keySet());
    // A dirty image contains some of the writes made during its transfer, so the images of two
    // archives
    // may differ there.
    boolean mayDiffer = !image.base().begin().equals(image.base().end());
    if (!damaged.isEmpty() && !(mayDiffer && isReplaced(image, files, offset)))
      leave("image %d at byte %s".formatted(image.serial(), damaged.keySet()));
  }

  /** Replaces a range and its checksums from the other archive's copy of the point. */
  private boolean isReplaced(Image image, ImageFiles files, long offset)
      throws RefusedException, IOException, InterruptedException {
    if (same.isEmpty())
      same = SamePoint.find(at.parts(), work.from(), volume, operation.operation(), image);
    if (same.isEmpty()) return false;
    int length = (int) Math.min(ImageChunk.RANGE_BYTES, image.point().sizeBytes() - offset);
    at.store().directory(volume).requireRoom(length);
    BufferPool.Lease lease = at.parts().pool().take();
    ByteBuffer bytes = lease.buffer().clear().limit(length);
    Range range = null;
    try {
      if (!same.get().read(offset, bytes)) return false;
      range = Range.of(offset, bytes.flip(), lease);
    } finally {
      if (!(range instanceof Range.Chunk)) lease.close();
    }
    received += length;
    healed += Payload.blocks(length);
    long number = offset / ImageChunk.RANGE_BYTES;
    DeviceSink sink = new DeviceSink(files.image(), DeviceSink.Before.ANYTHING);
    try (SidecarWriting entries = new SidecarWriting(files.sidecar())) {
      if (range instanceof Range.Chunk(ImageChunk chunk, Payload payload)) {
        try (payload) {
          sink.write(chunk, payload.bytes());
          entries.put(number, chunk, payload.checksums());
        }
      } else {
        sink.zero(offset, length);
        entries.putHoles(number, number + 1);
      }
      // After a power loss, blocks that were not yet durable fail their checksums, so the damage is
      // detected again.
    }
    return true;
  }
}
