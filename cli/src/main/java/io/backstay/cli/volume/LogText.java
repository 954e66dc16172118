package io.backstay.cli.volume;

import io.backstay.cli.terminal.Quantity;
import io.backstay.client.status.StatusReport;
import io.backstay.policy.DurationText;

/** The state of a volume's log in one line. */
final class LogText {
  private LogText() {}

  static String text(StatusReport.Log log) {
    return "%s of %s used, growing by %s/s%s, session %d, %s"
        .formatted(
            Quantity.bytes(log.usedBytes()),
            Quantity.bytes(log.capacityBytes()),
            Quantity.bytes(log.bytesPerSecond()),
            log.secondsToFull()
                .map(seconds -> ", will be full in " + DurationText.text(seconds))
                .orElse(""),
            log.session(),
            kept(log));
  }

  private static String kept(StatusReport.Log log) {
    if (log.givenUp().isPresent()) return "discarded at " + Quantity.time(log.givenUp().get());
    if (!log.protectedNow()) return "not sent to an archive";
    return log.newestCut()
        .map(cut -> "newest cut gid %d at %s".formatted(cut.gid(), Quantity.time(cut.time())))
        .orElse("no cut yet");
  }
}
