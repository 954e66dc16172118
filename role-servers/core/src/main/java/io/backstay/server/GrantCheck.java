package io.backstay.server;

import io.backstay.model.Grant;
import io.backstay.model.MachineAccess;
import io.backstay.model.Pass;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Signed;

/** Checks that an operator allowed one destructive step (rule K5). */
public interface GrantCheck {
  /**
   * Checks the signature, group and expiry, and that the grant is for this run, this server and
   * exactly this step (rule U3).
   *
   * @param operation original run id, or an id with that prefix
   * @throws RefusedException {@code not-authorised}, describing the mismatch
   */
  Grant check(Signed signed, String command, String volume, String target, String operation)
      throws RefusedException;

  /**
   * Checks that an operator has approved this path on this host for the volume (rule U2).
   *
   * @throws RefusedException {@code not-authorised}, describing the mismatch
   */
  default void checkPath(Signed signed, String volume, String path) throws RefusedException {
    throw new RefusedException(
        RefusalCode.NOT_AUTHORISED, "this server does not accept path permissions");
  }

  /**
   * Checks signature and group, and that the policy is for this volume.
   *
   * @throws RefusedException {@code not-authorised}, describing the mismatch
   */
  default RetentionPolicy checkShared(Signed signed, String volume) throws RefusedException {
    throw new RefusedException(
        RefusalCode.NOT_AUTHORISED, "this server does not accept shared policies");
  }

  /**
   * Checks the signature of a console pass (rule W2). See {@link Pass#require(Pass.Right, String,
   * io.backstay.model.Revocations, java.time.Instant)} for the remaining checks.
   *
   * @throws RefusedException {@code not-authorised}
   */
  default Pass checkPass(Signed signed) throws RefusedException {
    throw new RefusedException(RefusalCode.NOT_AUTHORISED, "this server does not accept passes");
  }

  /**
   * Checks the signature of a permission to read virtual machines (rule V12).
   *
   * @throws RefusedException {@code not-authorised}
   */
  default MachineAccess checkAccess(Signed signed) throws RefusedException {
    throw new RefusedException(RefusalCode.NOT_AUTHORISED, "this server does not restore VMs");
  }
}
