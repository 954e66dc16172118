package io.backstay.sim;

import java.util.EnumSet;
import java.util.Set;

/** The faults of a simulation. */
public enum Fault {
  /** A server dies between two of its operations, sometimes again soon after its restart. */
  DEATH,
  /** A host loses power between two operations of one of its servers. */
  POWER_LOSS,
  /** All hosts lose power at once. */
  BLACKOUT,
  /** A server is stopped cleanly and restarted. */
  STOP,
  /** A server is paused for a while, and then resumes. */
  PAUSE,
  /** The connections between two servers are reset. */
  CUT,
  /** Like CUT, but no new connections are possible for a while. */
  PARTITION,
  /** Frames are delayed for a while. */
  DELAY,
  /** A bit of a frame is flipped in transit. */
  DAMAGE,
  /** A flush or sync fails once. */
  FLUSH_FAILURE,
  /** A range cannot be read for a while. */
  READ_ERROR,
  /** A range cannot be written for a while. */
  WRITE_ERROR,
  /** A disk is full for a while. */
  DISK_FULL,
  /** A bit of a stored image flips. */
  ROT,
  /** The data of a source changes. */
  SOURCE_CHANGE,
  /** A host's clock jumps forward. */
  CLOCK_JUMP,
  /** A worker dies, and another one gets its runs. */
  WORKER_DEATH,
  /** A worker does not answer, and another one gets its runs. Then the first one resumes. */
  WORKER_SILENCE,
  /** A run is cancelled. */
  CANCEL,
  /** A run is terminated without being notified. */
  TERMINATE,
  /** A server is offline for minutes or hours. Its data is outdated when it returns. */
  ABSENCE,
  /** A proxy loses its disk. */
  DISK_LOSS,
  /** A disk of an archive's pool fails in one of the ways of {@link SimulatedPool}. */
  POOL_DISK;

  /** The faults for groups with plain volumes. */
  static final Set<Fault> TO_PLAIN_VOLUMES = EnumSet.range(DEATH, TERMINATE);
}
