package io.backstay.model;

import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * An operator's permission for one destructive step of one run. It is the content of a {@link
 * SignedContent}. The catalog keeps the grant until the run is over. The server that will destroy
 * data checks the grant once, commits its nonce together with the ledger entry, and does not check
 * the expiry again for that operation.
 *
 * @param run original run id: no other run can use the grant
 * @param command the permitted work: "delete-volume", "restore" (overwriting), "delete-point",
 *     "apply", "merge"
 * @param createdVersion version of the volume's first record, so that the grant is not valid for a
 *     later volume with the same name; empty if no volume is destroyed
 * @param target the data to be destroyed: HOST:/path; a gid in decimal (for an apply, the oldest
 *     point to keep); "FROM-TO" for a merge; "data" when a volume is deleted with its data;
 *     otherwise ""
 * @param server the only server that may destroy the data; empty for any server that has the target
 */
public record Grant(
    String group,
    String run,
    String command,
    String volume,
    Optional<Long> createdVersion,
    String target,
    Optional<String> server,
    Instant expiry,
    String nonce) {
  /**
   * Time from signing to expiry. The period is long because a run may have to wait for a server
   * before its grant is checked. The catalog remembers finished runs for at least as long.
   */
  public static final Duration VALID_FOR = Duration.ofDays(1);

  /** The time at which the grant was signed. */
  public Instant signedAt() {
    return expiry.minus(VALID_FOR);
  }

  public Grant {
    Objects.requireNonNull(group, "group");
    Objects.requireNonNull(run, "run");
    Objects.requireNonNull(command, "command");
    Names.requireValid("volume", volume);
    Objects.requireNonNull(createdVersion, "createdVersion");
    Objects.requireNonNull(target, "target");
    Objects.requireNonNull(server, "server");
    Objects.requireNonNull(expiry, "expiry");
    Objects.requireNonNull(nonce, "nonce");
  }
}
