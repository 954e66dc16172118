package io.backstay.archive.images;

import io.backstay.platform.ChangeStamp;
import io.backstay.wire.Message;
import java.time.Instant;
import java.util.Optional;

/**
 * An image whose transfer is not complete. It belongs to the volume, not to a run.
 *
 * @param serial the number used in its file names
 * @param id see {@link ImageRef#id}
 * @param operation the operation that is currently sending it
 * @param stamp the source's change stamp when reading started; only a transfer with the same stamp
 *     may resume the image
 * @param durable all data before this offset is durable
 * @param storedBytes size of the durable data, excluding zeroes
 * @param begun when reading started; for a plain volume, this is the point's time
 * @param origin the session and the start cut; logged volumes only
 * @param olderBelow end of the data from an earlier attempt; data after {@code durable} is kept
 *     only if it matches the source
 */
public record PartialImage(
    long serial,
    long id,
    String operation,
    long sizeBytes,
    ChangeStamp stamp,
    long durable,
    long storedBytes,
    Instant begun,
    Optional<Message.ImageLogStart> origin,
    long olderBelow) {

  /** The first pass, without any data yet. */
  public static PartialImage initial(long serial, long id, Message.OpenImage open, Instant now) {
    return new PartialImage(
        serial,
        id,
        open.operation(),
        open.sizeBytes(),
        open.stamp(),
        0,
        0,
        open.frozenAt().orElse(now),
        open.logOrigin(),
        0L);
  }

  public ImageRef ref() {
    return new ImageRef(serial, id, sizeBytes);
  }

  PartialImage withProgress(String newOperation, long newDurable, long newStoredBytes) {
    return new PartialImage(
        serial,
        id,
        newOperation,
        sizeBytes,
        stamp,
        newDurable,
        newStoredBytes,
        begun,
        origin,
        olderBelow);
  }

  /**
   * Starts a new pass because the log of the previous pass was discarded. The existing data must be
   * compared again.
   */
  public PartialImage nextPass(Message.OpenImage open, Instant now) {
    return new PartialImage(
        serial,
        id,
        open.operation(),
        sizeBytes,
        open.stamp(),
        0,
        0,
        now,
        open.logOrigin(),
        Math.max(olderBelow, durable));
  }
}
