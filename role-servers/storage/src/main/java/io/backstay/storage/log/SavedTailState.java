package io.backstay.storage.log;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;
import java.util.Optional;

/**
 * The part of a logged volume's durable state that is stored outside the log.
 *
 * @param tail name of the shared memory
 * @param bootId the host's boot id when the shared memory was created
 * @param tailBlocks after a power loss, old log may remain up to this distance after the end of the
 *     log
 * @param closed whether the volume stopped cleanly: all writes are on the data device, and the tail
 *     is not needed
 * @param clockZero start of the volume's {@link SteadyClock} during that boot
 * @param generation increases whenever the volume is opened with a new tail
 */
record SavedTailState(
    String tail,
    String bootId,
    int tailBlocks,
    boolean closed,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> clockZero,
    long generation) {
  SavedTailState asClosed() {
    return new SavedTailState(tail, bootId, tailBlocks, true, clockZero, generation);
  }
}
