package io.backstay.cli.notify;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.client.connection.CommandError;
import io.backstay.client.settings.Settings;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.ActiveHostStatus;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.NbdAddress;
import io.backstay.host.notify.DailyReport;
import io.backstay.host.notify.Notification;
import io.backstay.host.notify.NotificationComposer;
import io.backstay.host.notify.Notifier;
import io.backstay.host.notify.NotifySettings;
import io.backstay.host.notify.NotifyStore;
import io.backstay.host.notify.NotifyTarget;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.TaskFailure;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code notify set | show | test | remove}. */
@Command(
    name = "notify",
    description =
        "Send a message when 'backstay doctor' finds a problem, and again when the problem is resolved. The group checks every minute. Notifications come from the active host, which is the first host unless the catalog has several nodes. Other hosts send them only while they cannot reach the catalog. Each host has its own targets.",
    footer = {
      "  backstay notify set --mail admin@example.com --report 07:00",
      "  backstay notify set --webhook https://chat.example.com/hooks/x",
      "  backstay notify test"
    })
public final class NotifyCommands {
  private NotifyCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new NotifyCommands())
        .addSubcommand(new SetNotifyTargetCommand().bindContext(cliContext))
        .addSubcommand(new Show().bindContext(cliContext))
        .addSubcommand(new Test().bindContext(cliContext))
        .addSubcommand(new Remove().bindContext(cliContext))
        .addSubcommand(new Send().bindContext(cliContext));
  }

  /**
   * A notification target, without its secret.
   *
   * @param error why the last delivery failed
   */
  record TargetStatus(String name, NotifySettings options, Optional<String> error) {}

  static void printTargets(CliContext cliContext) throws IOException, BackstayException {
    NotifyStore store = store(cliContext);
    Map<String, TaskFailure> failures = store.failures(cliContext.env().now());
    List<TargetStatus> targets = new ArrayList<>();
    store
        .targets()
        .forEach((name, target) ->
            targets.add(
                new TargetStatus(
                    name,
                    target.options(),
                    Optional.ofNullable(failures.get(name)).map(TaskFailure::reason))));
    printTargets(
        cliContext,
        targets,
        target ->
            Settings.describe(target.options())
                + target.error().map("\n  the last delivery failed: "::concat).orElse(""));
  }

  private static void printTargets(
      CliContext cliContext, List<TargetStatus> targets, Function<TargetStatus, String> text) {
    cliContext
        .output()
        .printList(
            targets,
            () ->
                targets.isEmpty()
                    ? "notifications are off; to turn them on, see: backstay notify set --help"
                    : targets.stream()
                        .map(target -> target.name() + ": " + text.apply(target))
                        .collect(Collectors.joining("\n")));
  }

  private static NotifyStore store(CliContext cliContext) throws IOException, BackstayException {
    cliContext.localGroup().readGroupFile();
    return new NotifyStore(cliContext.layout());
  }

  private static NotificationComposer composer(CliContext cliContext)
      throws IOException, BackstayException {
    GroupConfigFile group = cliContext.localGroup().readGroupFile();
    return new NotificationComposer(
        group.group(),
        group.hosts().isPresent() ? group.host() : NbdAddress.shortHostName().orElse(group.host()),
        cliContext.env());
  }

  /**
   * @param name empty for all targets
   */
  private static Map<String, NotifyTarget> requireTargets(NotifyStore store, Optional<String> name)
      throws IOException, BackstayException {
    Map<String, NotifyTarget> targets = store.targets();
    name.ifPresent(only -> targets.keySet().retainAll(List.of(only)));
    if (!targets.isEmpty()) return targets;
    throw ErrorCode.NOT_FOUND
        .exception("this host has no notification target" + name.map(" named "::concat).orElse(""))
        .next("see: backstay notify show");
  }

  @Command(
      name = "show",
      description = "Show this host's targets, without their secrets.",
      footer = "  backstay notify show")
  static final class Show extends CliCommand {
    @Override
    public Integer call() throws Exception {
      printTargets(cliContext);
      return 0;
    }
  }

  @Command(
      name = "test",
      description = "Send a test notification now. Exit code 1: a target did not accept it.",
      footer = "  backstay notify test")
  static final class Test extends CliCommand {
    @Parameters(
        arity = "0..1",
        paramLabel = "NAME",
        description = "Name of the target. Default: all.")
    private Optional<String> name = Optional.empty();

    @Override
    public Integer call() throws Exception {
      NotifyStore store = store(cliContext);
      Notification notification = composer(cliContext).test();
      List<TargetStatus> results = new ArrayList<>();
      for (var target : requireTargets(store, name).entrySet()) {
        Optional<String> error = Optional.empty();
        try {
          store.deliver(target.getKey(), target.getValue(), notification, cliContext.env());
        } catch (IOException e) {
          error = Optional.of(String.valueOf(e.getMessage()));
        }
        results.add(new TargetStatus(target.getKey(), target.getValue().options(), error));
      }
      printTargets(
          cliContext, results, result -> result.error().map("failed: "::concat).orElse("sent"));
      return results.stream().allMatch(result -> result.error().isEmpty())
          ? 0
          : CommandError.EXIT_FAILED;
    }
  }

  @Command(
      name = "remove",
      description = "Remove a target.",
      footer = {"  backstay notify remove chat", "  backstay notify remove --all"})
  static final class Remove extends CliCommand {
    @Parameters(arity = "0..1", paramLabel = "NAME", description = "Name of the target.")
    private Optional<String> name = Optional.empty();

    @Option(names = "--all", description = "Remove all targets.")
    private boolean all;

    @Override
    public Integer call() throws Exception {
      if (all == name.isPresent())
        throw new IllegalArgumentException("specify either a target or --all");
      NotifyStore store = store(cliContext);
      if (all) store.removeAll();
      else {
        requireTargets(store, name);
        store.remove(name.get());
      }
      printTargets(cliContext);
      return 0;
    }
  }

  @Command(
      name = "send",
      hidden = true,
      description = "Send the notifications that are due. The supervisor runs this.")
  static final class Send extends CliCommand {
    @Override
    public Integer call() throws Exception {
      LocalGroup local = cliContext.localGroup();
      Optional<Path> directory =
          Optional.of(cliContext.layout().directory())
              .filter(_ -> !cliContext.isDefaultDirectory());
      Map<String, String> errors =
          new Notifier(
                  store(cliContext),
                  composer(cliContext),
                  cliContext.env(),
                  () -> local.diagnose(Optional.empty()).toReport(directory),
                  () -> DailyReport.collect(local.client()))
              .runRound(
                  isResponsible(local.readGroupFile())
                      ? Notifier.FindingScope.ALL
                      : Notifier.FindingScope.ONLY_NOTIFIED);
      errors.forEach((target, error) ->
          cliContext.printProgress("could not notify %s: %s".formatted(target, error)));
      // A failed delivery has its own finding. The supervisor reports any other error.
      return store(cliContext)
              .failures(cliContext.env().now())
              .keySet()
              .containsAll(errors.keySet())
          ? 0
          : CommandError.EXIT_FAILED;
    }

    /** The active host notifies, and so does each host that reaches no leader. */
    private boolean isResponsible(GroupConfigFile group) throws IOException, InterruptedException {
      return ActiveHostStatus.read(cliContext.layout(), group).isThisHostActive()
          || !cliContext.localGroup().client(group).servers().isCatalogReachable();
    }
  }
}
