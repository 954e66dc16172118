package io.backstay.volume;

import io.backstay.model.Exclusion;
import io.backstay.model.OperationKind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * A role's state machine as a table: the operations that may begin in each steady state, and the
 * states after their success. While an operation runs, the state is derived from the ledger. If it
 * is refused, cancelled or parked, the state does not change (mission row A15). {@code
 * docs/contributing/state-machines.md} is generated from these tables.
 *
 * @param role title in the document, such as "storage, plain volume"
 */
public record StateTable<S extends Enum<S>>(String role, List<Row<S>> rows) {

  /** One line of the table. */
  public record Row<S extends Enum<S>>(S from, OperationKind operation, S to) {}

  public StateTable {
    rows = List.copyOf(rows);
    for (Row<S> row : rows) {
      long same =
          rows.stream().filter(r -> r.from == row.from && r.operation == row.operation).count();
      if (same != 1) throw new IllegalArgumentException("%s: two rows for %s".formatted(role, row));
    }
  }

  /** The row for this state and operation. */
  public Optional<Row<S>> row(S from, OperationKind operation) {
    return rows.stream().filter(row -> row.from == from && row.operation == operation).findFirst();
  }

  /**
   * Returns the row that allows the operation to begin now. All operations are checked here.
   *
   * @param running operations that are running on the volume
   * @throws RefusedException with the state or the running operation that prevents it
   */
  public Row<S> admit(
      String volume, S from, OperationKind operation, Collection<OperationKind> running)
      throws RefusedException {
    String attempted = "%s of %s".formatted(operation.word(), volume);
    Optional<OperationKind> other =
        running.stream().filter(kind -> !Exclusion.mayRunBeside(operation, kind)).findFirst();
    // Retention runs unattended every day, so it neither fails nor makes others fail (rule G4).
    if (other.isPresent()
        && (operation == OperationKind.RETAIN || other.get() == OperationKind.RETAIN))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.BUSY,
                  "%s of %s has to end first".formatted(other.get().word(), volume))
              .attempted(attempted)
              .next("wait: the run continues by itself"));
    if (other.isPresent()) {
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.WRONG_STATE,
                  "not possible while %s is running".formatted(other.get().word()))
              .attempted(attempted)
              .found("state %s, running: %s".formatted(from, running))
              .next("wait for it, or cancel it (backstay run list)"));
    }
    Optional<Row<S>> row = row(from, operation);
    if (row.isPresent()) return row.get();
    String allowed =
        rows.stream()
            .filter(r -> r.operation == operation)
            .map(r -> r.from.name())
            .collect(Collectors.joining(" or "));
    throw new RefusedException(
        Refusal.of(
                from.name().equals("CLEAR") && operation != OperationKind.ADD_VOLUME
                    ? RefusalCode.UNKNOWN_VOLUME
                    : RefusalCode.WRONG_STATE,
                allowed.isEmpty()
                    ? "the volume is in state %s; no state of its kind allows this".formatted(from)
                    : "the volume is in state %s; this needs state %s".formatted(from, allowed))
            .attempted(attempted)
            .found("state " + from)
            .next("see 'backstay volume show " + volume + "'"));
  }
}
