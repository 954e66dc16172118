package io.backstay.activity;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.temporal.failure.ApplicationFailure;
import java.util.Optional;

/**
 * Checks if new points of a volume need stored data that are known to be damaged. Then a backup or
 * a replication fails, even if all of its data arrived (rule P19).
 */
record BaseCheck(ServerCalls calls, String volume) {
  /**
   * Fails if the archive that received the data of this work has damaged data that the new point
   * needs.
   */
  void require(Work work) {
    Optional<String> archive =
        switch (work) {
          case Work.Backup backup -> Optional.of(backup.archive());
          case Work.Replicate replicate -> Optional.of(replicate.archive());
          default -> Optional.empty();
        };
    archive
        .flatMap(this::damage)
        .ifPresent(why -> {
          throw RefusalFailure.of(why);
        });
  }

  Optional<Refusal> damage(String archive) {
    return facts(archive).flatMap(Reply.ArchiveFacts::damage).map(this::refusal);
  }

  /**
   * Like {@link #damage}, but only if the archive answers and is not receiving an image that would
   * replace the damaged data.
   */
  Optional<Refusal> lastingDamage(String archive) {
    try {
      return facts(archive)
          .filter(its -> its.chain().filter(Reply.ChainFacts::imageComing).isEmpty())
          .flatMap(Reply.ArchiveFacts::damage)
          .map(this::refusal);
    } catch (ApplicationFailure e) {
      return Optional.empty();
    }
  }

  private Optional<Reply.ArchiveFacts> facts(String archive) {
    return calls
        .ask(archive, new Command.ListVolumes(volume), Reply.Volumes.class)
        .find(volume)
        .flatMap(Reply.VolumeFacts::archive);
  }

  private Refusal refusal(String damage) {
    return Refusal.of(
            RefusalCode.CORRUPT, "the new point of %s needs damaged data".formatted(volume))
        .attempted("make a point of %s that can be restored".formatted(volume))
        .found(damage)
        .next("backstay recover run " + volume);
  }
}
