package io.backstay.server;

import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.SignedContent;
import io.backstay.model.VmBackupReadPermission;

/** Checks that an operator allowed one destructive step. */
public interface GrantVerifier {
  /**
   * Checks the signature, group and expiry, and that the grant is for this run, this server and
   * exactly this step.
   *
   * @param operation original run id, or an id with that prefix
   * @throws BackstayException {@code not-authorised}, describing the mismatch
   */
  Grant verify(SignedContent signed, String command, String volume, String target, String operation)
      throws BackstayException;

  /**
   * Checks that an operator has approved this path on this host for the volume.
   *
   * @throws BackstayException {@code not-authorised}, describing the mismatch
   */
  default void verifyPathApproval(SignedContent signed, String volume, String path)
      throws BackstayException {
    throw ErrorCode.NOT_AUTHORISED.exception("this server does not accept path permissions");
  }

  /**
   * Checks signature and group, and that the policy is for this volume.
   *
   * @throws BackstayException {@code not-authorised}, describing the mismatch
   */
  default RetentionPolicy verifySharedRetention(SignedContent signed, String volume)
      throws BackstayException {
    throw ErrorCode.NOT_AUTHORISED.exception("this server does not accept shared policies");
  }

  /**
   * Checks the signature of a console token. See {@link
   * AccessToken#requireCoversVolume(AccessToken.Right, String, io.backstay.model.RevocationList,
   * java.time.Instant)} for the remaining checks.
   *
   * @throws BackstayException {@code not-authorised}
   */
  default AccessToken verifyToken(SignedContent signed) throws BackstayException {
    throw ErrorCode.NOT_AUTHORISED.exception("this server does not accept tokens");
  }

  /**
   * Checks the signature of a permission to read virtual machines.
   *
   * @throws BackstayException {@code not-authorised}
   */
  default VmBackupReadPermission verifyVmAccess(SignedContent signed) throws BackstayException {
    throw ErrorCode.NOT_AUTHORISED.exception("this server does not restore VMs");
  }
}
