package io.backstay.archive.repair;

import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.PointImage;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.WorkResult;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.NoSpaceException;
import io.backstay.server.ServerContext;
import io.backstay.transfer.LocalImageCopier;
import io.backstay.transfer.ReadBackVerifyingSink;
import io.backstay.transfer.TransferListener;
import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.time.Duration;

/**
 * Restores a point to a file in the archive's own directory, reads the file back and deletes it.
 * Only drills use this file name. After a crash, the next attempt replaces the file and starts
 * over, so the timing always covers a complete restore.
 */
public final class RestoreDrillRunner {
  static final String FILE = "drill.raw";

  private final ServerContext context;
  private final Directory directory;
  private final Point point;

  /**
   * @param directory the volume's directory, or its cache if the archive has a pool
   */
  public RestoreDrillRunner(ServerContext context, Directory directory, Point point) {
    this.context = context;
    this.directory = directory;
    this.point = point;
  }

  public WorkResult.Drilled run(RunningOperation operation, PointImage image)
      throws BackstayException, IOException, InterruptedException {
    long begun = context.env().nanoTime();
    operation.setStep("restoring to a scratch file", image.sizeBytes());
    operation.beginAttemptAtOffset(0);
    try {
      // Delete the file of an earlier attempt first, to free the space that this attempt needs.
      directory.delete(FILE);
      directory.requireSpace(dataBytes(image));
      restore(operation, image);
    } catch (NoSpaceException e) {
      throw ErrorCode.TOO_SMALL
          .exception("there is not enough space for a second copy of the volume")
          .attempted(attempted(operation))
          .found(e.getMessage())
          .next("free some space, or add --archive NAME to use another archive");
    } catch (CorruptImageException e) {
      throw ErrorCode.VERIFICATION_FAILED
          .exception("point %d is damaged".formatted(point.gid()))
          .attempted(attempted(operation))
          .found(e.getMessage())
          .next("backstay repair start " + operation.volume());
    } finally {
      directory.delete(FILE);
    }
    Duration age = Duration.between(point.unchangedUntil(), operation.ledgerEntry().started());
    return new WorkResult.Drilled(
        point.gid(),
        context.config().host(),
        context.release(),
        Math.max(0, age.toMillis()) / 1000.0,
        image.sizeBytes(),
        (context.env().nanoTime() - begun) / 1e9);
  }

  private void restore(RunningOperation operation, PointImage image)
      throws BackstayException, IOException, InterruptedException {
    try (BlockDevice device = directory.createDevice(FILE, image.sizeBytes())) {
      new LocalImageCopier(context.env(), context.bufferPool(), context.config().transfers())
          .copy(
              new PointVerifier.HashCheckingSource(image),
              new ReadBackVerifyingSink(device, TransferListener.NONE),
              0,
              operation,
              0);
    }
  }

  private static long dataBytes(PointImage image) throws IOException {
    long bytes = 0;
    long end = image.sizeBytes();
    for (long at = 0; (at = image.nextDataOffset(at, end)) < end; at += ImageChunk.RANGE_BYTES)
      bytes += ImageChunk.RANGE_BYTES;
    return bytes;
  }

  private String attempted(RunningOperation operation) {
    return "restore %s at gid %d to a scratch file".formatted(operation.volume(), point.gid());
  }
}
