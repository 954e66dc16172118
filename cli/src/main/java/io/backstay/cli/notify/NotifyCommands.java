package io.backstay.cli.notify;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.host.group.ActiveHostStatus;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.notify.Notification;
import io.backstay.host.notify.Notifier;
import io.backstay.host.notify.NotifySettings;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code notify set | show | test | remove}. */
@Command(
    name = "notify",
    description =
        "Send a notification when 'backstay doctor' finds a problem, and again when the"
            + " problem is resolved. The group checks every minute. Notifications come from the active host, which is the first host unless the catalog has several nodes. Other hosts send"
            + " them only while they cannot reach the catalog. Each host has its own setting.",
    footer = {
      "  backstay notify set --command 'mail -s Backstay admin@example.com'",
      "  backstay notify set --webhook https://chat.example.com/hooks/x",
      "  backstay notify test"
    })
public final class NotifyCommands {
  private NotifyCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new NotifyCommands())
        .addSubcommand(new Set().bindContext(cliContext))
        .addSubcommand(new Show().bindContext(cliContext))
        .addSubcommand(new Test().bindContext(cliContext))
        .addSubcommand(new Remove().bindContext(cliContext))
        .addSubcommand(new Send().bindContext(cliContext));
  }

  private static int printSettings(CliContext cliContext, NotifySettings settings) {
    cliContext
        .output()
        .printObject(
            settings,
            () ->
                settings.equals(NotifySettings.NONE)
                    ? "notifications are off; to turn them on, see: backstay notify set" + " --help"
                    : Stream.of(
                            settings.command().map("command: "::concat),
                            settings.webhook().map("webhook: "::concat))
                        .flatMap(Optional::stream)
                        .collect(Collectors.joining(System.lineSeparator())));
    return 0;
  }

  @Command(
      name = "set",
      description =
          "Set the command or webhook that receives notifications. Replaces the previous setting.",
      footer = {
        "  backstay notify set --command 'mail -s Backstay admin@example.com'",
        "  backstay notify set --webhook https://chat.example.com/hooks/x"
      })
  static final class Set extends CliCommand {
    @Option(
        names = "--command",
        paramLabel = "LINE",
        description =
            "Shell command to run. The command receives the notification as JSON on" + " stdin.")
    private String command;

    @Option(
        names = "--webhook",
        paramLabel = "URL",
        description =
            "URL that receives the notification as JSON by HTTP POST; the field 'text' is a"
                + " human-readable summary.")
    private String webhook;

    @Override
    public Integer call() throws Exception {
      if (command == null && webhook == null)
        throw ErrorCode.BAD_INPUT
            .exception("no recipient was specified")
            .attempted("set notifications")
            .next("specify --command or --webhook");
      if (webhook != null && !webhook.matches("https?://[^\\s]+"))
        throw ErrorCode.BAD_INPUT
            .exception("'%s' is not a valid web URL".formatted(webhook))
            .attempted("set notifications")
            .next("specify a URL such as https://chat.example.com/hooks/x");
      cliContext.requireRunningGroup();
      NotifySettings settings =
          new NotifySettings(Optional.ofNullable(command), Optional.ofNullable(webhook));
      settings.write(cliContext.layout());
      return printSettings(cliContext, settings);
    }
  }

  @Command(
      name = "show",
      description = "Show the command or webhook that receives notifications.",
      footer = "  backstay notify show")
  static final class Show extends CliCommand {
    @Override
    public Integer call() throws Exception {
      return printSettings(cliContext, NotifySettings.read(cliContext.layout()));
    }
  }

  @Command(
      name = "test",
      description = "Send a test notification now.",
      footer = "  backstay notify test")
  static final class Test extends CliCommand {
    @Override
    public Integer call() throws Exception {
      GroupConfigFile group = cliContext.localGroup().readGroupFile();
      NotifySettings settings = NotifySettings.read(cliContext.layout());
      settings.sendNotification(Notification.ofTest(group.group(), cliContext.env().now()));
      return printSettings(cliContext, settings);
    }
  }

  @Command(
      name = "remove",
      description = "Stop sending notifications.",
      footer = "  backstay notify remove")
  static final class Remove extends CliCommand {
    @Override
    public Integer call() throws Exception {
      Files.deleteIfExists(cliContext.layout().notifySettingsFile());
      return printSettings(cliContext, NotifySettings.NONE);
    }
  }

  @Command(
      name = "send",
      hidden = true,
      description = "Send notifications for new and resolved findings. The supervisor runs this.")
  static final class Send extends CliCommand {
    @Override
    public Integer call() throws Exception {
      GroupConfigFile group = cliContext.localGroup().readGroupFile();
      new Notifier(
              cliContext.layout(),
              group.group(),
              NotifySettings.read(cliContext.layout()),
              cliContext.env(),
              () -> cliContext.localGroup().diagnose(Optional.empty()).toReport(Optional.empty()))
          .notifyOfChangedFindings(
              isResponsible(group)
                  ? Notifier.FindingScope.ALL
                  : Notifier.FindingScope.ONLY_NOTIFIED);
      return 0;
    }

    /** The active host notifies, and so does each host that reaches no leader. */
    private boolean isResponsible(GroupConfigFile group) throws IOException, InterruptedException {
      return ActiveHostStatus.read(cliContext.layout(), group).isThisHostActive()
          || !cliContext.localGroup().client(group).servers().isCatalogReachable();
    }
  }
}
