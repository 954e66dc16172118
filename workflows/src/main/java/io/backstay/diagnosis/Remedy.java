package io.backstay.diagnosis;

import io.backstay.recovery.Way;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The solution of a problem.
 *
 * @param steps in order; empty if nothing helps
 * @param loses data that are gone afterwards, for people; empty if there are none
 * @param advice what a person should consider first, such as a way that loses less; empty if there
 *     is nothing
 */
public record Remedy(Way way, List<Step> steps, String loses, String advice) {
  public Remedy {
    steps = List.copyOf(steps);
  }

  /** A remedy that loses nothing. */
  public static Remedy harmless(Way way, Step... steps) {
    return new Remedy(way, List.of(steps), "", "");
  }

  /** A remedy that only a person can carry out. */
  public static Remedy byHand(String task, Step... then) {
    return new Remedy(
        Way.BY_HAND,
        Stream.concat(Stream.of(new Step.ByHand(task)), Stream.of(then)).toList(),
        "",
        "");
  }

  /** The same remedy with a warning that it destroys this data. */
  public Remedy losing(String data) {
    return new Remedy(way, steps, data, advice);
  }

  /** The same remedy for somebody on a host where only servers can be started and stopped. */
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
                      Step.Rejoin _ ->
                      new Step.OnHost(host, step);
                })
            .toList(),
        loses,
        advice);
  }

  /** Whether a person must accept a loss. */
  public boolean needsApproval() {
    // The files of a server without data of its own can always be replaced.
    return way.needsApproval() && (way != Way.REPLACE || !loses.isEmpty());
  }

  /** A step that only a person can do, and that comes first. */
  public Optional<String> task() {
    return steps.stream()
        .filter(Step.ByHand.class::isInstance)
        .map(step -> ((Step.ByHand) step).task())
        .findFirst();
  }

  /** The text that a person types: commands joined by "&&"; empty if no command helps. */
  public String command() {
    return command(Optional.empty());
  }

  /**
   * @param directory of the group, if commands must name it with --dir
   */
  public String command(Optional<Path> directory) {
    String backstay = directory.map("backstay --dir %s "::formatted).orElse("backstay ");
    return steps.stream()
        .map(Step::command)
        .filter(line -> !line.isEmpty())
        .map(line -> line.startsWith("backstay ") ? backstay + line.substring(9) : line)
        .collect(Collectors.joining(" && "));
  }
}
