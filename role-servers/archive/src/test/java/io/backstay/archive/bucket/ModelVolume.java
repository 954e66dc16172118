package io.backstay.archive.bucket;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.bucket.ChangeSource;
import io.backstay.bucket.ExtentSink;
import io.backstay.model.Point;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Message;
import io.backstay.wire.PlainVolumeCutFactory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * A volume with a history, as an archive would offer it for upload. The volume has one extent in
 * each range of 1 MiB, which is not aligned to 4 KiB. A point is the seed of each extent's content.
 */
final class ModelVolume implements UploadSource {
  private static final int RANGE_BYTES = Message.ImageChunk.RANGE_BYTES;
  private static final int EXTENT_AT = 3 * 512;

  private final int extentBytes;
  private final NavigableMap<Long, Point> present = new TreeMap<>();
  private final Map<Long, int[]> seeds = new HashMap<>();
  private final Map<HoldPurpose, Long> held = new ConcurrentHashMap<>();
  private final int[] now;
  private long nextGid;

  ModelVolume(int ranges, int extentBytes, long firstGid) {
    this.now = new int[ranges];
    this.extentBytes = extentBytes;
    this.nextGid = firstGid;
  }

  /**
   * @param seed 0 for zeroes
   */
  void write(int range, int seed) {
    now[range] = seed;
  }

  Point cut(Instant time, boolean isExplicit) {
    var point =
        new Point(
            nextGid++,
            time,
            Optional.empty(),
            true,
            sizeBytes(),
            0,
            Point.ConsistencyProof.FROZEN,
            isExplicit,
            Optional.empty());
    present.put(point.gid(), point);
    seeds.put(point.gid(), now.clone());
    return point;
  }

  /** The last range is cut short, so that the volume does not end at a multiple of 4 KiB. */
  long sizeBytes() {
    return (now.length - 1L) * RANGE_BYTES + EXTENT_AT + extentBytes;
  }

  /** The archive's own retention. It spares the newest point and the held ones. */
  void remove(Predicate<Point> which) {
    long newest = present.lastKey();
    present
        .values()
        .removeIf(point ->
            point.gid() != newest && !held.containsValue(point.gid()) && which.test(point));
  }

  /** As if the bucket had been unreachable for longer than a hold lasts. */
  void expireHolds() {
    held.clear();
  }

  private ByteBuffer content(int seed) {
    byte[] bytes = new byte[extentBytes];
    if (seed != 0) new SplittableRandom(seed).nextBytes(bytes);
    return ByteBuffer.wrap(bytes);
  }

  /** Checks the extents, and the bytes that share blocks with them. */
  void assertRestored(long gid, BlockDevice device) throws IOException {
    assertThat(device.sizeBytes()).isEqualTo(sizeBytes());
    ByteBuffer buffer =
        BufferPool.allocateAligned(Math.ceilDiv(EXTENT_AT + extentBytes, 4096) * 4096);
    for (int range = 0; range < now.length; range++) {
      long offset = (long) range * RANGE_BYTES;
      int length = (int) Math.min(buffer.capacity(), sizeBytes() - offset);
      device.read(offset, buffer.clear().limit(length));
      ByteBuffer expected =
          ByteBuffer.allocate(length).put(EXTENT_AT, content(seeds.get(gid)[range]).array());
      assertThat(buffer.flip().mismatch(expected))
          .as("first difference in range %d of gid %d", range, gid)
          .isEqualTo(-1);
    }
  }

  @Override
  public List<Point> pointsFrom(long gid) {
    return List.copyOf(present.tailMap(gid).values());
  }

  @Override
  public Message.ImageLogStart logOriginOf(Point point) {
    return PlainVolumeCutFactory.forPlainVolumePoint(point);
  }

  @Override
  public ChangeSource openChanges(Optional<Point> base, Point point) {
    assertThat(present)
        .as("the archive's points")
        .containsKeys(point.gid(), base.orElse(point).gid());
    int[] before =
        base.map(basePoint -> seeds.get(basePoint.gid())).orElseGet(() -> new int[now.length]);
    int[] after = seeds.get(point.gid());
    return new ChangeSource() {
      @Override
      public Span spanAt(long offset) {
        int range = (int) (offset / RANGE_BYTES);
        return new Span(
            offset, Math.min(sizeBytes(), offset + RANGE_BYTES), before[range] == after[range]);
      }

      @Override
      public void read(Span span, ByteBuffer scratch, ExtentSink receiver) throws IOException {
        int seed = after[(int) (span.from() / RANGE_BYTES)];
        if (seed == 0) receiver.writeZeroes(span.from() + EXTENT_AT, extentBytes);
        else receiver.writeData(span.from() + EXTENT_AT, content(seed));
      }

      @Override
      public void close() {}
    };
  }

  @Override
  public void holdPoint(HoldPurpose purpose, Point point) {
    held.put(purpose, point.gid());
  }

  @Override
  public void releaseHold(HoldPurpose purpose) {
    held.remove(purpose);
  }
}
