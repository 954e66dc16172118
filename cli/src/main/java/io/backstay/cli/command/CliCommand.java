package io.backstay.cli.command;

import io.backstay.cli.terminal.PartialResultWarning;
import io.backstay.client.connection.PartialResult;
import io.backstay.model.BackstayException;
import io.backstay.workflow.core.RunInput;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Function;

/** Base class of CLI commands. */
public abstract class CliCommand implements Callable<Integer> {
  /** The shell in which the command was typed. */
  protected CliContext cliContext;

  public final CliCommand bindContext(CliContext typed) {
    cliContext = typed;
    return this;
  }

  /** Prints a result as JSON or as text, depending on the output format. */
  protected final <T> T print(T result, Function<T, String> text) {
    cliContext.output().printObject(result, () -> text.apply(result));
    return result;
  }

  /** Prints a list, and returns exit code 3 if it is incomplete. */
  protected final <T> int print(
      PartialResult<List<T>> list, Function<List<T>, String> text, String attempted) {
    cliContext.output().printList(list.value(), () -> text.apply(list.value()));
    return PartialResultWarning.reportFailedServers(cliContext.output(), list, attempted);
  }

  /** Starts a run, follows it and prints its result. Returns the exit code. */
  protected final int run(RunInput<?> input)
      throws BackstayException, IOException, InterruptedException {
    return run(input, RunPrinter.WaitMode.FOLLOW);
  }

  protected final int run(RunInput<?> input, RunPrinter.WaitMode waitMode)
      throws BackstayException, IOException, InterruptedException {
    return new RunPrinter(cliContext).print(cliContext.client().runs().start(input), waitMode);
  }
}
