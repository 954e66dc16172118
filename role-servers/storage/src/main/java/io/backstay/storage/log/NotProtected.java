package io.backstay.storage.log;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;

/** Explains why a snapshot is refused: it would not be restorable (rule M2). */
final class NotProtected {
  private NotProtected() {}

  static RefusedException refusal(String volume, LogHistory history) {
    int session = history.session().number();
    if (history.rolledBack().isPresent())
      return refusal(
          volume,
          "the storage server's data is older than the backups",
          history.rolledBack().get(),
          "backstay doctor " + volume);
    return history.givenUp().isPresent()
        ? refusal(
            volume,
            "this volume's log overflowed and part of it was lost, so a snapshot would not be"
                + " restorable",
            "log session %d began after the log overflowed".formatted(session),
            "backstay backup hash " + volume)
        : refusal(
            volume,
            "this volume's log is not being sent to an archive, so a snapshot would not be"
                + " restorable",
            "no backup yet, or none since the log was restarted",
            "backstay backup full %1$s; if the volume already has restore points: backstay backup hash %1$s"
                .formatted(volume));
  }

  private static RefusedException refusal(String volume, String why, String found, String next) {
    return new RefusedException(
        Refusal.of(RefusalCode.NOT_PROTECTED, why)
            .attempted("take a snapshot of " + volume)
            .found(found)
            .next(next));
  }
}
