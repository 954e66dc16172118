package io.backstay.volume;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Signed;
import java.time.Instant;
import java.util.Optional;

/**
 * The durable metadata that a server has about one volume. They are replaced as a whole, so the
 * effect of an operation and its ledger entry are committed together (rule K3).
 *
 * @param <M> the role's own type
 */
public interface VolumeMetadata<M extends VolumeMetadata<M>> {
  String volume();

  /** The steady state in the role's table. Running operations are in the ledger. */
  Enum<?> state();

  /** The newest record. Empty if the volume is not known. */
  Optional<Signed> signed();

  /** The content of {@link #signed}. */
  Optional<ProtectionRecord> record();

  Ledger ledger();

  M with(Ledger ledger);

  /**
   * Records the end of an operation. A role overrides this to keep what it needs for longer than
   * the ledger does (rule G11).
   */
  default M ended(LedgerEntry entry, Instant now) {
    return with(ledger().with(entry, now));
  }

  /**
   * The same metadata with another name, for a volume that was put aside. Empty for roles that
   * never do this.
   */
  default Optional<M> named(String volume) {
    return Optional.empty();
  }
}
