package io.backstay.cli.command;

import io.backstay.client.connection.Failure;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.CommandLog;
import io.backstay.host.group.GroupFile;
import io.backstay.host.supervisor.LostCatalog;
import io.backstay.model.GivenCommand;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.regex.Pattern;

/**
 * A command issued by a person or a script. Commands that can change the group are logged, whether
 * or not they succeed (rule N7).
 *
 * @param line the command line without secrets
 * @param arguments the arguments as typed
 */
public record TypedCommand(Shell shell, String line, List<String> arguments) {
  /** Commands that are read-only or that work on files outside the group. */
  private static final Set<String> QUESTIONS =
      Set.of("status", "check", "doctor", "log", "tool", "manual", "file", "demo");

  /** Unlike simulated failures, these drills do not change the group. */
  private static final Set<String> REHEARSALS = Set.of("run", "restore");

  /** Read-only subcommands, as in "volume list". */
  private static final Set<String> ASKING =
      Set.of("list", "status", "show", "plan", "wait", "report", "check", "inspect", "send");

  private static final Set<String> HARMLESS_OPTIONS =
      Set.of("-h", "--help", "-V", "--version", "--dry-run");

  /** The global and hook options, whose values must not be mistaken for command words. */
  private static final Set<String> WITH_VALUE =
      Set.of("-o", "--output", "--dir", "--before-cut", "--after-cut");

  private static final Pattern HOOK_OPTION = Pattern.compile("--(before|after)-cut");

  public int run(IntSupplier command) {
    if (!mayChange()) return command.getAsInt();
    Instant begun = shell.time().now();
    int exit;
    try (AtExit _ = new AtExit("log", () -> log(begun, Failure.EXIT_DETACHED))) {
      exit = command.getAsInt();
    }
    log(begun, exit);
    return exit;
  }

  /** The arguments without options. Values of options not in {@link #WITH_VALUE} are kept. */
  public static List<String> words(List<String> arguments) {
    List<String> words = new ArrayList<>();
    for (int i = 0; i < arguments.size(); i++) {
      if (WITH_VALUE.contains(arguments.get(i))) i++;
      else if (!arguments.get(i).startsWith("-")) words.add(arguments.get(i));
    }
    return words;
  }

  boolean mayChange() {
    List<String> words = words(arguments);
    if (words.indexOf("group") == 0) words = words.subList(1, words.size());
    if (words.isEmpty() || arguments.stream().anyMatch(HARMLESS_OPTIONS::contains)) return false;
    String second = words.size() > 1 ? words.get(1) : "";
    boolean isRehearsal = words.getFirst().equals("drill") && REHEARSALS.contains(second);
    return !QUESTIONS.contains(words.getFirst()) && !ASKING.contains(second) && !isRehearsal;
  }

  private void log(Instant begun, int exit) {
    if (exit == Failure.EXIT_USAGE || !shell.layout().exists()) return;
    try (LocalGroup local = shell.openGroup()) {
      GroupFile group = GroupFile.read(shell.layout());
      GivenCommand given = new GivenCommand(begun, shell.user(), group.node(), shown(), exit);
      if (group.isOfOperator()) local.client(group).servers().log(given);
      else {
        new CommandLog(shell.layout()).add(given);
        if (group.isOfFirstHost()
            && group.ownNode().isPresent()
            && new LostCatalog(shell.layout(), group).usesRaft()
            && local.processes().lives(group)) local.client(group).servers().logOnNodes(given);
      }
    } catch (IOException | RefusedException e) {
      shell.output().say("backstay: this command was not logged: " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Hides secrets: a webhook URL is often secret, and a hook may contain a password. */
  private String shown() {
    List<String> words = words(arguments);
    if (arguments.stream().anyMatch(argument -> HOOK_OPTION.matcher(argument).lookingAt()))
      return "backstay " + String.join(" ", words.subList(0, Math.min(3, words.size())));
    if (words.getFirst().equals("notify"))
      return "backstay " + String.join(" ", words.subList(0, Math.min(2, words.size())));
    return line;
  }
}
