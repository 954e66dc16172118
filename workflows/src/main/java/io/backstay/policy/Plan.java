package io.backstay.policy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OpenRun;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Locale;

/** The decisions for one run, recorded in its history. */
public interface Plan {

  /**
   * @param searchable whether the search attributes are registered, so that a run may set them:
   *     setting an unregistered attribute would hang the run
   */
  record Head(boolean searchable) {}

  /**
   * A plan that a run keeps if it is started again, because it could not be made a second time:
   * another point may be the newest by then, or the run has removed what it planned from.
   */
  interface Persistent extends Plan {
    /**
     * @throws BackstayException {@code bad-input} if this version has no such plan
     */
    static Persistent read(OpenRun.SavedPlan saved) throws BackstayException {
      try {
        Class<?> type = Class.forName(saved.type(), false, Plan.class.getClassLoader());
        return Cbor.jsonMapper().readValue(saved.json(), type.asSubclass(Persistent.class));
      } catch (IOException | ClassNotFoundException | ClassCastException e) {
        throw ErrorCode.BAD_INPUT
            .exception("the run's earlier plan cannot be read")
            .found(e.toString())
            .next("start the run again");
      }
    }
  }

  Head head();

  String volume();

  /** The server name under which the run appears in searches. */
  String server();

  /** A human-readable one-line summary. */
  String description();

  /** The refusal used when 'volume add' was interrupted before it reached the given server. */
  static BackstayException incompleteVolumeAddError(String server, String attempted) {
    return ErrorCode.WRONG_STATE
        .exception("the volume was not fully added")
        .attempted(attempted)
        .found(server + " has no such volume")
        .next("rerun the 'backstay volume add' command, or run 'backstay volume delete'");
  }

  static String formatBytes(long bytes) {
    String[] units = {"bytes", "KiB", "MiB", "GiB", "TiB"};
    double value = bytes;
    int unit = 0;
    while (value >= 1024 && unit < units.length - 1) {
      value /= 1024;
      unit++;
    }
    return unit == 0 ? bytes + " bytes" : String.format(Locale.ROOT, "%.1f %s", value, units[unit]);
  }

  /** Formats a duration for --max-gap, such as "12.5s", "1h30m" or "7d". */
  static String formatDuration(Duration duration) {
    boolean wholeDays = duration.equals(Duration.ofDays(duration.toDays()));
    if (wholeDays && duration.isPositive()) return duration.toDays() + "d";
    return duration
        .truncatedTo(ChronoUnit.MILLIS)
        .toString()
        .substring("PT".length())
        .toLowerCase(Locale.ROOT);
  }

  static String formatRateLimit(long bytesPerSecondMax) {
    return bytesPerSecondMax == 0 ? "" : ", at most %s/s".formatted(formatBytes(bytesPerSecondMax));
  }
}
