package io.backstay.wire;

import io.backstay.model.LogSession;
import io.backstay.model.Names;
import java.util.Objects;

/**
 * Storage to archive or proxy: find the newest cut that the receiver has for this log session. An
 * archive also searches later sessions. Answered by {@link NewestCut}.
 */
public record FindNewestCut(String volume, LogSession session) implements Command.ForComparison {
  public FindNewestCut {
    Names.requireValid("volume", volume);
    Objects.requireNonNull(session, "session");
  }
}
