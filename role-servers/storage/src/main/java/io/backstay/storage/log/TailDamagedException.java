package io.backstay.storage.log;

import io.backstay.platform.SharedMemory;

/** The tail of a crashed process is damaged: acknowledged writes may be lost. */
public final class TailDamagedException extends LossNotAcceptedException {
  private static final long serialVersionUID = 1;

  TailDamagedException(SharedMemory memory, String how) {
    super("the tail %s cannot be used: %s".formatted(memory, how));
  }
}
