package io.backstay.storage.log;

import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;

/**
 * The conditions that a volume's threads wait for.
 *
 * @param log opened when there is more log to write
 * @param apply opened when entries can be applied to the data device, or when another thread is
 *     waiting for them to be applied
 * @param space opened when the log needs space
 */
record LogSignals(WakeSignal log, WakeSignal apply, WakeSignal space) {
  static LogSignals of(Env env) {
    return new LogSignals(env.newSignal(), env.newSignal(), env.newSignal());
  }
}
