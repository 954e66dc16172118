package io.backstay.activity;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.temporal.failure.ApplicationFailure;
import java.util.Optional;

/**
 * Checks whether new points of a volume depend on stored data that is known to be damaged. If so, a
 * backup or replication fails even though all of its data arrived.
 */
final class InheritedDamageChecker {
  private final ActivityRpcClient calls;
  private final String volume;

  InheritedDamageChecker(ActivityRpcClient calls, String volume) {
    this.calls = calls;
    this.volume = volume;
  }

  /** Fails if the new point depends on damaged data at the destination archive. */
  void requireIntact(Work work) {
    Optional<String> archive =
        switch (work) {
          case Work.Backup backup -> Optional.of(backup.archive());
          case Work.Replicate replicate -> Optional.of(replicate.archive());
          default -> Optional.empty();
        };
    archive
        .flatMap(this::findDamage)
        .ifPresent(reason -> {
          throw ApplicationFailures.of(reason);
        });
  }

  Optional<ErrorInfo> findDamage(String archive) {
    return info(archive).flatMap(Reply.ArchiveVolumeInfo::damage).map(this::damageError);
  }

  /**
   * Like {@link #findDamage}, but empty if the archive does not respond, or is receiving an image
   * that will replace the damaged data.
   */
  Optional<ErrorInfo> findLastingDamage(String archive) {
    try {
      return info(archive)
          .filter(info -> info.chain().filter(Reply.DiffChainInfo::imageComing).isEmpty())
          .flatMap(Reply.ArchiveVolumeInfo::damage)
          .map(this::damageError);
    } catch (ApplicationFailure e) {
      return Optional.empty();
    }
  }

  private Optional<Reply.ArchiveVolumeInfo> info(String archive) {
    return calls
        .call(archive, new Command.ListVolumes(volume), Reply.Volumes.class)
        .find(volume)
        .flatMap(Reply.VolumeInfo::archive);
  }

  private ErrorInfo damageError(String damage) {
    return ErrorInfo.of(
            ErrorCode.CORRUPT, "the new point of %s depends on damaged data".formatted(volume))
        .attempted("create a restorable point of %s".formatted(volume))
        .found(damage)
        .next("backstay recover run " + volume);
  }
}
