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
public record Remedy(Way way, List<Step> steps, String loses, String advice) {
  public Remedy {
    steps = List.copyOf(steps);
  }

  /** A remedy that loses nothing. */
  public static Remedy harmless(Way way, Step... steps) {
    return new Remedy(way, List.of(steps), "", "");
  }

  /** A remedy that must be performed manually. */
  public static Remedy byHand(String task, Step... then) {
    return new Remedy(
        Way.MANUAL,
        Stream.concat(Stream.of(new Step.ByHand(task)), Stream.of(then)).toList(),
        "",
        "");
  }

  /** This remedy, with a warning that it destroys the given data. */
  public Remedy losing(String data) {
    return new Remedy(way, steps, data, advice);
  }

  /** This remedy as shown on another host, where users can only start and stop servers. */
  Remedy givenAt(String host) {
    return new Remedy(
        way,
        steps.stream()
            .map(step ->
                switch (step) {
                  case Step.Up _, Step.Signal _, Step.EndTest _, Step.ByHand _, Step.OnHost _ ->
                      step;
                  case Step.Run _,
                      Step.Kick _,
                      Step.Adopt _,
                      Step.AcceptLoss _,
                      Step.StopVolume _,
                      Step.StartVolume _,
                      Step.EndRun _,
                      Step.Disk _,
                      Step.StartRepair _,
                      Step.Rejoin _ ->
                      new Step.OnHost(host, step);
                })
            .toList(),
        loses,
        advice);
  }

  /** This remedy, with all its commands to be typed on another host. */
  public Remedy on(String host) {
    return new Remedy(way, steps.stream().map(step -> step.on(host)).toList(), loses, advice);
  }

  /** The other host on which all commands must be typed; empty if there is no single such host. */
  public Optional<String> host() {
    List<Optional<String>> hosts =
        steps.stream()
            .filter(step -> !(step instanceof Step.ByHand))
            .map(step ->
                step instanceof Step.OnHost there
                    ? Optional.of(there.host())
                    : Optional.<String>empty())
            .distinct()
            .toList();
    return hosts.size() == 1 ? hosts.getFirst() : Optional.empty();
  }

  /** This remedy as typed on its {@link #host}, without ssh. */
  public Remedy typedThere() {
    if (host().isEmpty()) return this;
    return new Remedy(
        way,
        steps.stream()
            .map(step -> step instanceof Step.OnHost there ? there.step() : step)
            .toList(),
        loses,
        advice);
  }

  /** Whether an operator must accept a loss. */
  public boolean needsApproval() {
    // A server that holds no data of its own can be replaced without approval.
    return way.needsApproval() && (way != Way.REPLACE || !loses.isEmpty());
  }

  /** The manual step that must be done first, if any. */
  public Optional<String> task() {
    return steps.stream()
        .filter(Step.ByHand.class::isInstance)
        .map(step -> ((Step.ByHand) step).task())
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
            .map(path -> "backstay --dir %s ".formatted(CommandOfRun.quoted(path.toString())))
            .orElse("backstay ");
    return steps.stream()
        .map(Step::command)
        .filter(line -> !line.isEmpty())
        .map(line -> line.startsWith("backstay ") ? backstay + line.substring(9) : line)
        .collect(Collectors.joining(" && "));
  }
}
