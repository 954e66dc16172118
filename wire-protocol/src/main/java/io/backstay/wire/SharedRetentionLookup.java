package io.backstay.wire;

import io.backstay.model.BackstayException;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.SharedRetention;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds the shared retention policies, which are stored in multi-volume schedules. */
public final class SharedRetentionLookup {
  private static final String RUN = "Retain";

  private SharedRetentionLookup() {}

  /**
   * The signed policy that an archive uses for a volume with no policy of its own, encoded for use
   * in a run's input.
   */
  public static Optional<String> findSignedPolicy(
      Collection<ScheduleRecord> schedules, VolumeRecord record, String archive) {
    return schedules.stream()
        .filter(schedule ->
            findInSchedule(schedule)
                .filter(value -> value.coversVolume(record.volume()))
                .isPresent())
        .filter(
            schedule -> schedule.with().getOrDefault("archive", record.primary()).equals(archive))
        .map(schedule -> String.valueOf(schedule.with().get("grant")))
        .findFirst();
  }

  /**
   * Whether a schedule applies a shared policy to the secondary copies at one archive. Such a
   * schedule skips volumes that have no secondary copy there, and may have nothing to do.
   */
  public static boolean isForSecondaryCopies(String run, Map<String, Object> with) {
    return run.equals(RUN) && with.containsKey("grant") && with.containsKey("archive");
  }

  /** The policy contained in {@link #findSignedPolicy}. */
  public static Optional<RetentionPolicy> findPolicy(
      Collection<ScheduleRecord> schedules, VolumeRecord record, String archive) {
    return findSignedPolicy(schedules, record, archive)
        .flatMap(GrantCodec::decode)
        .map(signed -> read(signed).policy());
  }

  /**
   * The policy of a retention run, preceded by the other shared policies that cover the same copy.
   * Recording them in this order keeps the points of a policy that has not run yet. The others can
   * only keep more points, and never lock them, so their signatures do not matter.
   *
   * @param bucket empty for a copy at an archive, to which every policy applies
   */
  public static List<RetentionPolicy> withOverlapping(
      ServerRpc servers, RetentionPolicy policy, String volume, Optional<String> bucket)
      throws BackstayException, IOException, InterruptedException {
    Stream<RetentionPolicy> others =
        servers
            .query(ServerRpc.CATALOG, new Command.ListSchedules(), Reply.Schedules.class)
            .schedules()
            .stream()
            .filter(
                schedule -> bucket.isEmpty() || bucket.get().equals(schedule.with().get("archive")))
            .flatMap(schedule -> findInSchedule(schedule).stream())
            .filter(shared -> shared.coversVolume(volume))
            .map(SharedRetention::policy)
            .filter(other -> !other.equals(policy))
            .distinct();
    return Stream.concat(others, Stream.of(policy)).toList();
  }

  /**
   * The policy of one schedule; empty if it has none that is readable. Its signature is checked by
   * the archive, not here.
   */
  public static Optional<SharedRetention> findInSchedule(ScheduleRecord schedule) {
    if (!schedule.run().equals(RUN) || !(schedule.with().get("grant") instanceof String grant))
      return Optional.empty();
    try {
      return GrantCodec.decode(grant).map(SharedRetentionLookup::read);
    } catch (IllegalArgumentException e) {
      return Optional.empty(); // The schedule's own runs fail. Other policies must still work.
    }
  }

  private static SharedRetention read(SignedContent signed) {
    try {
      return Cbor.read(signed.content().toArray(), SharedRetention.class);
    } catch (MalformedFrameException e) {
      throw new IllegalArgumentException("cannot read a schedule's retention policy", e);
    }
  }
}
