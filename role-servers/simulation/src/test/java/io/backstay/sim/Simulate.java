package io.backstay.sim;

import io.backstay.sim.flow.FlowWorld;
import io.backstay.sim.flow.SimulationLength;
import io.backstay.sim.log.LogWorld;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Runs many simulations, one seed each: {@code --seeds N [--seed S] [--log | --flow [--short]]
 * [--verbose]}. Prints one line for each failure, with the command to reproduce it, and a summary.
 * The exit code is 1 if any failed. {@code --log}: only one logged volume instead of a whole group,
 * which takes a hundredth of the time. {@code --flow}: whole groups with continuous backup; with
 * {@code --short}, shorter ones, as in CI.
 */
public final class Simulate {
  private static final String USAGE =
      """
      usage: backstay simulate [--seeds N] [--seed S] [--log | --flow [--short]] [--verbose]
        --seeds N   number of simulated groups. Default: 100
        --seed S    the first seed. Default: 1. From 100000000 on, archives have pools of disks.
                    Add 50000000 for encrypted archives
        --log       simulate one logged volume instead of a group
        --flow      simulate a group with continuous backup
        --short     with --flow: shorter simulations, as in the tests
        --verbose   show every step, and stack traces of failures
      examples:
        backstay simulate --flow --seeds 50
        backstay simulate --flow --seeds 1 --seed 24 --verbose\
      """;

  private static final int TEXT_MAX = 1500;

  /** Runs one world. */
  private interface World {
    WorldResult run(long seed, Optional<Consumer<String>> listener);
  }

  private Simulate() {}

  public static void main(String[] arguments) {
    long many = 100;
    long first = 1;
    boolean verbose = false;
    String kind = "";
    for (int i = 0; i < arguments.length; i++) {
      switch (arguments[i]) {
        case "--seeds" -> many = Long.parseLong(arguments[++i]);
        case "--seed" -> first = Long.parseLong(arguments[++i]);
        case "--verbose" -> verbose = true;
        case "--log", "--flow", "--short" -> kind += " " + arguments[i];
        default -> {
          System.err.println(USAGE);
          System.exit(2);
        }
      }
    }
    // Otherwise, the JDK's list of threads would keep killed threads in memory.
    System.setProperty("jdk.trackAllThreads", "false");
    World world =
        switch (kind) {
          case "" -> Simulation::run;
          case " --log" -> LogWorld::run;
          case " --flow" ->
              (seed, listener) -> FlowWorld.run(seed, SimulationLength.LONG, listener);
          default -> (seed, listener) -> FlowWorld.run(seed, SimulationLength.SHORT, listener);
        };
    Map<String, Long> counts = new TreeMap<>();
    long failed = 0;
    for (long seed = first; seed < first + many; seed++) {
      WorldResult result =
          world.run(seed, verbose ? Optional.of(System.out::println) : Optional.empty());
      result.counts().forEach((event, times) -> counts.merge(event, times, Long::sum));
      if (result.failure().isPresent()) {
        failed++;
        print(seed, kind, result.failure().get(), verbose);
      } else if (verbose) {
        System.out.printf("seed %d: trace %016x%n", seed, result.hash());
      }
    }
    System.out.printf("%d seeds, %d failed%n", many, failed);
    counts.forEach((event, times) -> System.out.printf("%12d %s%n", times, event));
    System.exit(failed > 0 ? 1 : 0);
  }

  private static void print(long seed, String kind, Throwable failure, boolean verbose) {
    String text = failure instanceof InvariantViolation ? failure.getMessage() : failure.toString();
    System.out.printf(
        "seed %d failed: %s%n  replay: ./backstay simulate%s --seeds 1 --seed %d --verbose%n",
        seed, text.substring(0, Math.min(TEXT_MAX, text.length())), kind, seed);
    if (verbose) failure.printStackTrace(System.out);
  }
}
