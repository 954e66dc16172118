package io.backstay.cli;

import io.backstay.cli.aot.AotTraining;
import io.backstay.cli.bucket.BucketCommands;
import io.backstay.cli.catalog.CatalogCommands;
import io.backstay.cli.command.AuditedInvocation;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.config.ConfigCommands;
import io.backstay.cli.console.WebConsoleCommand;
import io.backstay.cli.demo.DemoCommand;
import io.backstay.cli.doctor.DoctorCommand;
import io.backstay.cli.doctor.RecoverCommands;
import io.backstay.cli.doctor.RepairCommands;
import io.backstay.cli.dqlite.DqliteRecoveryCommands;
import io.backstay.cli.drill.DrillCommands;
import io.backstay.cli.file.FileCommands;
import io.backstay.cli.group.DownCommand;
import io.backstay.cli.group.GroupCommands;
import io.backstay.cli.group.UpCommand;
import io.backstay.cli.host.HostCommands;
import io.backstay.cli.host.JoinCommand;
import io.backstay.cli.kit.KitCommands;
import io.backstay.cli.manual.DefaultOptionsFile;
import io.backstay.cli.manual.WriteManPagesCommand;
import io.backstay.cli.notify.NotifyCommands;
import io.backstay.cli.point.ApplyToBaseImageCommand;
import io.backstay.cli.point.BackupCommand;
import io.backstay.cli.point.MergeCommand;
import io.backstay.cli.point.NbdExportCommands;
import io.backstay.cli.point.PointCommands;
import io.backstay.cli.point.ReplicaCommands;
import io.backstay.cli.point.ReplicateCommand;
import io.backstay.cli.point.RestoreCommand;
import io.backstay.cli.point.RetentionCommands;
import io.backstay.cli.point.ShipLogToArchiveCommand;
import io.backstay.cli.point.SnapshotCommands;
import io.backstay.cli.point.VerifyCommand;
import io.backstay.cli.pool.DiskCommands;
import io.backstay.cli.pool.PoolFileCommands;
import io.backstay.cli.process.LogSetup;
import io.backstay.cli.run.BackupPolicyCommands;
import io.backstay.cli.run.RunCommands;
import io.backstay.cli.run.ScheduleCommands;
import io.backstay.cli.server.ServerCommands;
import io.backstay.cli.status.HealthCheckCommand;
import io.backstay.cli.status.StatusCommand;
import io.backstay.cli.temporal.RunTemporalCliCommand;
import io.backstay.cli.terminal.HelpPage;
import io.backstay.cli.terminal.OutputFormat;
import io.backstay.cli.tool.ToolCommands;
import io.backstay.cli.vm.VmCommands;
import io.backstay.cli.volume.KickCommand;
import io.backstay.cli.volume.VolumeCommands;
import io.backstay.client.connection.CommandError;
import io.backstay.host.group.Version;
import io.backstay.host.join.InvitationCode;
import io.backstay.net.NettyNetwork;
import io.backstay.platform.Env;
import io.backstay.worker.TemporalRunClient;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;

/** The main class. Wires up the servers, the worker and the commands. */
@Command(
    name = "backstay",
    description = "Continuous backup and disaster recovery for block volumes.",
    mixinStandardHelpOptions = true,
    scope = ScopeType.INHERIT,
    versionProvider = Backstay.VersionProvider.class,
    synopsisSubcommandLabel = "COMMAND",
    footer = {
      "  backstay demo                         see it work, in about a minute",
      "  backstay up                           start a group on this host",
      "  backstay volume add vol0 --kind plain --device /srv/disk.img",
      "  backstay backup vol0",
      "  backstay restore vol0 --to /srv/restored.img",
      "",
      "For developers: ./backstay test | lint | format | simulate | bench | package",
      "",
      "Exit codes: 0 done, 1 failed, 2 usage error, 3 partly done, 4 refused and",
      "nothing changed, 5 cancelled, 6 not found, 7 conflict, 8 server unreachable,",
      "9 verification failed, 10 problems found, 12 not authorised,",
      "13 no such point, 130 detached."
    })
