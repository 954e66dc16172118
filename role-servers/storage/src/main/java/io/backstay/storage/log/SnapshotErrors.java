package io.backstay.storage.log;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;

/** Explains why a snapshot is refused: it would not be restorable. */
final class SnapshotErrors {
  private SnapshotErrors() {}

  static BackstayException notProtected(String volume, LogSessionStatus history) {
    int session = history.session().number();
    if (history.rollbackDescription().isPresent())
      return notProtected(
          volume,
          "the storage server's data is older than the backups",
          history.rollbackDescription().get(),
          "backstay doctor " + volume);
    return history.discarded().isPresent()
        ? notProtected(
            volume,
            "this volume's log overflowed and part of it was lost, so a snapshot would not be"
                + " restorable",
            "log session %d began after the log overflowed".formatted(session),
            "backstay backup hash " + volume)
        : notProtected(
            volume,
            "this volume's log is not being sent to an archive, so a snapshot would not be"
                + " restorable",
            "no backup yet, or none since the log was restarted",
            "backstay backup full %1$s; if the volume already has restore points: backstay backup hash %1$s"
                .formatted(volume));
  }

  private static BackstayException notProtected(
      String volume, String reason, String found, String next) {
    return ErrorCode.NOT_PROTECTED
        .exception(reason)
        .attempted("take a snapshot of " + volume)
        .found(found)
        .next(next);
  }
}
