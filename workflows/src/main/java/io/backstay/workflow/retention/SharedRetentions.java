package io.backstay.workflow.retention;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.SharedRetention;
import io.backstay.model.Signed;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import io.backstay.workflow.core.Grants;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;

/** Finds the shared retention policies, which are stored in multi-volume schedules. */
public final class SharedRetentions {
  private SharedRetentions() {}

  /**
   * The signed policy that an archive uses for a volume with no policy of its own, encoded for use
   * in a run's input.
   */
  public static Optional<String> grant(
      Collection<ScheduleRecord> schedules, ProtectionRecord record, String archive) {
    return schedules.stream()
        .filter(one -> of(one).filter(value -> value.covers(record.volume())).isPresent())
        .filter(one -> one.with().getOrDefault("archive", record.primary()).equals(archive))
        .map(one -> String.valueOf(one.with().get("grant")))
        .findFirst();
  }

  /**
   * Whether a schedule applies a shared policy to the secondary copies at one archive. Such a
   * schedule skips volumes that have no secondary copy there, and may have nothing to do.
   */
  public static boolean isOfOtherCopies(String run, Map<String, Object> with) {
    return run.equals(RetainWorkflow.TYPE)
        && with.containsKey("grant")
        && with.containsKey("archive");
  }

  /** The policy contained in {@link #grant}. */
  public static Optional<RetentionPolicy> policy(
      Collection<ScheduleRecord> schedules, ProtectionRecord record, String archive) {
    return grant(schedules, record, archive)
        .flatMap(Grants::decode)
        .map(signed -> read(signed).policy());
  }

  /** The policy of one schedule. Its signature is checked by the archive, not here. */
  public static Optional<SharedRetention> of(ScheduleRecord schedule) {
    if (!schedule.run().equals(RetainWorkflow.TYPE)
        || !(schedule.with().get("grant") instanceof String grant)) return Optional.empty();
    return Grants.decode(grant).map(SharedRetentions::read);
  }

  private static SharedRetention read(Signed signed) {
    try {
      return Cbor.read(signed.content().toArray(), SharedRetention.class);
    } catch (MalformedFrameException e) {
      throw new IllegalArgumentException("cannot read a schedule's retention policy", e);
    }
  }
}
