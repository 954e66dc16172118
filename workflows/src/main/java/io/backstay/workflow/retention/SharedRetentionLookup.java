package io.backstay.workflow.retention;

import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.SharedRetention;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import io.backstay.workflow.core.GrantCodec;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;

/** Finds the shared retention policies, which are stored in multi-volume schedules. */
public final class SharedRetentionLookup {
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
    return run.equals(RetainWorkflow.TYPE)
        && with.containsKey("grant")
        && with.containsKey("archive");
  }

  /** The policy contained in {@link #findSignedPolicy}. */
  public static Optional<RetentionPolicy> findPolicy(
      Collection<ScheduleRecord> schedules, VolumeRecord record, String archive) {
    return findSignedPolicy(schedules, record, archive)
        .flatMap(GrantCodec::decode)
        .map(signed -> read(signed).policy());
  }

  /** The policy of one schedule. Its signature is checked by the archive, not here. */
  public static Optional<SharedRetention> findInSchedule(ScheduleRecord schedule) {
    if (!schedule.run().equals(RetainWorkflow.TYPE)
        || !(schedule.with().get("grant") instanceof String grant)) return Optional.empty();
    return GrantCodec.decode(grant).map(SharedRetentionLookup::read);
  }

  private static SharedRetention read(SignedContent signed) {
    try {
      return Cbor.read(signed.content().toArray(), SharedRetention.class);
    } catch (MalformedFrameException e) {
      throw new IllegalArgumentException("cannot read a schedule's retention policy", e);
    }
  }
}
