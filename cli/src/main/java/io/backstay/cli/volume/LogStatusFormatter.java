package io.backstay.cli.volume;

import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.StatusReport;
import io.backstay.policy.DurationFormatter;

/** Formats the state of a volume's log as one line. */
final class LogStatusFormatter {
  private LogStatusFormatter() {}

  static String format(StatusReport.WriteLogStatus log) {
    return "%s of %s used, growing by %s/s%s, session %d, %s"
        .formatted(
            UnitFormat.bytes(log.usedBytes()),
            UnitFormat.bytes(log.capacityBytes()),
            UnitFormat.bytes(log.bytesPerSecond()),
            log.secondsToFull()
                .map(seconds -> ", will be full in " + DurationFormatter.format(seconds))
                .orElse(""),
            log.session(),
            protectionText(log));
  }

  private static String protectionText(StatusReport.WriteLogStatus log) {
    if (log.discarded().isPresent())
      return "discarded at " + UnitFormat.time(log.discarded().get());
    if (!log.protectedNow()) return "not sent to an archive";
    return log.newestCut()
        .map(cut -> "newest cut gid %d at %s".formatted(cut.gid(), UnitFormat.time(cut.time())))
        .orElse("no cut yet");
  }
}
