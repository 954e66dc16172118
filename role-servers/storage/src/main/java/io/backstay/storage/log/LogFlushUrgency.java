package io.backstay.storage.log;

enum LogFlushUrgency {
  /** All log is durable. */
  NONE,
  /** No request is waiting, so more writes can be batched first. */
  SOON,
  /** A request is waiting for the log to become durable. */
  FLUSH,
  /** A lot of log is pending, or a request is waiting for space. */
  NOW
}