public final class Backstay implements Callable<Integer> {
  /**
   * The top-level commands, in help order. See {@link #command}. A star marks commands that query
   * servers right away; a plus marks commands that query Temporal.
   */
  private static final String COMMANDS =
      "up down host catalog join* group* status*+ console* check*+ doctor*+ recover* repair* volume*"
          + " vm* backup*+ snapshot+ point* restore+ file* export* verify+ disk* object* apply*+"
          + " replicate synchronize replica retention merge*+ kick* notify kit bucket schedule"
          + " policy config* run+ temporal tool dqlite server* manual drill demo";

  private static final List<String> COMMAND_NAMES =
      List.of(COMMANDS.replaceAll("[*+]", "").split(" "));

  /** Maps words that users may try to the commands that they probably mean. */
  static final Map<String, String> SUGGESTIONS =
      Map.ofEntries(
          Map.entry("backstay start", "backstay up"),
          Map.entry("backstay stop", "backstay down"),
          Map.entry("backstay list", "backstay volume list"),
          Map.entry("backstay version", "backstay --version"),
          Map.entry("backstay heal", "backstay repair start"),
          Map.entry("backstay undelete", "backstay volume undelete"),
          Map.entry("backstay retain", "backstay retention"),
          Map.entry("backstay primary", "backstay replica promote"),
          Map.entry("backstay target", "backstay volume standby promote"),
          Map.entry("backstay log", "backstay group log"),
          Map.entry("backstay operator", "backstay group operator"),
          Map.entry("backstay test", "backstay drill"),
          Map.entry("backstay raft", "backstay dqlite"),
          Map.entry("backstay inspect", "backstay tool inspect"),
          Map.entry("backstay convert", "backstay tool wlog-to-wdiff"),
          Map.entry("backstay merge-wdiff", "backstay tool merge-wdiff"),
          Map.entry("backstay apply-wdiff", "backstay tool apply-wdiff"),
          Map.entry("backstay completion", "backstay tool completion"),
          Map.entry("backstay console token", "backstay group token add"),
          Map.entry("backstay console list", "backstay group token list"),
          Map.entry("backstay console revoke", "backstay group token revoke"),
          Map.entry("backstay recover list", "backstay run list --waiting"),
          Map.entry("backstay recover approve", "backstay run approve"),
          Map.entry("backstay recover refuse", "backstay run reject"),
          Map.entry("backstay vm exclude", "backstay vm remove"),
          Map.entry("backstay volume create", "backstay volume add"),
          Map.entry("backstay volume remove", "backstay volume delete"),
          Map.entry("backstay volume clear", "backstay volume delete"),
          Map.entry("backstay volume hook", "backstay volume set"),
          Map.entry("backstay volume client", "backstay volume certificate"));

  private static final int COMMANDS_LISTED_MAX = 12;

  private final CliContext cliContext;
  @Spec private CommandSpec spec;

  private Backstay(CliContext cliContext) {
    this.cliContext = cliContext;
  }

  public static void main(String[] args) throws Exception {
    String training = System.getProperty("backstay.training");
    if (training != null) {
      new AotTraining(
              AotTraining.ClassCacheKind.valueOf(training.toUpperCase(Locale.ROOT)),
              Backstay::execute)
          .run();
    }
    CliContext cliContext =
        new CliContext(System.in, System.out, System.err, System.getenv(), Env.system());
    if (args.length == 1 && hasAnyOption(args, "-V", "--version")) {
      System.out.println(Version.fullVersion());
      System.exit(checkOutputWritten(cliContext, 0, args));
    }
    String word = firstPositional(args);
    // This command is started by the group or by systemd, not by a person.
    boolean isServer =
        word.equals("server") && hasAnyOption(args, "run", "supervise", "admit", "upkeep");
    if (!isServer && System.getenv("BACKSTAY_DEBUG") == null) LogSetup.disable();
    // Preload classes in parallel, because loading them takes half of a short command's time.
    boolean asks = !isServer && !hasAnyOption(args, "-h", "--help", "-V", "--version");
    if (asks && hasMark(word, '*'))
      Env.system().startVirtualThread("preload", NettyNetwork::preloadClasses);
    if (asks && hasMark(word, '+'))
      Env.system().startVirtualThread("preload", TemporalRunClient::preloadClasses);
    Path defaults = DefaultOptionsFile.path(System.getenv());
    boolean hasDefaults = !isServer && Files.exists(defaults);
    int exit =
        isServer
            ? execute(cliContext, args)
            : new AuditedInvocation(cliContext, attempted(args), List.of(args))
                .runAndAudit(() ->
                    hasDefaults ? execute(cliContext, defaults, args) : execute(cliContext, args));
    System.exit(isServer ? exit : checkOutputWritten(cliContext, exit, args));
  }

