package io.backstay.storage.log;

/**
 * The tail is missing although the host has not rebooted: acknowledged writes may be lost. The
 * volume is served again after an operator has accepted the loss.
 */
public final class TailMemoryMissingException extends LossNotAcceptedException {
  private static final long serialVersionUID = 1;

  TailMemoryMissingException(String volume, String tail, String found) {
    super(
        "the newest writes to %s were in shared memory %s, %s, although this host has not been rebooted"
            .formatted(volume, tail, found));
  }
}
