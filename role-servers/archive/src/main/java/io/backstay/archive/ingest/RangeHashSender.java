package io.backstay.archive.ingest;

import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.images.RangeChecksums;
import io.backstay.model.Bytes;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.transfer.ImageRange;
import io.backstay.transfer.RangeHash;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the hashes of the stored ranges to the sender of an image, so that the sender can skip
 * ranges that match. Ranges with damaged data or checksums have no hash.
 *
 * <p>Holes are omitted, so the sender simply sends whatever data it has in those ranges. The sender
 * always reports its own holes, so neither side's holes can hide a change.
 *
 * <p>The hash of a range is sent before that range is overwritten. The sender has to buffer the
 * hashes, so they are sent at most {@link #MESSAGES_AHEAD} messages ahead.
 */
final class RangeHashSender implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RangeHashSender.class);

  private static final int RANGES_PER_MESSAGE = 64;

  private static final int MESSAGES_AHEAD = 256;
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private static final int BLOCKS = ImageChunk.RANGE_BYTES / Payload.CHECKSUM_BLOCK;

  private final ServerContext context;
  private final Channel channel;
  private final PointImage image;
  private final HashSource hashSource;
  private final boolean byBlocks;
  private final WakeSignal moved;
  private volatile long position;
  private volatile boolean closed;
  private Thread thread;

  /** What a hash is derived from. */
  private enum HashSource {
    /** The data itself. It is reread because a crash may have left a range partly written. */
    BYTES,
    /** The hash stored in the section's table, if that hash covers exactly this range. */
    STORED
  }

  private RangeHashSender(
      ServerContext context,
      Channel channel,
      PointImage image,
      HashSource hashSource,
      boolean byBlocks) {
    this.byBlocks = byBlocks;
    this.context = context;
    this.channel = channel;
    this.image = image;
    this.hashSource = hashSource;
    this.moved = context.env().newSignal();
  }

  static RangeHashSender ofEarlierPass(
      ServerContext context, Channel channel, Message.ImageResume resume, PointImage image)
      throws IOException, InterruptedException {

    return new RangeHashSender(context, channel, image, HashSource.BYTES, false).begin(resume);
  }

  /**
   * Sends the hashes of a point.
   *
   * @param image closed when this object is closed
   * @param byBlocks whether to compare individual blocks within a range that differs
   * @param isSuspect whether there is known damage, in which case all data is read
   */
  static RangeHashSender ofPoint(
      ServerContext context,
      Channel channel,
      Message.ImageResume resume,
      PointImage image,
      boolean byBlocks,
      boolean isSuspect)
      throws IOException, InterruptedException {
    HashSource hashSource = isSuspect ? HashSource.BYTES : HashSource.STORED;
    return new RangeHashSender(context, channel, image, hashSource, byBlocks).begin(resume);
  }

  /**
   * Sends the hashes of a seed file, which already contains most of the image.
   *
   * @param seed closed when this object is closed
   */
  static RangeHashSender ofSeed(
      ServerContext context, Channel channel, Message.ImageResume resume, SeedFile seed)
      throws IOException, InterruptedException {
    return new RangeHashSender(context, channel, seed, HashSource.BYTES, false).begin(resume);
  }

  /** Reports the sender's position, which limits how far ahead hashes are sent. */
  void onSenderProgress(long offset) {
    position = offset;
    moved.signal();
  }

  /** Sends {@code resume} before the first hash. */
  private RangeHashSender begin(Message.ImageResume resume)
      throws IOException, InterruptedException {
    boolean sent = false;
    try {
      channel.send(Frame.of(resume));
      sent = true;
    } finally {
      if (!sent) image.close();
    }
    position = resume.offset();
    thread =
        context
            .env()
            .startVirtualThread("hashes", () -> run(resume.offset(), resume.compareBelow()));
    return this;
  }

  private void run(long from, long below) {
    try {
      long step = (long) RANGES_PER_MESSAGE * ImageChunk.RANGE_BYTES;
      ArrayDeque<Long> ends = new ArrayDeque<>();
      for (long at = from; at < below && !closed; ) {
        long data = nextData(at, below);
        if (data > at) {
          at = data;
        } else {
          long end = Math.min(at + step, below);
          channel.send(Frame.of(hashes(at, end)));
          ends.add(end);
          awaitSender(ends);
          at = end;
        }
        at = Math.max(at, position);
      }
      boolean endsWithHole = ends.isEmpty() || ends.getLast() < below;
      if (endsWithHole && !closed) channel.send(Frame.of(hashes(below, below)));
    } catch (IOException | RuntimeException e) {
      LOG.info("stopped comparing with the stored data: {}", e.toString());
      channel.close();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private long nextData(long at, long below) throws IOException {
    try {
      return image.nextDataOffset(at, Math.min(below, at + PointImage.SCAN_BYTES));
    } catch (CorruptImageException e) {
      return at;
    }
  }

  /**
   * @param ends the end offsets of the messages that the sender may still need
   */
  private void awaitSender(ArrayDeque<Long> ends) throws InterruptedException {
    if (ends.size() < MESSAGES_AHEAD) return;
    long oldest = ends.remove();
    while (position < oldest && !closed) moved.await(POLL_INTERVAL);
  }

  private Message.ImageHashes hashes(long from, long end) throws IOException, InterruptedException {
    int ranges = (int) ((end - from + ImageChunk.RANGE_BYTES - 1) / ImageChunk.RANGE_BYTES);
    ByteBuffer hashes = ByteBuffer.allocate(ImageChunk.HASH_BYTES * ranges);
    ByteBuffer checksums = ByteBuffer.allocate(byBlocks ? BLOCKS * Integer.BYTES * ranges : 0);
    for (long at = from; at < end; at += ImageChunk.RANGE_BYTES) {
      RangeChecksums range = range(at);
      hashes.put(range.sourceHash().toArray());
      for (int i = 0, next = 0; i < BLOCKS && byBlocks; i++)
        checksums.putInt((range.dataBlocks() >>> i & 1) == 0 ? 0 : range.checksums()[next++]);
    }
    return new Message.ImageHashes(from, Bytes.of(hashes.array()), Bytes.of(checksums.array()));
  }

  private RangeChecksums range(long at) throws IOException, InterruptedException {
    try {
      if (image.nextDataOffset(at, Math.min(image.sizeBytes(), at + ImageChunk.RANGE_BYTES)) > at)
        return RangeChecksums.EMPTY;
      if (hashSource == HashSource.STORED) {
        Optional<RangeChecksums> stored = image.storedChecksums(at);
        if (stored.isPresent()) return stored.get();
      }
      return switch (image.read(at, context.bufferPool().acquire())) {
        case ImageRange.Chunk data -> {
          try (var payload = data.payload()) {
            yield new RangeChecksums(
                data.chunk().dataBlocks(),
                payload.checksums(),
                RangeHash.of(data.chunk(), payload.bytes()));
          }
        }
        case ImageRange.Zeroes _ -> RangeChecksums.EMPTY;
        case ImageRange.Unchanged unchanged ->
            throw new IllegalStateException("unexpected range in a stored image: " + unchanged);
      };
    } catch (CorruptImageException e) {
      return RangeChecksums.EMPTY;
    }
  }

  @Override
  public void close() throws IOException {
    closed = true;
    moved.signal();
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    image.close();
  }
}
