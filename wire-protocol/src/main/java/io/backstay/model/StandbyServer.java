package io.backstay.model;

import io.backstay.platform.SourceIdentity;
import java.util.Objects;

/**
 * An additional storage server for a logged volume. It holds the same data as the target, because
 * clients write to both. Its log is not sent to any archive.
 *
 * @param storage server name
 * @param device absolute path of the data on the standby's host
 * @param log path of the log on that host; the other log settings come from the target
 * @param source identity of {@code device}, see {@link VolumeRecord}
 * @param successor whether the standby is about to become the target; if so, it also sends its log
 */
public record StandbyServer(
    String storage, String device, WriteLogConfig log, SourceIdentity source, boolean successor) {
  public StandbyServer {
    Names.requireValid("server", storage);
    Objects.requireNonNull(device, "device");
    Objects.requireNonNull(log, "log");
    source = Objects.requireNonNullElse(source, SourceIdentity.UNKNOWN);
  }

  /** A copy of this standby with a different value of {@code successor}. */
  public StandbyServer withSuccessorFlag(boolean isSuccessor) {
    return new StandbyServer(storage, device, log, source, isSuccessor);
  }
}
