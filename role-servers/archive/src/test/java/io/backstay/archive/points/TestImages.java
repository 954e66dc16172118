package io.backstay.archive.points;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageFixture;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.ingest.ImageSink;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BufferPool;
import io.backstay.platform.ChangeStamp;
import io.backstay.transfer.ImageRange;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.Objects;
import java.util.Optional;
import java.util.function.LongFunction;

/** Stores images as a full backup of a logged volume does. */
public final class TestImages {
  private TestImages() {}

  /**
   * @param ranges the content of the range of 1 MiB at an offset; the last one may be shorter
   */
  public static void add(
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      String volume,
      ImageCutInterval cuts,
      long sizeBytes,
      LongFunction<byte[]> ranges)
      throws IOException, InterruptedException {
    long serial = store.get(volume).nextSerial();
    ImageStore images = ImageFixture.storeWithoutCompressionBudget(Objects.hash(volume, serial));
    String operation = "backup-" + serial;
    Message.ImageLogStart origin = new Message.ImageLogStart(cuts.session(), cuts.begin());
    PartialImage partial =
        PartialImage.initial(
            serial,
            images.newId(),
            new Message.OpenImage(
                operation,
                volume,
                1,
                sizeBytes,
                ChangeStamp.UNKNOWN,
                new ImageSource.Logged(origin),
                Optional.empty()),
            cuts.begin().time());
    ImageFiles files = ImageFiles.create(store.ensureVolumeDirectory(volume), partial.ref());
    store.update(
        volume, before -> before.withPendingSession(cuts.session()).withPartialImage(partial));
    long stored = write(images, files, sizeBytes, ranges);
    Cut last = cuts.end();
    boolean isClean = cuts.begin().equals(last);
    Point point =
        new Point(
            last.gid(),
            last.time(),
            Optional.empty(),
            isClean,
            sizeBytes,
            stored,
            Point.ConsistencyProof.FROZEN);
    store.update(
        volume,
        before ->
            before.withCommittedImage(new ImageRecord(partial.ref(), operation, point, cuts)));
  }

  private static long write(
      ImageStore images, ImageFiles files, long sizeBytes, LongFunction<byte[]> ranges)
      throws IOException, InterruptedException {
    BufferPool pool = new BufferPool(1, Message.ImageChunk.RANGE_BYTES);
    try (ImageSink sink = new ImageSink(images, files, 0, (_, _) -> {})) {
      for (long at = 0; at < sizeBytes; at += Message.ImageChunk.RANGE_BYTES) {
        BufferPool.Lease lease = pool.acquire();
        switch (ImageRange.of(at, lease.buffer().clear().put(ranges.apply(at)).flip(), lease)) {
          case ImageRange.Chunk(Message.ImageChunk chunk, var payload) -> {
            sink.write(chunk, payload.checksums(), payload.bytes());
            payload.close();
          }
          case ImageRange.Zeroes zeroes -> {
            sink.zero(zeroes.offset(), zeroes.lengthBytes());
            lease.close();
          }
          case ImageRange.Unchanged unchanged -> throw new IllegalStateException();
        }
      }
      sink.makeDurable(sizeBytes);
      return sink.storedBytes();
    }
  }
}
