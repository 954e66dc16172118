package io.backstay.proxy;

import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Signed;
import io.backstay.volume.Ledger;
import io.backstay.volume.StateTable;
import io.backstay.volume.VolumeMetadata;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The metadata of one volume at a proxy. The proxy receives the volume's record from a storage
 * server or archive when a transfer begins (rule M3).
 *
 * @param signed the newest record seen, signed by the catalog; present unless the state is CLEAR
 * @param record the content of {@code signed}
 */
public record ProxyVolume(
    String volume,
    State state,
    Optional<Signed> signed,
    Optional<ProtectionRecord> record,
    Ledger ledger)
    implements VolumeMetadata<ProxyVolume> {

  /** Steady states, with the names that walb uses. */
  public enum State {
    CLEAR,
    STARTED
  }

  public static final StateTable<State> TABLE =
      new StateTable<>(
          "proxy",
          List.of(
              new StateTable.Row<>(State.CLEAR, OperationKind.CLEAR_VOLUME, State.CLEAR),
              new StateTable.Row<>(State.STARTED, OperationKind.CLEAR_VOLUME, State.CLEAR)));

  public ProxyVolume {
    Objects.requireNonNull(state, "state");
    Objects.requireNonNull(ledger, "ledger");
    if ((state == State.CLEAR) != record.isEmpty() || record.isPresent() != signed.isPresent())
      throw new IllegalArgumentException(
          "volume %s is in state %s with record %s".formatted(volume, state, record));
  }

  static ProxyVolume unknown(String volume) {
    return new ProxyVolume(volume, State.CLEAR, Optional.empty(), Optional.empty(), Ledger.EMPTY);
  }

  @Override
  public ProxyVolume with(Ledger newLedger) {
    return new ProxyVolume(volume, state, signed, record, newLedger);
  }

  /** Adopts the given record, unless a newer one is known. */
  ProxyVolume under(Signed newSigned, ProtectionRecord newRecord) {
    if (record.isPresent() && record.get().version() >= newRecord.version()) return this;
    return new ProxyVolume(
        volume, State.STARTED, Optional.of(newSigned), Optional.of(newRecord), ledger);
  }

  ProxyVolume clear() {
    return new ProxyVolume(volume, State.CLEAR, Optional.empty(), Optional.empty(), ledger);
  }
}
