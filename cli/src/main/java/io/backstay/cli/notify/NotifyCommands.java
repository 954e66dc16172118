package io.backstay.cli.notify;

import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.host.group.ActiveRole;
import io.backstay.host.group.GroupFile;
import io.backstay.host.notify.Notification;
import io.backstay.host.notify.Notifier;
import io.backstay.host.notify.NotifySettings;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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

  public static CommandLine of(Shell shell) {
    return new CommandLine(new NotifyCommands())
        .addSubcommand(new Set().in(shell))
        .addSubcommand(new Show().in(shell))
        .addSubcommand(new Test().in(shell))
        .addSubcommand(new Remove().in(shell))
        .addSubcommand(new Send().in(shell));
  }

  private static int answer(Shell shell, NotifySettings settings) {
    shell
        .output()
        .object(
            settings,
            () ->
                settings.equals(NotifySettings.NOBODY)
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
  static final class Set extends ShellCommand {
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
        throw new RefusedException(
            Refusal.of(RefusalCode.BAD_INPUT, "no recipient was specified")
                .attempted("set notifications")
                .next("specify --command or --webhook"));
      if (webhook != null && !webhook.matches("https?://[^\\s]+"))
        throw new RefusedException(
            Refusal.of(RefusalCode.BAD_INPUT, "'%s' is not a valid web URL".formatted(webhook))
                .attempted("set notifications")
                .next("specify a URL such as https://chat.example.com/hooks/x"));
      shell.group();
      NotifySettings settings =
          new NotifySettings(Optional.ofNullable(command), Optional.ofNullable(webhook));
      settings.write(shell.layout());
      return answer(shell, settings);
    }
  }

  @Command(
      name = "show",
      description = "Show the command or webhook that receives notifications.",
      footer = "  backstay notify show")
  static final class Show extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      return answer(shell, NotifySettings.read(shell.layout()));
    }
  }

  @Command(
      name = "test",
      description = "Send a test notification now.",
      footer = "  backstay notify test")
  static final class Test extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      GroupFile group = shell.localGroup().read();
      NotifySettings settings = NotifySettings.read(shell.layout());
      settings.send(Notification.test(group.group(), shell.time().now()));
      return answer(shell, settings);
    }
  }

  @Command(
      name = "remove",
      description = "Stop sending notifications.",
      footer = "  backstay notify remove")
  static final class Remove extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      Files.deleteIfExists(shell.layout().notifications());
      return answer(shell, NotifySettings.NOBODY);
    }
  }

  @Command(
      name = "send",
      hidden = true,
      description = "Send notifications for new and resolved findings. The supervisor runs this.")
  static final class Send extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      GroupFile group = shell.localGroup().read();
      new Notifier(
              shell.layout(),
              group.group(),
              NotifySettings.read(shell.layout()),
              shell.time(),
              () -> shell.localGroup().diagnose(Optional.empty()).report(Optional.empty()))
          .run(isResponsible(group) ? Notifier.Scope.ALL : Notifier.Scope.ONLY_TOLD);
      return 0;
    }

    /** The active host notifies, and so does each host that reaches no leader (rules N7, C14). */
    private boolean isResponsible(GroupFile group) throws IOException, InterruptedException {
      return ActiveRole.read(shell.layout(), group).isHere()
          || !shell.localGroup().client(group).servers().catalogAnswers();
    }
  }
}
