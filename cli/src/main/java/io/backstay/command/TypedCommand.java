package io.backstay.command;

import io.backstay.group.CommandLog;
import io.backstay.group.GroupFile;
import io.backstay.model.GivenCommand;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.terminal.Failure;
import io.backstay.wire.Command.AddGivenCommand;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.IntSupplier;

/**
 * A command that a person or a script gave. If it may change something in the group, the log gets
 * it, whatever its result is (rule N7).
 *
 * @param line without secrets
 * @param arguments as typed
 */
public record TypedCommand(Shell shell, String line, List<String> arguments) {
  /** Commands that only ask, or that work with files outside of the group. */
  private static final Set<String> QUESTIONS =
      Set.of(
          "status",
          "check",
          "doctor",
          "log",
          "inspect",
          "convert",
          "merge-wdiff",
          "apply-wdiff",
          "completion",
          "manual",
          "file",
          "demo",
          "drill");

  /** The same for second words, such as "volume list". */
  private static final Set<String> ASKING =
      Set.of("list", "show", "plan", "wait", "report", "check", "inspect");

  private static final Set<String> HARMLESS_OPTIONS =
      Set.of("-h", "--help", "-V", "--version", "--dry-run", "--list");

  /** Options whose values are no words: the global ones, and the commands of a hook. */
  private static final Set<String> WITH_VALUE =
      Set.of("-o", "--output", "--dir", "--before-cut", "--after-cut");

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

  /**
   * The arguments without options. Values of other options than {@link #WITH_VALUE} are included.
   */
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
    if (words.isEmpty() || arguments.stream().anyMatch(HARMLESS_OPTIONS::contains)) return false;
    String second = words.size() > 1 ? words.get(1) : "";
    boolean listsDeleted = words.equals(List.of("undelete"));
    return !QUESTIONS.contains(words.getFirst()) && !ASKING.contains(second) && !listsDeleted;
  }

  private void log(Instant begun, int exit) {
    if (exit == Failure.EXIT_USAGE || !shell.layout().exists()) return;
    try {
      GroupFile group = GroupFile.read(shell.layout());
      GivenCommand given = new GivenCommand(begun, shell.user(), group.node(), shown(), exit);
      if (group.isOfOperator()) send(group, given);
      else new CommandLog(shell.layout()).add(given);
    } catch (IOException | RefusedException e) {
      shell.output().say("backstay: this command is not in the log: " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * From an operator's machine without servers, where nobody else would find it. The archives come
   * first: with the Debian package, the catalog may not write to the log of its host.
   */
  private void send(GroupFile group, GivenCommand given)
      throws IOException, RefusedException, InterruptedException {
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      for (ServerRecord archive : servers.catalog().servers(Role.ARCHIVE)) {
        try {
          GroupConnection.accepted(servers.call(archive.name(), new AddGivenCommand(given)));
          return;
        } catch (UnreachableException e) {
          // Another server will do.
        }
      }
      GroupConnection.accepted(servers.call(group.catalog().name(), new AddGivenCommand(given)));
    }
  }

  /** The address of a webhook is often a secret, and a hook may have a password. */
  private String shown() {
    List<String> words = words(arguments);
    if (words.size() > 1 && words.subList(0, 2).equals(List.of("volume", "hook")))
      return "backstay " + String.join(" ", words.subList(0, Math.min(3, words.size())));
    if (words.getFirst().equals("notify"))
      return "backstay " + String.join(" ", words.subList(0, Math.min(2, words.size())));
    return line;
  }
}
