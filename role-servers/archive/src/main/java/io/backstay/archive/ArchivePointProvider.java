package io.backstay.archive;

import io.backstay.archive.export.PointProvider;
import io.backstay.archive.export.PointReader;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.PointResolver;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;

/** Gives the exports access to the points of an archive. */
final class ArchivePointProvider implements PointProvider {
  private static final int RANGE_BYTES = ImageChunk.RANGE_BYTES;

  /** The hold does not expire; it is released when the export is closed. */
  private static final Duration HOLD_DURATION = Duration.ofDays(36_500);

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final PointResolver points;

  ArchivePointProvider(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      PointResolver points) {
    this.context = context;
    this.store = store;
    this.points = points;
  }

  @Override
  public void hold(String volume, long gid, String holder) throws BackstayException, IOException {
    store.updateOrRefuse(
        volume,
        before -> {
          require(before, gid);
          return before.withHold(
              new Hold(holder, gid, context.holdClock().now().plus(HOLD_DURATION)));
        });
  }

  @Override
  public List<HeldPoint> listHolds(String holderPrefix) {
    return store.all().stream()
        .flatMap(volume ->
            volume.holds().stream()
                .filter(hold -> hold.operation().startsWith(holderPrefix))
                .map(hold ->
                    new HeldPoint(
                        volume.volume(),
                        hold.gid(),
                        hold.operation(),
                        hold.expiry().minus(HOLD_DURATION))))
        .toList();
  }

  @Override
  public void releaseHold(String volume, String holder) throws IOException {
    store.update(volume, before -> before.withoutHold(holder));
  }

  @Override
  public PointReader openHeldPoint(String volume, long gid) throws BackstayException, IOException {
    ArchiveVolumeMetadata known = store.get(volume);
    require(known, gid);
    return new ImageReader(points.open(volume, gid));
  }

  private record ImageReader(PointImage image) implements PointReader {
    @Override
    public long sizeBytes() {
      return image.sizeBytes();
    }

    @Override
    public void read(long offset, ByteBuffer into) throws IOException {
      image.readBlocks(offset, into);
    }

    @Override
    public long nextDataOffset(long offset, long end) throws IOException {
      long range = offset / RANGE_BYTES * RANGE_BYTES;
      return Math.max(offset, image.nextDataOffset(range, end));
    }

    @Override
    public int extentGranularityBytes() {
      return RANGE_BYTES;
    }

    @Override
    public void close() throws IOException {
      image.close();
    }
  }

  private void require(ArchiveVolumeMetadata volume, long gid)
      throws BackstayException, IOException {
    if (volume.record().isEmpty())
      throw ErrorCode.UNKNOWN_VOLUME.exception("no volume " + volume.volume() + " is kept here");
    points.restorablePoints(volume).require(gid, "export point " + gid);
  }
}
