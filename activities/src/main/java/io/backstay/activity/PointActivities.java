package io.backstay.activity;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.VolumeRecord;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Activities for the points stored at archives. */
@ActivityInterface
public interface PointActivities {
  /**
   * @param archives server names; the point needs to reach only one of them
   * @param storage the storage whose log contains the gid
   * @param time time of the point, if known; a point with the same gid and a different time does
   *     not match
   */
  record AwaitedPoint(
      String volume,
      long gid,
      List<String> archives,
      Optional<String> storage,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> time) {
    public AwaitedPoint(String volume, long gid, List<String> archives, Optional<String> storage) {
      this(volume, gid, archives, storage, Optional.empty());
    }

    public AwaitedPoint {
      Names.requireValid("volume", volume);
      archives = List.copyOf(archives);
      if (archives.isEmpty())
        throw new IllegalArgumentException("%s has no archive to wait for".formatted(volume));
    }
  }

  /**
   * Waits until an archive lists the gid as a clean point. If that can never happen, fails with the
   * non-retryable error {@code never-restorable}.
   *
   * @return name of that archive
   */
  @ActivityMethod(name = "AwaitPoint")
  String awaitPoint(AwaitedPoint point);

  /** {@code kick}: makes the storage and the proxies of a volume retry failed transfers now. */
  @ActivityMethod(name = "RetryTransfers")
  void retryTransfers(VolumeRecord record);
}
