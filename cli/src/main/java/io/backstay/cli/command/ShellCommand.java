package io.backstay.cli.command;

import io.backstay.cli.terminal.MissingAnswers;
import io.backstay.client.connection.Partial;
import io.backstay.model.RefusedException;
import io.backstay.workflow.core.RunInput;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Function;

/** Base class of CLI commands. */
public abstract class ShellCommand implements Callable<Integer> {
  /** The shell in which the command was typed. */
  protected Shell shell;

  public final ShellCommand in(Shell typed) {
    shell = typed;
    return this;
  }

  /** Prints a result as JSON or as text, depending on the output format. */
  protected final <T> T print(T result, Function<T, String> text) {
    shell.output().object(result, () -> text.apply(result));
    return result;
  }

  /** Prints a list, and returns exit code 3 if it is incomplete. */
  protected final <T> int print(
      Partial<List<T>> list, Function<List<T>, String> text, String attempted) {
    shell.output().list(list.value(), () -> text.apply(list.value()));
    return MissingAnswers.end(shell.output(), list, attempted);
  }

  /** Starts a run, follows it and prints its result. Returns the exit code. */
  protected final int run(RunInput<?> input)
      throws RefusedException, IOException, InterruptedException {
    return run(input, RunPrinter.Stay.FOLLOW);
  }

  protected final int run(RunInput<?> input, RunPrinter.Stay stay)
      throws RefusedException, IOException, InterruptedException {
    return new RunPrinter(shell).print(shell.client().runs().start(input), stay);
  }
}
