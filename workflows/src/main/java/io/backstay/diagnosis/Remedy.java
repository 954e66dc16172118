package io.backstay.diagnosis;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The solution to a problem.
 *
 * @param steps in order; empty if nothing helps
 * @param loses describes the data that will be lost; empty if none
 * @param advice what the operator should consider first, such as an alternative that loses less;
 *     empty if none
 */
public record Remedy(RemedyKind kind, List<RemedyStep> steps, String loses, String advice) {
  public Remedy {
    steps = List.copyOf(steps);
  }

  /** A remedy that loses nothing. */
  public static Remedy lossless(RemedyKind kind, RemedyStep... steps) {
    return new Remedy(kind, List.of(steps), "", "");
  }

  /** A remedy that must be performed manually. */
  public static Remedy manual(String task, RemedyStep... then) {
    return new Remedy(
        RemedyKind.MANUAL,
        Stream.concat(Stream.of(new RemedyStep.Manual(task)), Stream.of(then)).toList(),
        "",
        "");
  }

  /** This remedy, with a warning that it destroys the given data. */
  public Remedy withDataLossWarning(String data) {
    return new Remedy(kind, steps, data, advice);
  }

  /** This remedy as shown on another host, where users can only start and stop servers. */
  Remedy forRemoteHost(String host) {
    return new Remedy(
        kind,
        steps.stream()
            .map(step ->
                switch (step) {
                  case RemedyStep.StartServers _,
                      RemedyStep.SignalProcess _,
                      RemedyStep.EndSimulation _,
                      RemedyStep.Manual _,
                      RemedyStep.OnOtherHost _ ->
                      step;
                  case RemedyStep.StartWorkflow _,
                      RemedyStep.Kick _,
                      RemedyStep.Adopt _,
                      RemedyStep.AcceptLoss _,
                      RemedyStep.StopVolume _,
                      RemedyStep.StartVolume _,
                      RemedyStep.TerminateRun _,
                      RemedyStep.ChangePoolDisk _,
                      RemedyStep.ExpeditePoolRepair _,
                      RemedyStep.Rejoin _ ->
                      new RemedyStep.OnOtherHost(host, step);
                })
            .toList(),
        loses,
        advice);
  }

  /** This remedy, with all its commands to be typed on another host. */
  public Remedy onHost(String host) {
    return new Remedy(kind, steps.stream().map(step -> step.onHost(host)).toList(), loses, advice);
  }

  /** The other host on which all commands must be typed; empty if there is no single such host. */
  public Optional<String> host() {
    List<Optional<String>> hosts =
        steps.stream()
            .filter(step -> !(step instanceof RemedyStep.Manual))
            .map(step ->
                step instanceof RemedyStep.OnOtherHost there
                    ? Optional.of(there.host())
                    : Optional.<String>empty())
            .distinct()
            .toList();
    return hosts.size() == 1 ? hosts.getFirst() : Optional.empty();
  }

  /** This remedy as typed on its {@link #host}, without ssh. */
  public Remedy withoutSsh() {
    if (host().isEmpty()) return this;
    return new Remedy(
        kind,
        steps.stream()
            .map(step -> step instanceof RemedyStep.OnOtherHost there ? there.step() : step)
            .toList(),
        loses,
        advice);
  }

  /** Whether an operator must accept a loss. */
  public boolean needsApproval() {
    // A server that holds no data of its own can be replaced without approval.
    return kind.needsApproval() && (kind != RemedyKind.REPLACE || !loses.isEmpty());
  }

  /** The manual step that must be done first, if any. */
  public Optional<String> manualTask() {
    return steps.stream()
        .filter(RemedyStep.Manual.class::isInstance)
        .map(step -> ((RemedyStep.Manual) step).task())
        .findFirst();
  }

  /** The command line to type: commands joined by "&&"; empty if no command helps. */
  public String command() {
    return command(Optional.empty());
  }

  /**
   * @param directory the group's directory, if commands must specify it with --dir
   */
  public String command(Optional<Path> directory) {
    String backstay =
        directory
            .map(path ->
                "backstay --dir %s ".formatted(EquivalentCommandFormatter.quote(path.toString())))
            .orElse("backstay ");
    return steps.stream()
        .map(RemedyStep::command)
        .filter(line -> !line.isEmpty())
        .map(line -> line.startsWith("backstay ") ? backstay + line.substring(9) : line)
        .collect(Collectors.joining(" && "));
  }
}
