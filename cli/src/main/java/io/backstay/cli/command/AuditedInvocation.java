package io.backstay.cli.command;

import io.backstay.client.connection.CommandError;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.FileAuditLog;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.supervisor.CatalogLossHandler;
import io.backstay.model.AuditEntry;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.regex.Pattern;

/**
 * A command issued by a person or a script. Commands that can change the group are logged, whether
 * or not they succeed.
 */
public final class AuditedInvocation {
  /** Commands that are read-only or that work on files outside the group. */
  private static final Set<String> READ_ONLY_COMMANDS =
      Set.of("status", "check", "doctor", "log", "tool", "manual", "file", "demo");

  /** Unlike simulated failures, these drills do not change the group. */
  private static final Set<String> REHEARSALS = Set.of("run", "restore");

  /** Read-only subcommands, as in "volume list". */
  private static final Set<String> READ_ONLY_SUBCOMMANDS =
      Set.of("list", "status", "show", "plan", "wait", "report", "check", "inspect", "send");

  private static final Set<String> HARMLESS_OPTIONS =
      Set.of("-h", "--help", "-V", "--version", "--dry-run");

  /** The global and hook options, whose values must not be mistaken for command words. */
  private static final Set<String> OPTIONS_WITH_VALUE =
      Set.of("-o", "--output", "--dir", "--before-cut", "--after-cut");

  private static final Pattern HOOK_OPTION = Pattern.compile("--(before|after)-cut");

  private final CliContext cliContext;
  private final String line;
  private final List<String> arguments;

  /**
   * @param line the command line without secrets
   * @param arguments the arguments as typed
   */
  public AuditedInvocation(CliContext cliContext, String line, List<String> arguments) {
    this.cliContext = cliContext;
    this.line = line;
    this.arguments = arguments;
  }

  public int runAndAudit(IntSupplier command) {
    if (!isMutating()) return command.getAsInt();
    Instant startedAt = cliContext.env().now();
    int exit;
    try (ShutdownHook _ =
        new ShutdownHook("log", () -> log(startedAt, CommandError.EXIT_DETACHED))) {
      exit = command.getAsInt();
    }
    log(startedAt, exit);
    return exit;
  }

  /**
   * The arguments without options. Values of options not in {@link #OPTIONS_WITH_VALUE} are kept.
   */
  public static List<String> positionalArguments(List<String> arguments) {
    List<String> words = new ArrayList<>();
    for (int i = 0; i < arguments.size(); i++) {
      if (OPTIONS_WITH_VALUE.contains(arguments.get(i))) i++;
      else if (!arguments.get(i).startsWith("-")) words.add(arguments.get(i));
    }
    return words;
  }

  boolean isMutating() {
    List<String> words = positionalArguments(arguments);
    if (words.indexOf("group") == 0) words = words.subList(1, words.size());
    if (words.isEmpty() || arguments.stream().anyMatch(HARMLESS_OPTIONS::contains)) return false;
    String second = words.size() > 1 ? words.get(1) : "";
    boolean isRehearsal = words.getFirst().equals("drill") && REHEARSALS.contains(second);
    return !READ_ONLY_COMMANDS.contains(words.getFirst())
        && !READ_ONLY_SUBCOMMANDS.contains(second)
        && !isRehearsal
        && !(words.getFirst().equals("config") && !second.equals("apply"));
  }

  private void log(Instant startedAt, int exit) {
    if (exit == CommandError.EXIT_USAGE || !cliContext.layout().exists()) return;
    try (LocalGroup local = cliContext.openGroup()) {
      GroupConfigFile group = GroupConfigFile.read(cliContext.layout());
      AuditEntry entry =
          new AuditEntry(startedAt, cliContext.user(), group.host(), redactedLine(), exit);
      if (group.isOperatorHost()) local.client(group).servers().recordAuditEntry(entry);
      else {
        new FileAuditLog(cliContext.layout()).add(entry);
        if (group.isFirstHost()
            && group.localCatalogNode().isPresent()
            && new CatalogLossHandler(cliContext.layout(), group).usesRaft()
            && local.controller().isRunning(group))
          local.client(group).servers().recordAuditOnCatalogHosts(entry);
      }
    } catch (IOException | BackstayException e) {
      cliContext.output().printMessage("backstay: this command was not logged: " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Hides secrets: a webhook URL is often secret, and a hook may contain a password. */
  private String redactedLine() {
    List<String> words = positionalArguments(arguments);
    if (arguments.stream().anyMatch(argument -> HOOK_OPTION.matcher(argument).lookingAt()))
      return "backstay " + String.join(" ", words.subList(0, Math.min(3, words.size())));
    if (words.getFirst().equals("notify"))
      return "backstay " + String.join(" ", words.subList(0, Math.min(2, words.size())));
    return line;
  }
}
