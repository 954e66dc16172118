package io.backstay.archive.repair;

import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.PointImage;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.BufferPool;
import io.backstay.server.RoleParts;
import io.backstay.transfer.Range;
import io.backstay.transfer.RangeHash;
import io.backstay.transfer.RangeSource;
import io.backstay.transfer.RangeWalk;
import io.backstay.volume.RunningOperation;
import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads a whole image and compares each block with its stored checksum, and each range with the
 * hash that was computed at the source (rule L10). This proves that a restore returns the data that
 * the source had.
 */
public final class VerifyRun {

  private static final int NAMED_MAX = 100;

  private final RoleParts parts;
  private final Work.Verify work;

  public VerifyRun(RoleParts parts, Work.Verify work) {
    this.parts = parts;
    this.work = work;
  }

  public WorkResult.Verified verify(RunningOperation operation, PointImage image)
      throws RefusedException, IOException, InterruptedException {
    operation.step("reading and comparing", image.sizeBytes());
    operation.beginAt(0);
    RangeWalk walk = new RangeWalk(parts.time(), parts.pool(), operation, work.bytesPerSecondMax());
    Proving proving = new Proving(image);
    List<Long> damaged = new ArrayList<>();
    String first = "";
    for (long from = 0; from < image.sizeBytes() && damaged.size() < NAMED_MAX; ) {
      try {
        from = walk.walk(proving, from);
      } catch (CorruptImageException e) {
        if (damaged.isEmpty()) first = e.getMessage();
        damaged.add(e.offset());
        from = e.offset() - e.offset() % ImageChunk.RANGE_BYTES + ImageChunk.RANGE_BYTES;
      }
    }
    if (!damaged.isEmpty()) {
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.VERIFICATION_FAILED,
                  "point %d of %s is damaged in %d places"
                      .formatted(work.gid(), operation.volume(), damaged.size()))
              .attempted(
                  "verify %d bytes against their checksums and the source's hashes"
                      .formatted(image.sizeBytes()))
              .found("damage at byte %s: %s".formatted(damaged, first))
              .next(
                  "to repair the damage from another archive: backstay repair start %s; undamaged points can still be restored"
                      .formatted(operation.volume())));
    }
    return new WorkResult.Verified(work.gid(), image.sizeBytes(), operation.seconds());
  }

  /** Compares each range with the source's hash. Runs in parallel, on the reading threads. */
  record Proving(PointImage image) implements RangeSource {
    @Override
    public long sizeBytes() {
      return image.sizeBytes();
    }

    @Override
    public long nextData(long offset) throws IOException {
      return image.nextData(offset);
    }

    @Override
    public Range read(long offset, BufferPool.Lease lease) throws IOException {
      Range range = image.read(offset, lease);
      if (range instanceof Range.Chunk data
          && !RangeHash.of(data.chunk(), data.payload().bytes())
              .equals(data.chunk().sourceHash())) {
        data.payload().close();
        throw new CorruptImageException(offset, "the data differs from the source");
      }
      return range;
    }
  }
}
