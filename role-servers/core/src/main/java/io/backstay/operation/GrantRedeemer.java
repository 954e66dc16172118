package io.backstay.operation;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.util.Optional;

/**
 * Checks the operator's grant, which every destructive step requires. A grant allows one step of
 * one run, once.
 */
public final class GrantRedeemer {
  private final ServerContext context;

  public GrantRedeemer(ServerContext context) {
    this.context = context;
  }

  /**
   * As {@link #redeem(VolumeMetadata, Command.StartOperation, String, String)}, for removing the
   * volume.
   */
  public <M extends VolumeMetadata<M>> M redeem(
      M before, Command.StartOperation start, Work.DeleteVolume deletion) throws BackstayException {
    return redeem(before, start, "delete-volume", deletion.grantTarget());
  }

  /**
   * Checks the grant and marks it as used. The result must be committed together with the ledger
   * entry of the operation.
   *
   * @param command the destructive step, as in {@link Grant}
   * @param target the target of the step, as in {@link Grant}
   */
  public <M extends VolumeMetadata<M>> M redeem(
      M before, Command.StartOperation start, String command, String target)
      throws BackstayException {
    SignedContent signed =
        start
            .work()
            .grant()
            .orElseThrow(() ->
                ErrorCode.GRANT_REQUIRED
                    .exception("destroying data requires an operator's grant")
                    .attempted("%s %s %s".formatted(command, before.volume(), target).strip())
                    .next("use the backstay command, which signs the authorisation"));
    Grant grant =
        context.grantVerifier().verify(signed, command, before.volume(), target, start.operation());
    requireSameVolume(before, grant);
    if (before.ledger().isGrantUsed(grant.nonce())) {
      throw ErrorCode.NOT_AUTHORISED.exception(
          "this grant has already been used; rerun the command to sign a new one");
    }
    return before.withLedger(
        before.ledger().withUsedGrant(grant.nonce(), grant.expiry(), context.env().now()));
  }

  /** Since the grant was signed, the name may have been reused for another volume. */
  private static void requireSameVolume(VolumeMetadata<?> volume, Grant grant)
      throws BackstayException {
    Optional<Long> createdVersion = volume.record().flatMap(VolumeRecord::createdVersion);
    if (createdVersion.isEmpty()
        || grant.createdVersion().isEmpty()
        || createdVersion.equals(grant.createdVersion())) return;
    throw ErrorCode.NOT_AUTHORISED
        .exception("the grant is for an earlier volume with the same name")
        .attempted("%s of %s".formatted(grant.command(), volume.volume()))
        .found(
            "this is volume %d, but the grant is for volume %d"
                .formatted(createdVersion.get(), grant.createdVersion().get()))
        .next("to act on the current volume, rerun the command");
  }
}
