package io.backstay.archive;

import io.backstay.archive.export.PointReader;
import io.backstay.archive.export.Points;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.PointImages;
import io.backstay.model.Hold;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.server.RoleParts;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;

/** Gives the exports access to the points of an archive. */
record LentPoints(RoleParts parts, VolumeStore<ArchiveVolume> store, PointImages points)
    implements Points {
  private static final int RANGE_BYTES = ImageChunk.RANGE_BYTES;

  /** The hold does not expire; it is released when the export is closed. */
  private static final Duration HELD = Duration.ofDays(36_500);

  @Override
  public void hold(String volume, long gid, String holder) throws RefusedException, IOException {
    store.change(
        volume,
        before -> {
          require(before, gid);
          return before.hold(new Hold(holder, gid, parts.holdClock().now().plus(HELD)));
        });
  }

  @Override
  public List<Held> held(String holderPrefix) {
    return store.all().stream()
        .flatMap(volume ->
            volume.holds().stream()
                .filter(hold -> hold.operation().startsWith(holderPrefix))
                .map(hold ->
                    new Held(
                        volume.volume(), hold.gid(), hold.operation(), hold.expiry().minus(HELD))))
        .toList();
  }

  @Override
  public void release(String volume, String holder) throws IOException {
    store.update(volume, before -> before.release(holder));
  }

  @Override
  public PointReader open(String volume, long gid) throws RefusedException, IOException {
    ArchiveVolume known = store.get(volume);
    require(known, gid);
    return new LentPoint(points.open(volume, gid));
  }

  private record LentPoint(PointImage image) implements PointReader {
    @Override
    public long sizeBytes() {
      return image.sizeBytes();
    }

    @Override
    public void read(long offset, ByteBuffer into) throws IOException {
      image.readBlock(offset, into);
    }

    @Override
    public long nextData(long offset, long end) throws IOException {
      long range = offset / RANGE_BYTES * RANGE_BYTES;
      return Math.max(offset, image.nextData(range, end));
    }

    @Override
    public int extentBytes() {
      return RANGE_BYTES;
    }

    @Override
    public void close() throws IOException {
      image.close();
    }
  }

  private void require(ArchiveVolume volume, long gid) throws RefusedException, IOException {
    if (volume.record().isEmpty())
      throw new RefusedException(
          RefusalCode.UNKNOWN_VOLUME, "no volume " + volume.volume() + " is kept here");
    points.of(volume).require(gid, "export point " + gid);
  }
}
