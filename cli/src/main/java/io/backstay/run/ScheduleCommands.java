package io.backstay.run;

import io.backstay.command.GroupConnection;
import io.backstay.command.Shell;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.model.RefusedException;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.CatalogSchedules;
import io.backstay.worker.Schedules;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code schedule add | list | pause | resume | trigger | backfill | remove}. */
@Command(
    name = "schedule",
    description = "Start runs automatically, for one volume or many.",
    footer = {
      "  backstay schedule add offsite --run replicate --to a1 --volumes 'db-*' --every 1h",
      "  backstay schedule list"
    })
public final class ScheduleCommands {
  private ScheduleCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new ScheduleCommands())
        .addSubcommand(new AddSchedule().in(shell))
        .addSubcommand(new ListSchedules().in(shell))
        .addSubcommand(
            "pause",
            change(
                "pause",
                "Start no runs until 'schedule resume'.",
                new Change(shell, "paused", (all, _, name) -> pause(shell, all, name, true))))
        .addSubcommand(
            "resume",
            change(
                "resume",
                "Continue after a pause.",
                new Change(shell, "resumed", (all, _, name) -> pause(shell, all, name, false))))
        .addSubcommand(new Trigger().in(shell))
        .addSubcommand(
            "remove",
            change(
                "remove",
                "Delete the schedule. Points and copies that its runs made stay.",
                new Change(
                    shell,
                    "removed",
                    (all, _, name) -> {
                      all.get(name);
                      all.remove(name);
                    })))
        .addSubcommand(new Backfill().in(shell));
  }

  private static CommandLine change(String verb, String description, Change change) {
    CommandLine line = new CommandLine(change);
    line.getCommandSpec()
        .usageMessage()
        .description(description)
        .footerHeading("%nExample:%n")
        .footer("  backstay schedule %s offsite".formatted(verb));
    return line;
  }

  /** The kinds of runs, with the words that people type. */
  enum Kind {
    SNAPSHOT("snapshot", "Snapshot"),
    BACKUP("backup", "FullBackup"),
    BACKUP_HASH("backup-hash", "HashBackup"),
    REPLICATE("replicate", "Replicate"),
    RETAIN("retain", "Retain"),
    VERIFY("verify", "VerifyRestore"),
    VERIFY_SOURCE("verify-source", "VerifySource"),
    DRILL("drill", "RestoreDrill");

    private final String word;
    final String workflow;

    Kind(String word, String workflow) {
      this.word = word;
      this.workflow = workflow;
    }

    static String word(String workflow) {
      for (Kind kind : values()) if (kind.workflow.equals(workflow)) return kind.word;
      return workflow;
    }

    @Override
    public String toString() {
      return word;
    }
  }

  /** A change of the catalog's schedules. */
  interface Changing {
    /**
     * @param temporal empty if Temporal does not answer
     */
    void change(CatalogSchedules catalog, Optional<Schedules> temporal, String name)
        throws RefusedException, IOException, InterruptedException;
  }

  private static void pause(Shell shell, CatalogSchedules all, String name, boolean paused)
      throws RefusedException, IOException, InterruptedException {
    all.write(all.get(name).paused(paused, shell.time().now()));
  }

  /**
   * Changes the catalog, then Temporal. If Temporal is away, the change is still valid: the worker
   * applies it there later.
   */
  static void change(Shell shell, String name, String done, String words, Changing changing)
      throws Exception {
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      Optional<Schedules> temporal = Optional.empty();
      Optional<String> waiting = Optional.empty();
      try {
        temporal = Optional.of(connection.runs(group).schedules(servers));
      } catch (UnreachableException e) {
        waiting = Optional.of(String.valueOf(e.getMessage()));
      }
      changing.change(new CatalogSchedules(servers), temporal, name);
      try {
        if (temporal.isPresent()) temporal.get().reconcile();
      } catch (UnreachableException e) {
        waiting = Optional.of(String.valueOf(e.getMessage()));
      }
      Changed changed = new Changed(name, done, waiting);
      shell
          .output()
          .object(
              changed,
              () ->
                  "%s: %s%s"
                      .formatted(
                          name,
                          words,
                          changed
                              .waitsFor
                              .map(why -> "\nas soon as Temporal is back: " + why)
                              .orElse("")));
    }
  }

  /** An action that Temporal carries out now for a schedule. */
  private interface Doing {
    void on(Schedules schedules) throws RefusedException, IOException;
  }

  private static int begin(Shell shell, String name, String done, String words, Doing doing)
      throws Exception {
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      new CatalogSchedules(servers).get(name);
      Schedules schedules = connection.runs(group).schedules(servers);
      schedules.reconcile();
      doing.on(schedules);
      shell.output().object(new Changed(name, done, Optional.empty()), () -> name + ": " + words);
      return 0;
    }
  }

  /**
   * The result of a change.
   *
   * @param waitsFor reason why Temporal does not have the change yet
   */
  record Changed(String schedule, String change, Optional<String> waitsFor) {}

  @Command
  static final class Change implements Callable<Integer> {
    private final Shell shell;
    private final String done;
    private final Changing changing;

    @Parameters(paramLabel = "NAME", description = "Name of the schedule.")
    private String name;

    private Change(Shell shell, String done, Changing changing) {
      this.shell = shell;
      this.done = done;
      this.changing = changing;
    }

    @Override
    public Integer call() throws Exception {
      change(shell, name, done, done, changing);
      return 0;
    }
  }

  @Command(
      name = "trigger",
      description = "Run a schedule now. Volumes whose last run is still in progress are skipped.",
      footer = "  backstay schedule trigger offsite")
  static final class Trigger extends ShellCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the schedule.")
    private String name;

    @Override
    public Integer call() throws Exception {
      return begin(shell, name, "a run starts now", "a run starts now", all -> all.trigger(name));
    }
  }

  @Command(
      name = "backfill",
      description = "Make up for the runs that were missed between two times, one after the other.",
      footer = "  backstay schedule backfill nightly --from 2026-12-18 --to '2026-12-20 08:00'")
  static final class Backfill extends ShellCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the schedule.")
    private String name;

    @Option(
        names = "--from",
        required = true,
        paramLabel = "TIME",
        description = "Start of the period.")
    private String from;

    @Option(
        names = "--to",
        required = true,
        paramLabel = "TIME",
        description = "End of the period.")
    private String to;

    @Override
    public Integer call() throws Exception {
      io.backstay.terminal.LocalTime clock = io.backstay.terminal.LocalTime.ofThisMachine();
      Instant begin = clock.read(from, shell.time().now());
      Instant end = clock.read(to, shell.time().now());
      return begin(
          shell,
          name,
          "made up",
          "its runs are made up now",
          all -> all.backfill(name, begin, end));
    }
  }
}
