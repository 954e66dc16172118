package io.backstay.server;

/** The phases of a server process. */
public enum ServerPhase {
  /** Loading the durable state; not answering requests yet. */
  STARTING,
  SERVING,
  /** Bringing running operations to a steady state; not accepting new connections. */
  STOPPING,
  STOPPED
}