  private static boolean hasMark(String word, char mark) {
    int at = COMMAND_NAMES.indexOf(word);
    return at >= 0 && COMMANDS.split(" ")[at].indexOf(mark) >= 0;
  }

  /**
   * Returns the command's exit code, or an error code if writing the output failed, so that a
   * script does not mistake a partial list for a complete one.
   */
  private static int checkOutputWritten(CliContext cliContext, int exit, String... args) {
    if (!cliContext.out().checkError()) return exit;
    if (cliContext.isStdoutPiped()) return exit == 0 ? CommandError.EXIT_CLOSED_PIPE : exit;
    cliContext
        .output()
        .printError(
            new CommandError(
                "failed",
                CommandError.EXIT_FAILED,
                "the output could not be written",
                attempted(args),
                "the command itself exited with code " + exit,
                "check whether the output disk is full"));
    return exit == 0 ? CommandError.EXIT_FAILED : exit;
  }

  static int execute(CliContext cliContext, Path defaults, String... args) {
    try {
      CommandLine line = buildCommandLine(cliContext, args);
      line.setDefaultValueProvider(DefaultOptionsFile.read(defaults, buildCommandLine(cliContext)));
      return execute(cliContext, line, args);
    } catch (IOException | IllegalArgumentException e) {
      return reportFailure(cliContext, e, "", args);
    }
  }

  static int execute(CliContext cliContext, String... args) {
    String[] typed = helpAsOption(args);
    return execute(cliContext, buildCommandLine(cliContext, typed), typed);
  }

  /** Rewrites {@code help volume add}, which many people type, to {@code volume add --help}. */
  private static String[] helpAsOption(String... args) {
    if (args.length == 0 || !args[0].equals("help")) return args;
    String[] typed = Arrays.copyOfRange(args, 1, args.length + 1);
    typed[args.length - 1] = "--help";
    return typed;
  }

  private static int execute(CliContext cliContext, CommandLine line, String... args) {
    line.setOut(new PrintWriter(cliContext.out(), true));
    line.setErr(new PrintWriter(cliContext.err(), true));
    line.setCaseInsensitiveEnumValuesAllowed(true);
    line.setHelpFactory(HelpPage::new);
    line.setParameterExceptionHandler((wrong, given) -> reportUsageError(cliContext, wrong, given));
    line.setExecutionExceptionHandler((thrown, command, parsed) ->
        reportFailure(
            cliContext, thrown, command.getCommandSpec().qualifiedName() + " --help", args));
    try {
      return line.execute(args);
    } finally {
      cliContext.disconnect();
    }
  }

