package io.backstay.proxy;

import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.OperationLedger;
import io.backstay.operation.StateTransitionTable;
import io.backstay.operation.VolumeMetadata;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The metadata of one volume at a proxy. The proxy receives the volume's record from a storage
 * server or archive when a transfer begins.
 *
 * @param signed the newest record seen, signed by the catalog; present unless the state is CLEAR
 * @param record the content of {@code signed}
 */
public record ProxyVolumeMetadata(
    String volume,
    State state,
    Optional<SignedContent> signed,
    Optional<VolumeRecord> record,
    OperationLedger ledger)
    implements VolumeMetadata<ProxyVolumeMetadata> {

  /** Steady states, with the names that walb uses. */
  public enum State {
    CLEAR,
    STARTED
  }

  public static final StateTransitionTable<State> TABLE =
      new StateTransitionTable<>(
          "proxy",
          List.of(
              new StateTransitionTable.Transition<>(
                  State.CLEAR, OperationKind.DELETE_VOLUME, State.CLEAR),
              new StateTransitionTable.Transition<>(
                  State.STARTED, OperationKind.DELETE_VOLUME, State.CLEAR)));

  public ProxyVolumeMetadata {
    Objects.requireNonNull(state, "state");
    Objects.requireNonNull(ledger, "ledger");
    if ((state == State.CLEAR) != record.isEmpty() || record.isPresent() != signed.isPresent())
      throw new IllegalArgumentException(
          "volume %s is in state %s with record %s".formatted(volume, state, record));
  }

  static ProxyVolumeMetadata empty(String volume) {
    return new ProxyVolumeMetadata(
        volume, State.CLEAR, Optional.empty(), Optional.empty(), OperationLedger.EMPTY);
  }

  @Override
  public ProxyVolumeMetadata withLedger(OperationLedger newLedger) {
    return new ProxyVolumeMetadata(volume, state, signed, record, newLedger);
  }

  /** Adopts the given record, unless a newer one is known. */
  ProxyVolumeMetadata withRecordIfNewer(SignedContent newSigned, VolumeRecord newRecord) {
    if (record.isPresent() && record.get().version() >= newRecord.version()) return this;
    return new ProxyVolumeMetadata(
        volume, State.STARTED, Optional.of(newSigned), Optional.of(newRecord), ledger);
  }

  ProxyVolumeMetadata clear() {
    return new ProxyVolumeMetadata(volume, State.CLEAR, Optional.empty(), Optional.empty(), ledger);
  }
}
