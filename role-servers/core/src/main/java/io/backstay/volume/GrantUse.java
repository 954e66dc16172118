package io.backstay.volume;

import io.backstay.model.Grant;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.server.RoleParts;
import io.backstay.wire.Command;
import java.util.Optional;

/**
 * Checks the operator's grant, which every destructive step requires. A grant allows one step of
 * one run, once (rules K5, U3).
 */
public record GrantUse(RoleParts parts) {
  /** As {@link #use(VolumeMetadata, Command.Start, String, String)}, for removing the volume. */
  public <M extends VolumeMetadata<M>> M use(M before, Command.Start start, Work.ClearVolume clear)
      throws RefusedException {
    return use(before, start, "clear-volume", clear.target());
  }

  /**
   * Checks the grant and marks it as used. The result must be committed together with the ledger
   * entry of the operation.
   *
   * @param command the destructive step, as in {@link Grant}
   * @param target the target of the step, as in {@link Grant}
   */
  public <M extends VolumeMetadata<M>> M use(
      M before, Command.Start start, String command, String target) throws RefusedException {
    Signed signed =
        start
            .work()
            .grant()
            .orElseThrow(() ->
                new RefusedException(
                    Refusal.of(
                            RefusalCode.GRANT_REQUIRED,
                            "destroying data requires an operator's grant")
                        .attempted("%s %s %s".formatted(command, before.volume(), target).strip())
                        .next("use the backstay command, which signs the authorisation")));
    Grant grant = parts.grants().check(signed, command, before.volume(), target, start.operation());
    requireSameVolume(before, grant);
    if (before.ledger().hasUsed(grant.nonce())) {
      throw new RefusedException(
          RefusalCode.NOT_AUTHORISED,
          "this grant has already been used; rerun the command to sign a new one");
    }
    return before.with(before.ledger().using(grant.nonce(), grant.expiry(), parts.time().now()));
  }

  /** Since the grant was signed, the name may have been reused for another volume. */
  private static void requireSameVolume(VolumeMetadata<?> volume, Grant grant)
      throws RefusedException {
    Optional<Long> born = volume.record().flatMap(ProtectionRecord::born);
    if (born.isEmpty() || grant.born().isEmpty() || born.equals(grant.born())) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.NOT_AUTHORISED, "the grant is for an earlier volume with the same name")
            .attempted("%s of %s".formatted(grant.command(), volume.volume()))
            .found(
                "this is volume %d, but the grant is for volume %d"
                    .formatted(born.get(), grant.born().get()))
            .next("to act on the current volume, rerun the command"));
  }
}
