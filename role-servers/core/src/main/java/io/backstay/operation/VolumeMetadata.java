package io.backstay.operation;

import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import java.time.Instant;
import java.util.Optional;

/**
 * A server's durable metadata for one volume. It is replaced as a whole, so the effect of an
 * operation and its ledger entry are committed together.
 *
 * @param <M> the role's own type
 */
public interface VolumeMetadata<M extends VolumeMetadata<M>> {
  String volume();

  /** The steady state from the role's state table. Running operations are tracked in the ledger. */
  Enum<?> state();

  /** The newest signed protection record. Empty if the volume is unknown. */
  Optional<SignedContent> signed();

  /** The content of {@link #signed}. */
  Optional<VolumeRecord> record();

  OperationLedger ledger();

  M withLedger(OperationLedger ledger);

  /**
   * Records that an operation has finished. A role overrides this to keep information for longer
   * than the ledger does.
   */
  default M withFinishedOperation(LedgerEntry entry, Instant now) {
    return withLedger(ledger().withEntry(entry, now));
  }

  /** A copy of this metadata under a quarantine name; empty for roles that never quarantine. */
  default Optional<M> withQuarantineName(String volume) {
    return Optional.empty();
  }
}
