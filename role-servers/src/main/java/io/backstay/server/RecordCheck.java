package io.backstay.server;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;

/** Checks that the catalog of this group has signed a protection record (rule M3). */
public interface RecordCheck {
  /**
   * @throws RefusedException {@code not-authorised} or {@code wrong-group}, describing the mismatch
   */
  ProtectionRecord check(Signed signed) throws RefusedException;
}
