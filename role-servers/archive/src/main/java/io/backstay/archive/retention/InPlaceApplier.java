package io.backstay.archive.retention;

import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.images.ApplyProgress;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.SidecarWriter;
import io.backstay.archive.images.StoredImageReader;
import io.backstay.model.BackstayException;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.server.ServerContext;
import io.backstay.transfer.ImageRange;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes diffs into an image, in place.
 *
 * <p><b>Order.</b> First, the metadata records the offset up to which the image is about to be
 * changed. Then the data is written and flushed, followed by its checksums. Only then does the
 * metadata record this part as done. These steps are repeated for a few hundred ranges at a time.
 * After a crash, the work resumes from the last recorded part; the diffs are kept until the whole
 * image is done.
 *
 * <p>If a diff changes only part of a block, the rest is taken from the image and verified against
 * its checksum. Ranges that were being written during a crash are not verified, because their
 * checksums may be old or new.
 */
final class InPlaceApplier {
  /** Number of ranges that are written between two flushes: at most 256 MiB. */
  private static final int RANGES_PER_BATCH = 256;

  interface ProgressRecorder {
    void record(long doneBytes, long begunBytes) throws IOException;
  }

  private final ServerContext context;
  private final ApplyProgress applying;
  private final ImageFiles files;
  private final StoredImageReader image;
  private final DiffLayer diffs;
  private final ProgressRecorder progress;

  /** The changes whose data is not durable yet, in address order. */
  private final List<SidecarUpdate> unrecorded = new ArrayList<>();

  private sealed interface SidecarUpdate {}

  @SuppressWarnings("ArrayRecordComponent") // never compared, never shared
  private record ChecksumUpdate(ImageChunk chunk, int[] checksums) implements SidecarUpdate {}

  private record HoleUpdate(long offset, long end) implements SidecarUpdate {}

  /** One range, or consecutive ranges zeroed by the diffs. Both ends are multiples of 1 MiB. */
  private record ChangedRange(long offset, long end) {}

  InPlaceApplier(
      ServerContext context,
      ImageRecord image,
      ImageFiles files,
      DiffLayer diffs,
      ProgressRecorder progress) {
    this.context = context;
    this.applying = image.applying().orElseThrow();
    this.files = files;
    this.image = new StoredImageReader(files);
    this.diffs = diffs;
    this.progress = progress;
  }

  /**
   * All data is durable when this returns. Only the final metadata update remains.
   *
   * @return number of data bytes in the new image
   */
  long run(RunningOperation operation) throws BackstayException, IOException, InterruptedException {
    operation.setStep("applying", applying.sizeBytes());
    operation.beginAttemptAtOffset(applying.doneBytes());
    context.requireRedundancy();
    // Verify the new data before making the first change to the image.
    if (applying.begunBytes() == 0) diffs.verifyAll();
    ensureCapacity();
    long begun = applying.begunBytes();
    List<ChangedRange> batch = nextBatch(applying.doneBytes());
    while (!batch.isEmpty()) {
      operation.throwIfStopped();
      context.requireRedundancy();
      long end = batch.getLast().end();
      if (end > begun) {
        begun = end;
        progress.record(batch.getFirst().offset(), begun);
      }
      for (ChangedRange change : batch) {
        if (change.end() - change.offset() > ImageChunk.RANGE_BYTES) erase(change);
        else rewrite(change.offset(), operation);
      }
      record();
      operation.onDurable(Math.min(end, applying.sizeBytes()));
      batch = nextBatch(end);
    }
    files.sidecar().growRecordedImageSize(applying.sizeBytes());
    files.sidecar().flush();
    return files.sidecar().countImageDataBytes(applying.sizeBytes());
  }

  /** Extends the image to the volume's size at the target cut. The new part is zeroed first. */
  private void ensureCapacity() throws IOException {
    if (applying.sizeBytes() == image.sizeBytes()) return;
    files.sidecar().ensureCapacity(applying.sizeBytes());
    // New ranges get all their data from the diffs, so mark the unfinished ones as holes.
    try (SidecarWriter entries = new SidecarWriter(files.sidecar())) {
      entries.putHoles(
          ranges(Math.max(image.sizeBytes(), applying.doneBytes())), ranges(applying.sizeBytes()));
    }
    files.sidecar().flush();
    if (files.image().refreshSize() < applying.sizeBytes())
      files.image().extend(applying.sizeBytes());
    files.image().flush();
  }

  private long next(long at) throws IOException {
    long held = diffs.nextCoveredOffset(at).orElse(applying.sizeBytes());
    // The last range of the image changes if it gets longer.
    boolean grows = applying.sizeBytes() > image.sizeBytes() && at < image.sizeBytes();
    boolean isShort = image.sizeBytes() % ImageChunk.RANGE_BYTES != 0;
    long next = grows && isShort ? Math.min(held, image.sizeBytes()) : held;
    return Math.max(at, next - next % ImageChunk.RANGE_BYTES);
  }

