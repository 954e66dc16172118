package io.backstay.wire;

import java.util.Optional;

/**
 * Sent by the storage server when a hash backup starts. Reports how much log data is still
 * available after the archive's newest point.
 *
 * @param releasedGid the log up to this gid was discarded; empty if the session's log is complete
 */
public record HashBackupLogStatus(Optional<Long> releasedGid) {}
