package io.backstay.archive.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.ManualEnv;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Rule W12: how long points stay open, and how many. */
class PointMountCacheTest {
  private final ManualEnv time = new ManualEnv(Instant.EPOCH, 1);
  private final List<Long> open = new ArrayList<>();
  private final PointMountCache points = new PointMountCache(this::mount, time);
  private boolean isServed = true;
  private int mounts;

  private PointMountCache.MountedPoint mount(String volume, long gid) throws BackstayException {
    if (gid < 0) throw ErrorCode.POINT_NOT_FOUND.exception("no such point");
    mounts++;
    open.add(gid);
    return new PointMountCache.MountedPoint() {
      @Override
      public FileSystemProvider.GuestDisk disk() {
        throw new UnsupportedOperationException();
      }

      @Override
      public boolean isExportOpen() {
        return isServed;
      }

      @Override
      public void close() {
        open.remove(Long.valueOf(gid));
      }
    };
  }

  @Test
  void aPointIsSharedAndClosedOnlyAfterFiveIdleMinutes() throws Exception {
    try (var _ = points.acquire("vol0", 1)) {
      points.acquire("vol0", 1).close();
      time.advance(Duration.ofHours(1));
      points.closeIdle();
    }
    time.advance(PointMountCache.IDLE_MAX.minusSeconds(1));
    points.closeIdle();
    assertThat(open).containsExactly(1L);

    time.advance(Duration.ofSeconds(1));
    points.closeIdle();
    assertThat(open).isEmpty();
    assertThat(mounts).isOne();
  }

  @Test
  void theLongestIdlePointIsEvictedAndOnlyBusyPointsCauseAnError() throws Exception {
    points.acquire("vol0", 0);
    for (long gid = 1; gid < PointMountCache.POINTS_MAX; gid++) points.acquire("vol0", gid).close();
    points.acquire("vol0", 1).close();

    points.acquire("vol0", 100);
    assertThat(open).hasSize(PointMountCache.POINTS_MAX).contains(0L, 1L, 100L).doesNotContain(2L);

    for (long gid : List.copyOf(open)) points.acquire("vol0", gid);
    assertThatThrownBy(() -> points.acquire("vol0", 101))
        .hasMessageContaining("too many restore points");
    points.close();
    assertThat(open).isEmpty();
  }

  @Test
  void aPointIsOpenedAgainAfterItsExportWasClosed() throws Exception {
    points.acquire("vol0", 1).close();
    isServed = false;
    points.acquire("vol0", 1).close();

    assertThat(open).containsExactly(1L);
    assertThat(mounts).isEqualTo(2);
  }

  @Test
  void pointsThatCannotBeOpenedTakeNoSlot() throws Exception {
    points.acquire("vol0", 1).close();
    for (long gid = 1; gid <= 2 * PointMountCache.POINTS_MAX; gid++) {
      long missing = -gid;
      assertThatThrownBy(() -> points.acquire("vol0", missing))
          .hasMessageContaining("no such point");
    }
    assertThat(open).containsExactly(1L);
  }
}
