package io.backstay.diagnosis;

import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.policy.DurationText;
import io.backstay.wire.NewCopyFacts;
import io.backstay.wire.NewCopyFacts.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** Says how the copies on a lost archive are being replaced, or why they are not (rule Q12). */
public final class NewCopyProblems {
  private NewCopyProblems() {}

  /**
   * Empty if neither a policy nor an operator has asked for new copies.
   *
   * @param isUp whether a server has answered since the worker's report, which may be 10 s old
   */
  public static Optional<Problem> of(NewCopyFacts facts, Predicate<String> isUp) {
    Optional<NewCopyFacts.Down> down =
        facts.down().stream()
            .filter(one -> one.role() == Role.ARCHIVE && !isUp.test(one.server()))
            .findFirst();
    List<NewCopyFacts.Waiting> waiting =
        facts.waiting().stream().filter(one -> one.reason() != Reason.NO_POLICY).toList();
    boolean isWorking = facts.queued() + facts.inFlight().size() > 0;
    if (down.isEmpty() || !isWorking && waiting.isEmpty() && facts.completed() == 0)
      return Optional.empty();

    String archive = down.get().server();
    List<String> evidence = new ArrayList<>();
    if (isWorking)
      evidence.add(
          "new copies are being made: %d in flight, %d queued%s"
              .formatted(
                  facts.inFlight().size(),
                  facts.queued(),
                  facts
                      .secondsLeft()
                      .map(left -> ", about %s left".formatted(DurationText.text(left)))
                      .orElse("")));
    waiting.forEach(one -> evidence.add(words(one)));
    if (facts.completed() > 0)
      evidence.add(
          "%s a new copy on another archive"
              .formatted(
                  facts.completed() == 1 ? "1 volume has" : facts.completed() + " volumes have"));
    String task =
        isWorking || !waiting.isEmpty()
            ? "to follow the repair: backstay repair status"
            : "if %1$s is permanently lost, run 'backstay server drain %1$s', so that no volume depends on it or has it as its primary archive"
                .formatted(archive);
    return Optional.of(
        new Problem(
            Problem.Kind.REPLICAS_REBUILDING,
            Problem.Subject.server(archive),
            down.get().lastSeen(),
            evidence,
            Remedy.byHand(task),
            List.of(),
            List.of()));
  }

  /** For example, "no new copy of vol0, vol1 yet: ...". */
  public static String words(NewCopyFacts.Waiting waiting) {
    List<String> names = waiting.volumes();
    String which =
        waiting.count() > names.size()
            ? "%s and %d more".formatted(names.getFirst(), waiting.count() - 1)
            : Names.some(names);
    return "no new copy of %s yet: %s".formatted(which, waiting.why());
  }
}
