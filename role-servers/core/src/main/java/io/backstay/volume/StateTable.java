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
 * A role's state machine as a table: the operations that may start in each steady state, and the
 * state that follows when each succeeds. While an operation runs, the state is derived from the
 * ledger. If the operation is refused, cancelled or parked, the state does not change (mission row
 * A15). {@code docs/contributing/state-machines.md} is generated from these tables.
 *
 * @param role title in the document, such as "storage, plain volume"
 */
public record StateTable<S extends Enum<S>>(String role, List<Row<S>> rows) {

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
   * Returns the row that allows the operation to start now. All operations are checked here.
   *
   * @param running operations that are running on the volume
   * @throws RefusedException naming the state or the running operation that prevents the start
   */
  public Row<S> admit(
      String volume, S from, OperationKind operation, Collection<OperationKind> running)
      throws RefusedException {
    String attempted = "%s of %s".formatted(operation.word(), volume);
    Optional<OperationKind> other =
        running.stream().filter(kind -> !Exclusion.mayRunBeside(operation, kind)).findFirst();
    // Retention runs unattended every day, so conflicts that involve it wait instead of failing
    // (rule G4).
    if (other.isPresent()
        && (operation == OperationKind.RETAIN || other.get() == OperationKind.RETAIN))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.BUSY,
                  "%s of %s must finish first".formatted(other.get().word(), volume))
              .attempted(attempted)
              .next("wait: the run continues automatically"));
    if (other.isPresent()) {
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.WRONG_STATE,
                  "not possible while %s is running".formatted(other.get().word()))
              .attempted(attempted)
              .found("state %s, running: %s".formatted(from, running))
              .next("wait for that operation, or cancel it (see backstay run list)"));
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
                    ? "the volume is in state %s, but this kind of volume never supports the operation"
                        .formatted(from)
                    : "the volume is in state %s; the operation requires state %s"
                        .formatted(from, allowed))
            .attempted(attempted)
            .found("state " + from)
            .next("see 'backstay volume show " + volume + "'"));
  }
}
