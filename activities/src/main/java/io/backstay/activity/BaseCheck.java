package io.backstay.activity;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.temporal.failure.ApplicationFailure;
import java.util.Optional;

/**
 * Checks whether new points of a volume depend on stored data that is known to be damaged. If so, a
 * backup or replication fails even though all of its data arrived (rule P19).
 */
record BaseCheck(ServerCalls calls, String volume) {
  /** Fails if the new point depends on damaged data at the destination archive. */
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
   * Like {@link #damage}, but empty if the archive does not respond, or is receiving an image that
   * will replace the damaged data.
   */
  Optional<Refusal> lastingDamage(String archive) {
    try {
      return facts(archive)
          .filter(facts -> facts.chain().filter(Reply.ChainFacts::imageComing).isEmpty())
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
            RefusalCode.CORRUPT, "the new point of %s depends on damaged data".formatted(volume))
        .attempted("create a restorable point of %s".formatted(volume))
        .found(damage)
        .next("backstay recover run " + volume);
  }
}
