package io.backstay.archive.repair;

import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.PointImage;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BufferPool;
import io.backstay.server.ServerContext;
import io.backstay.transfer.ImageRange;
import io.backstay.transfer.ImageReadVerifier;
import io.backstay.transfer.RangeHash;
import io.backstay.transfer.RangeSource;
import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads a whole image and compares each block with its stored checksum, and each range with the
 * hash that was computed at the source. This proves that a restore returns the data that the source
 * had.
 */
public final class PointVerifier {

  private static final int NAMED_MAX = 100;

  private final ServerContext context;
  private final Work.Verify work;

  public PointVerifier(ServerContext context, Work.Verify work) {
    this.context = context;
    this.work = work;
  }

  public WorkResult.Verified verify(RunningOperation operation, PointImage image)
      throws BackstayException, IOException, InterruptedException {
    operation.setStep("reading and comparing", image.sizeBytes());
    operation.beginAttemptAtOffset(0);
    ImageReadVerifier walk =
        new ImageReadVerifier(
            context.env(), context.bufferPool(), operation, work.bytesPerSecondMax());
    HashCheckingSource checked = new HashCheckingSource(image);
    List<Long> damaged = new ArrayList<>();
    String first = "";
    for (long from = 0; from < image.sizeBytes() && damaged.size() < NAMED_MAX; ) {
      try {
        from = walk.scan(checked, from);
      } catch (CorruptImageException e) {
        if (damaged.isEmpty()) first = e.getMessage();
        damaged.add(e.offset());
        from = e.offset() - e.offset() % ImageChunk.RANGE_BYTES + ImageChunk.RANGE_BYTES;
      }
    }
    if (!damaged.isEmpty()) {
      throw ErrorCode.VERIFICATION_FAILED
          .exception(
              "point %d of %s is damaged in %d places"
                  .formatted(work.gid(), operation.volume(), damaged.size()))
          .attempted(
              "verify %d bytes against their checksums and the source's hashes"
                  .formatted(image.sizeBytes()))
          .found("damage at byte %s: %s".formatted(damaged, first))
          .next(
              "to repair the damage from another archive: backstay repair start %s; undamaged points can still be restored"
                  .formatted(operation.volume()));
    }
    return new WorkResult.Verified(work.gid(), image.sizeBytes(), operation.elapsedSeconds());
  }

  /** Compares each range with the source's hash. Runs in parallel, on the reading threads. */
  static final class HashCheckingSource implements RangeSource {
    private final PointImage image;

    HashCheckingSource(PointImage image) {
      this.image = image;
    }

    @Override
    public long sizeBytes() {
      return image.sizeBytes();
    }

    @Override
    public long nextDataOffset(long offset) throws IOException {
      return image.nextDataOffset(offset);
    }

    @Override
    public ImageRange read(long offset, BufferPool.Lease lease) throws IOException {
      ImageRange range = image.read(offset, lease);
      if (range instanceof ImageRange.Chunk data
          && !RangeHash.of(data.chunk(), data.payload().bytes())
              .equals(data.chunk().sourceHash())) {
        data.payload().close();
        throw new CorruptImageException(offset, "the data differs from the source");
      }
      return range;
    }
  }
}
