package io.backstay.archive.retention;

import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.images.Applying;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.SidecarWriting;
import io.backstay.archive.images.StoredImage;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.server.RoleParts;
import io.backstay.transfer.Range;
import io.backstay.volume.RunningOperation;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes diffs into an image, in place (rule X9).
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
final class ApplyRun {
  /** Number of ranges that are written between two flushes: at most 256 MiB. */
  private static final int RANGES_AT_ONCE = 256;

  interface Progress {
    void record(long doneBytes, long begunBytes) throws IOException;
  }

  private final RoleParts parts;
  private final Applying applying;
  private final ImageFiles files;
  private final StoredImage image;
  private final DiffLayer diffs;
  private final Progress progress;

  /** The changes whose data is not durable yet, in address order. */
  private final List<Evidence> unrecorded = new ArrayList<>();

  private sealed interface Evidence {}

  @SuppressWarnings("ArrayRecordComponent") // never compared, never shared
  private record Checksums(ImageChunk chunk, int[] checksums) implements Evidence {}

  private record Holes(long offset, long end) implements Evidence {}

  /** One range, or consecutive ranges zeroed by the diffs. Both ends are multiples of 1 MiB. */
  private record Change(long offset, long end) {}

  ApplyRun(RoleParts parts, Image image, ImageFiles files, DiffLayer diffs, Progress progress) {
    this.parts = parts;
    this.applying = image.applying().orElseThrow();
    this.files = files;
    this.image = new StoredImage(files);
    this.diffs = diffs;
    this.progress = progress;
  }

  /**
   * All data is durable when this returns. Only the final metadata update remains.
   *
   * @return number of data bytes in the new image
   */
  long run(RunningOperation operation) throws RefusedException, IOException, InterruptedException {
    operation.step("applying", applying.sizeBytes());
    operation.beginAt(applying.doneBytes());
    parts.requireRedundancy();
    // Verify the new data before making the first change to the image.
    if (applying.begunBytes() == 0) diffs.compareAll();
    makeRoom();
    long begun = applying.begunBytes();
    List<Change> batch = batch(applying.doneBytes());
    while (!batch.isEmpty()) {
      operation.checkpoint();
      parts.requireRedundancy();
      long end = batch.getLast().end();
      if (end > begun) {
        begun = end;
        progress.record(batch.getFirst().offset(), begun);
      }
      for (Change change : batch) {
        if (change.end() - change.offset() > ImageChunk.RANGE_BYTES) erase(change);
        else rewrite(change.offset(), operation);
      }
      record();
      operation.durable(Math.min(end, applying.sizeBytes()));
      batch = batch(end);
    }
    files.sidecar().grow(applying.sizeBytes());
    files.sidecar().flush();
    return files.sidecar().storedBytes(applying.sizeBytes());
  }

  /** Extends the image to the volume's size at the target cut. The new part is zeroed first. */
  private void makeRoom() throws IOException {
    if (applying.sizeBytes() == image.sizeBytes()) return;
    files.sidecar().makeRoom(applying.sizeBytes());
    // New ranges get all their data from the diffs, so mark the unfinished ones as holes.
    try (SidecarWriting entries = new SidecarWriting(files.sidecar())) {
      entries.putHoles(
          ranges(Math.max(image.sizeBytes(), applying.doneBytes())), ranges(applying.sizeBytes()));
    }
    files.sidecar().flush();
    if (files.image().remeasure() < applying.sizeBytes())
      files.image().extend(applying.sizeBytes());
    files.image().flush();
  }

  private long next(long at) throws IOException {
    long held = diffs.nextHeld(at).orElse(applying.sizeBytes());
    // The last range of the image changes if it gets longer.
    boolean grows = applying.sizeBytes() > image.sizeBytes() && at < image.sizeBytes();
    boolean isShort = image.sizeBytes() % ImageChunk.RANGE_BYTES != 0;
    long next = grows && isShort ? Math.min(held, image.sizeBytes()) : held;
    return Math.max(at, next - next % ImageChunk.RANGE_BYTES);
  }

  private List<Change> batch(long from) throws IOException {
    List<Change> batch = new ArrayList<>();
    long at = next(from);
    while (at < applying.sizeBytes() && batch.size() < RANGES_AT_ONCE) {
      long zeroes = Math.min(diffs.endOfZeroes(at), applying.sizeBytes());
      long end = Math.max(at + ImageChunk.RANGE_BYTES, zeroes - zeroes % ImageChunk.RANGE_BYTES);
      batch.add(new Change(at, end));
      at = next(end);
    }
    return batch;
  }

  private void erase(Change change) throws IOException {
    files.image().zero(change.offset(), change.end() - change.offset());
    unrecorded.add(new Holes(change.offset(), change.end()));
  }

  private void rewrite(long offset, RunningOperation operation)
      throws IOException, InterruptedException {
    int length = (int) Math.min(ImageChunk.RANGE_BYTES, applying.sizeBytes() - offset);
    DiffLayer.Overlay overlay = diffs.over(offset, length);
    BufferPool.Lease lease = parts.pool().take();
    Range range;
    boolean kept = false;
    try {
      ByteBuffer bytes = lease.buffer().clear().limit(length);
      try (DiffLayer.Fetch _ = overlay.fetch(parts.time())) {
        image.readInto(offset, bytes, ~overlay.covered(), unsure(offset, overlay));
      }
      overlay.putInto(bytes);
      range = Range.of(offset, bytes, lease);
      kept = range instanceof Range.Chunk;
    } finally {
      if (!kept) lease.close();
    }
    switch (range) {
      case Range.Chunk(ImageChunk chunk, Payload payload) -> {
        try (payload) {
          write(chunk, payload.bytes(), overlay.touched());
          unrecorded.add(new Checksums(chunk, payload.checksums()));
          operation.moved(offset + length, payload.sizeBytes());
        }
      }
      case Range.Zeroes zeroes -> {
        if (!overlay.isEmpty()) files.image().zero(offset, length);
        unrecorded.add(new Holes(offset, offset + length));
      }
      case Range.Kept other -> throw new IllegalStateException("composed " + other);
    }
  }

  private int unsure(long offset, DiffLayer.Overlay overlay) {
    boolean mayBeHalfDone = offset >= applying.doneBytes() && offset < applying.begunBytes();
    if (!mayBeHalfDone) return 0;
    boolean grows =
        applying.sizeBytes() > image.sizeBytes()
            && offset + ImageChunk.RANGE_BYTES > image.sizeBytes();
    return grows ? ~0 : overlay.touched();
  }

  /** Writes the blocks that the diffs change, coalescing adjacent ones. */
  private void write(ImageChunk chunk, ByteBuffer data, int touched) throws IOException {
    BlockDevice device = files.image();
    int blocks = Payload.blocks(chunk.lengthBytes());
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
    try (SidecarWriting entries = new SidecarWriting(files.sidecar())) {
      for (Evidence one : unrecorded) {
        switch (one) {
          case Checksums(ImageChunk chunk, int[] checksums) ->
              entries.put(ranges(chunk.offset()), chunk, checksums);
          case Holes(long offset, long end) -> entries.putHoles(ranges(offset), ranges(end));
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
