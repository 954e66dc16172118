package io.backstay.operation;

import io.backstay.model.BackstayException;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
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
public record StateTransitionTable<S extends Enum<S>>(
    String role, List<Transition<S>> transitions) {

  public record Transition<S extends Enum<S>>(S from, OperationKind operation, S to) {}

  public StateTransitionTable {
    transitions = List.copyOf(transitions);
    for (Transition<S> transition : transitions) {
      long same =
          transitions.stream()
              .filter(r -> r.from == transition.from && r.operation == transition.operation)
              .count();
      if (same != 1)
        throw new IllegalArgumentException("%s: two rows for %s".formatted(role, transition));
    }
  }

  /** The row for this state and operation. */
  public Optional<Transition<S>> findTransition(S from, OperationKind operation) {
    return transitions.stream()
        .filter(transition -> transition.from == from && transition.operation == operation)
        .findFirst();
  }

  /**
   * Returns the row that allows the operation to start now. All operations are checked here.
   *
   * @param running operations that are running on the volume
   * @throws BackstayException naming the state or the running operation that prevents the start
   */
  public Transition<S> requireAllowedTransition(
      String volume, S from, OperationKind operation, Collection<OperationKind> running)
      throws BackstayException {
    String attempted = "%s of %s".formatted(operation.externalName(), volume);
    Optional<OperationKind> other =
        running.stream()
            .filter(kind -> !ConcurrencyRules.canRunConcurrently(operation, kind))
            .findFirst();
    // Retention runs unattended every day, so conflicts that involve it wait instead of failing.
    if (other.isPresent()
        && (operation == OperationKind.RETAIN || other.get() == OperationKind.RETAIN))
      throw ErrorCode.BUSY
          .exception("%s of %s must finish first".formatted(other.get().externalName(), volume))
          .attempted(attempted)
          .next("wait: the run continues automatically");
    if (other.isPresent()) {
      throw ErrorCode.WRONG_STATE
          .exception("not possible while %s is running".formatted(other.get().externalName()))
          .attempted(attempted)
          .found("state %s, running: %s".formatted(from, running))
          .next("wait for that operation, or cancel it (see backstay run list)");
    }
    Optional<Transition<S>> row = findTransition(from, operation);
    if (row.isPresent()) return row.get();
    String allowed =
        transitions.stream()
            .filter(r -> r.operation == operation)
            .map(r -> r.from.name())
            .collect(Collectors.joining(" or "));
    throw new BackstayException(
        ErrorInfo.of(
                from.name().equals("CLEAR") && operation != OperationKind.ADD_VOLUME
                    ? ErrorCode.UNKNOWN_VOLUME
                    : ErrorCode.WRONG_STATE,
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