  private List<ChangedRange> nextBatch(long from) throws IOException {
    List<ChangedRange> batch = new ArrayList<>();
    long at = next(from);
    while (at < applying.sizeBytes() && batch.size() < RANGES_PER_BATCH) {
      long zeroes = Math.min(diffs.endOfZeroes(at), applying.sizeBytes());
      long end = Math.max(at + ImageChunk.RANGE_BYTES, zeroes - zeroes % ImageChunk.RANGE_BYTES);
      batch.add(new ChangedRange(at, end));
      at = next(end);
    }
    return batch;
  }

  private void erase(ChangedRange change) throws IOException {
    files.image().zero(change.offset(), change.end() - change.offset());
    unrecorded.add(new HoleUpdate(change.offset(), change.end()));
  }

  private void rewrite(long offset, RunningOperation operation)
      throws IOException, InterruptedException {
    int length = (int) Math.min(ImageChunk.RANGE_BYTES, applying.sizeBytes() - offset);
    DiffLayer.Overlay overlay = diffs.overlayForRange(offset, length);
    BufferPool.Lease lease = context.bufferPool().acquire();
    ImageRange range;
    boolean leaseTransferred = false;
    try {
      ByteBuffer bytes = lease.buffer().clear().limit(length);
      try (DiffLayer.Prefetch _ = overlay.prefetch(context.env())) {
        image.readInto(
            offset, bytes, ~overlay.fullyCoveredBlockMask(), rewrittenMask(offset, overlay));
      }
      overlay.copyInto(bytes);
      range = ImageRange.of(offset, bytes, lease);
      leaseTransferred = range instanceof ImageRange.Chunk;
    } finally {
      if (!leaseTransferred) lease.close();
    }
    switch (range) {
      case ImageRange.Chunk(ImageChunk chunk, Payload payload) -> {
        try (payload) {
          write(chunk, payload.bytes(), overlay.touchedBlockMask());
          unrecorded.add(new ChecksumUpdate(chunk, payload.checksums()));
          operation.onTransferred(offset + length, payload.sizeBytes());
        }
      }
      case ImageRange.Zeroes zeroes -> {
        if (!overlay.isEmpty()) files.image().zero(offset, length);
        unrecorded.add(new HoleUpdate(offset, offset + length));
      }
      case ImageRange.Unchanged other -> throw new IllegalStateException("composed " + other);
    }
  }

  private int rewrittenMask(long offset, DiffLayer.Overlay overlay) {
    boolean mayBeHalfDone = offset >= applying.doneBytes() && offset < applying.begunBytes();
    if (!mayBeHalfDone) return 0;
    boolean grows =
        applying.sizeBytes() > image.sizeBytes()
            && offset + ImageChunk.RANGE_BYTES > image.sizeBytes();
    return grows ? ~0 : overlay.touchedBlockMask();
  }

  /** Writes the blocks that the diffs change, coalescing adjacent ones. */
  private void write(ImageChunk chunk, ByteBuffer data, int touched) throws IOException {
    BlockDevice device = files.image();
    int blocks = Payload.blockCount(chunk.lengthBytes());
    for (int i = 0; i < blocks; ) {
      int end = i + 1;
      while (end < blocks
          && isSet(touched, end) == isSet(touched, i)
          && isSet(chunk.dataBlocks(), end) == isSet(chunk.dataBlocks(), i)) end++;
      int from = i * Payload.CHECKSUM_BLOCK;
      int length = Math.min(end * Payload.CHECKSUM_BLOCK, chunk.lengthBytes()) - from;
      if (isSet(touched, i) && isSet(chunk.dataBlocks(), i)) {
        int before = Integer.bitCount(chunk.dataBlocks() & (1 << i) - 1) * Payload.CHECKSUM_BLOCK;
        device.write(chunk.offset() + from, data.slice(data.position() + before, length));
      } else if (isSet(touched, i)) {
        device.zero(chunk.offset() + from, length);
      }
      i = end;
    }
  }

  private static boolean isSet(int mask, int block) {
    return (mask >>> block & 1) == 1;
  }

  /** Flushes the data before writing any of its checksums. */
  private void record() throws IOException {
    files.image().flush();
    try (SidecarWriter entries = new SidecarWriter(files.sidecar())) {
      for (SidecarUpdate update : unrecorded) {
        switch (update) {
          case ChecksumUpdate(ImageChunk chunk, int[] checksums) ->
              entries.putRange(ranges(chunk.offset()), chunk, checksums);
          case HoleUpdate(long offset, long end) -> entries.putHoles(ranges(offset), ranges(end));
        }
      }
    }
    files.sidecar().flush();
    unrecorded.clear();
  }

  private static long ranges(long bytes) {
    return Math.ceilDiv(bytes, ImageChunk.RANGE_BYTES);
  }
}