  /** Uses a switch: a map of constructor references would delay each command by 50 ms. */
  private static Object command(String word, CliContext cliContext) {
    return switch (word) {
      case "up" -> new UpCommand().bindContext(cliContext);
      case "down" -> new DownCommand().bindContext(cliContext);
      case "catalog" -> CatalogCommands.createCommandLine(cliContext);
      case "host" -> HostCommands.createCommandLine(cliContext);
      case "join" -> new JoinCommand().bindContext(cliContext);
      case "status" -> new StatusCommand().bindContext(cliContext);
      case "check" -> new HealthCheckCommand().bindContext(cliContext);
      case "doctor" -> new DoctorCommand().bindContext(cliContext);
      case "console" -> new WebConsoleCommand().bindContext(cliContext);
      case "group" -> GroupCommands.createCommandLine(cliContext);
      case "recover" -> RecoverCommands.createCommandLine(cliContext);
      case "repair" -> RepairCommands.createCommandLine(cliContext);
      case "volume" -> VolumeCommands.createCommandLine(cliContext);
      case "vm" -> VmCommands.createCommandLine(cliContext);
      case "backup" -> BackupCommand.createCommandLine(cliContext);
      case "snapshot" -> SnapshotCommands.createCommandLine(cliContext);
      case "point" -> PointCommands.createCommandLine(cliContext);
      case "restore" -> new RestoreCommand().bindContext(cliContext);
      case "file" -> FileCommands.createCommandLine(cliContext);
      case "export" -> NbdExportCommands.createCommandLine(cliContext);
      case "verify" -> new VerifyCommand().bindContext(cliContext);
      case "disk" -> DiskCommands.createCommandLine(cliContext);
      case "object" -> PoolFileCommands.createCommandLine(cliContext);
      case "apply" -> new ApplyToBaseImageCommand().bindContext(cliContext);
      case "replicate" -> new ReplicateCommand().bindContext(cliContext);
      case "synchronize" -> new ShipLogToArchiveCommand().bindContext(cliContext);
      case "replica" -> ReplicaCommands.createCommandLine(cliContext);
      case "retention" -> RetentionCommands.createCommandLine(cliContext);
      case "merge" -> new MergeCommand().bindContext(cliContext);
      case "kick" -> new KickCommand().bindContext(cliContext);
      case "config" -> ConfigCommands.createCommandLine(cliContext);
      case "notify" -> NotifyCommands.createCommandLine(cliContext);
      case "kit" -> KitCommands.createCommandLine(cliContext);
      case "bucket" -> BucketCommands.createCommandLine(cliContext);
      case "schedule" -> ScheduleCommands.createCommandLine(cliContext);
      case "policy" -> BackupPolicyCommands.createCommandLine(cliContext);
      case "run" -> RunCommands.createCommandLine(cliContext);
      case "temporal" -> RunTemporalCliCommand.createCommandLine(cliContext);
      case "tool" -> ToolCommands.createCommandLine(cliContext, () -> buildCommandLine(cliContext));
      case "dqlite" -> DqliteRecoveryCommands.createCommandLine(cliContext);
      case "server" -> ServerCommands.createCommandLine(cliContext);
      case "manual" -> new WriteManPagesCommand(cliContext, () -> buildCommandLine(cliContext));
      case "drill" -> DrillCommands.createCommandLine(cliContext, Backstay::execute);
      case "demo" -> new DemoCommand(cliContext, Backstay::execute);
      default -> throw new IllegalArgumentException(word);
    };
  }

  static CommandLine buildCommandLine(CliContext cliContext) {
    CommandLine all = new CommandLine(new Backstay(cliContext));
    for (String word : COMMAND_NAMES) all.addSubcommand(word, command(word, cliContext));
    return all;
  }

  /**
   * Builds only the part of the command tree that the arguments need, because building the whole
   * tree takes longer than running a short command.
   */
  static CommandLine buildCommandLine(CliContext cliContext, String[] args) {
    String word = firstPositional(args);
    return COMMAND_NAMES.contains(word)
        ? new CommandLine(new Backstay(cliContext)).addSubcommand(word, command(word, cliContext))
        : buildCommandLine(cliContext);
  }

  private static boolean hasAnyOption(String[] args, String... options) {
    return !Collections.disjoint(List.of(args), List.of(options));
  }

  private static String firstPositional(String[] args) {
    return AuditedInvocation.positionalArguments(List.of(args)).stream().findFirst().orElse("");
  }

  @Option(
      names = {"-o", "--output"},
      paramLabel = "FORMAT",
      scope = ScopeType.INHERIT,
      description = "Output format: text (default), json, jsonl.")
  void format(OutputFormat format) {
    cliContext.setFormat(format);
  }

  @Option(
      names = "--dir",
      paramLabel = "D",
      scope = ScopeType.INHERIT,
      description =
          "The group's directory on this host. Default: BACKSTAY_DIR, or ~/.local/share/backstay.")
  void directory(Path directory) {
    cliContext.setDirectory(directory);
  }

  @Override
  public Integer call() {
    spec.commandLine().usage(cliContext.out());
    return 0;
  }

