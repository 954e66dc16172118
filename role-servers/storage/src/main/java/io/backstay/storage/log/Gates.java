package io.backstay.storage.log;

import io.backstay.seam.Gate;
import io.backstay.seam.Time;

/**
 * The conditions that a volume's threads wait for.
 *
 * @param log opened when there is more log to write
 * @param apply opened when entries can be applied to the data device, or when another thread is
 *     waiting for them to be applied
 * @param room opened when the log needs space
 */
record Gates(Gate log, Gate apply, Gate room) {
  static Gates of(Time time) {
    return new Gates(time.gate(), time.gate(), time.gate());
  }
}
