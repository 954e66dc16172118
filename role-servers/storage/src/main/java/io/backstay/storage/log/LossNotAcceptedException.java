package io.backstay.storage.log;

import java.io.IOException;

/**
 * Acknowledged writes may be lost. The volume is served again when an operator has accepted this
 * loss, or when the missing files are restored.
 */
public abstract sealed class LossNotAcceptedException extends IOException
    permits TailMemoryMissingException,
        TailDamagedException,
        LogTooShortException,
        StaleLogException,
        DamagedCutsException,
        CutsMismatchException {
  private static final long serialVersionUID = 1;

  LossNotAcceptedException(String message) {
    super(message);
  }
}