  private static int reportUsageError(
      CliContext cliContext, ParameterException wrong, String[] args) {
    // Parsing may have failed before it reached the output format option.
    List<String> words = Arrays.asList(args);
    for (OutputFormat format : List.of(OutputFormat.JSON, OutputFormat.JSONL)) {
      String name = format.name().toLowerCase(Locale.ROOT);
      int option = Math.max(words.indexOf("-o"), words.indexOf("--output"));
      boolean apart =
          option >= 0 && option + 1 < words.size() && words.get(option + 1).equals(name);
      if (apart || words.contains("-o" + name) || words.contains("--output=" + name)) {
        cliContext.setFormat(format);
      }
    }
    CommandSpec command = wrong.getCommandLine().getCommandSpec();
    CommandError commandError =
        CommandError.usage(
                message(wrong), attempted(args), usageHint(wrong, command.qualifiedName()))
            .withExitCode(command.exitCodeOnInvalidInput());
    cliContext.output().printError(commandError);
    return commandError.exit();
  }

  private static String message(ParameterException wrong) {
    boolean isCommand =
        wrong instanceof UnmatchedArgumentException unmatched
            && !unmatched.isUnknownOption()
            && !wrong.getCommandLine().getSubcommands().isEmpty();
    return isCommand
        ? "there is no command '%s'"
            .formatted(((UnmatchedArgumentException) wrong).getUnmatched().getFirst())
        : choices(wrong.getMessage().replaceFirst("^Error: ", ""));
  }

  /** Lists the values of an enum as people type them, without the uppercase aliases. */
  private static String choices(String message) {
    Matcher list =
        Pattern.compile("expected one of \\[(.*)] \\(case-insensitive\\)").matcher(message);
    if (!list.find()) return message.replace("option option", "option");
    String names =
        Stream.of(list.group(1).split(", "))
            .map(name -> name.toLowerCase(Locale.ROOT).replace('_', '-'))
            .distinct()
            .collect(Collectors.joining(", "));
    return list.replaceFirst(Matcher.quoteReplacement("expected one of " + names));
  }

  private static String usageHint(ParameterException wrong, String command) {
    String help = command + " --help";
    if (!(wrong instanceof UnmatchedArgumentException unmatched)) return help;
    String word = unmatched.getUnmatched().getFirst();
    Optional<String> suggested =
        Optional.ofNullable(SUGGESTIONS.get(command + " " + word))
            .or(() ->
                unmatched.getSuggestions().stream()
                    .filter(near -> sharesPrefix(near, word))
                    .findFirst()
                    .map(near -> near.startsWith("-") ? near : command + " " + near));
    if (suggested.isPresent())
      return "did you mean '%s'? See also %s".formatted(suggested.get(), help);
    Set<String> commands = wrong.getCommandLine().getSubcommands().keySet();
    boolean isShort = !commands.isEmpty() && commands.size() <= COMMANDS_LISTED_MAX;
    return isShort
        ? "%s; available subcommands: %s".formatted(help, String.join(", ", commands))
        : help;
  }

  /** Requires a common prefix: merely sharing letters does not make two words similar. */
  private static boolean sharesPrefix(String near, String word) {
    int letters = Math.min(3, Math.min(near.length(), word.length()));
    return near.regionMatches(0, word, 0, letters);
  }

  /**
   * @param help command that explains the correct usage
   */
  private static int reportFailure(
      CliContext cliContext, Exception thrown, String help, String[] args) {
    if (cliContext.isDebugEnabled()) thrown.printStackTrace(cliContext.err());
    CommandError commandError = CommandError.of(thrown, attempted(args)).withHelpHint(help);
    cliContext.output().printError(commandError);
    return commandError.exit();
  }

  /** Quotes the arguments so that they can be pasted into a shell. */
  private static String attempted(String[] args) {
    return Stream.of(args)
        .map(arg -> InvitationCode.looksLikeInvitation(arg) ? "LINE" : arg) // contains a secret
        .map(arg -> arg.matches("[\\w@%+=:,./~-]+") ? arg : "'" + arg.replace("'", "'\\''") + "'")
        .collect(Collectors.joining(" ", "backstay ", ""));
  }

  static final class VersionProvider implements CommandLine.IVersionProvider {
    @Override
    public String[] getVersion() {
      return new String[] {Version.fullVersion()};
    }
  }
}
