package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A problem formatted for output (docs/reference/schemas/doctor.json).
 *
 * @param id identifier that is stable for as long as the failure lasts
 * @param kind what is affected and how, such as {@code archive-unreachable}
 * @param volume empty if the problem affects a whole server
 * @param since when the server last responded
 * @param remedy the kind of remedy, see {@link io.backstay.diagnosis.RemedyKind}
 * @param needsApproval whether an operator must accept data loss
 * @param first what the operator must do or consider first
 * @param next the command to run; empty if no command helps
 * @param loses data that this command would discard
 * @param ruledOut better remedies that are not possible now
 * @param otherwise remedies for the volumes if the server never comes back
 */
public record Finding(
    String id,
    String kind,
    Optional<String> volume,
    Optional<String> server,
    Optional<Instant> since,
    List<String> evidence,
    String remedy,
    boolean needsApproval,
    Optional<String> first,
    Optional<String> next,
    Optional<String> loses,
    List<RejectedRemedy> ruledOut,
    List<ServerLossRemedy> otherwise) {
  public Finding {
    evidence = List.copyOf(evidence);
    ruledOut = List.copyOf(ruledOut);
    otherwise = List.copyOf(otherwise);
  }

  /** A better remedy, and why it does not work now. */
  public record RejectedRemedy(String remedy, String reason) {}

  /** The remedy for one volume if a server never returns. */
  public record ServerLossRemedy(
      String volume, String remedy, Optional<String> next, Optional<String> loses) {}

  static Finding of(Problem problem, Optional<Path> directory) {
    Remedy remedy = problem.remedy();
    return new Finding(
        problem.id(),
        problem.kind().externalName(),
        problem.subject().volume(),
        problem.subject().server(),
        problem.since(),
        problem.evidence(),
        remedy.kind().externalName(),
        remedy.needsApproval(),
        remedy.manualTask().or(() -> text(remedy.advice())),
        text(remedy.command(directory)),
        text(remedy.loses()),
        problem.ruledOut().stream()
            .map(rejectedRemedy ->
                new RejectedRemedy(rejectedRemedy.kind().externalName(), rejectedRemedy.reason()))
            .toList(),
        problem.fallbacks().stream()
            .map(lossRemedy ->
                new ServerLossRemedy(
                    lossRemedy.volume(),
                    lossRemedy.remedy().kind().externalName(),
                    text(lossRemedy.remedy().command(directory))
                        .or(lossRemedy.remedy()::manualTask),
                    text(lossRemedy.remedy().loses())))
            .toList());
  }

  /** Tests the finding's kind. A kind that this version does not know passes no test. */
  public boolean hasKind(Predicate<Problem.Kind> test) {
    return Stream.of(Problem.Kind.values())
        .filter(test)
        .anyMatch(known -> known.externalName().equals(kind));
  }

  private static Optional<String> text(String words) {
    return Optional.of(words).filter(text -> !text.isEmpty());
  }
}
