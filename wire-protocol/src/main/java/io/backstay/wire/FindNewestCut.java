package io.backstay.wire;

import io.backstay.model.Names;
import io.backstay.model.Session;
import java.util.Objects;

/**
 * Storage to archive or proxy: find the newest cut that the receiver has for this log session. An
 * archive also searches later sessions (rule P3). Answered by {@link NewestCut}.
 */
public record FindNewestCut(String volume, Session session) implements Command.Comparing {
  public FindNewestCut {
    Names.require("volume", volume);
    Objects.requireNonNull(session, "session");
  }
}
