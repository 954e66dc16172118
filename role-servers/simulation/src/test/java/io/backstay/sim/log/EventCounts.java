package io.backstay.sim.log;

/** Counts events in one or more worlds. */
final class EventCounts {
  int lives;
  int deaths;
  int powerLosses;
  int tailsTaken;
  int logsRead;

  /** Number of volumes that were compared with the expected data. */
  int compared;
}
