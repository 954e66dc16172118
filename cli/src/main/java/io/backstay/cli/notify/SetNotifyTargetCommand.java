package io.backstay.cli.notify;

import io.backstay.cli.command.CliCommand;
import io.backstay.host.notify.NotifySettings;
import io.backstay.host.notify.NotifySettingsBuilder;
import io.backstay.host.notify.NotifyStore;
import io.backstay.host.notify.NotifyTarget;
import io.backstay.model.ErrorCode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code notify set}. */
@Command(
    name = "set",
    description =
        "Add or change a target. Settings that you do not specify are unchanged. Secret files are read once, and their first line is stored with the group's keys.",
    footer = {
      "  backstay notify set --mail admin@example.com --report 07:00",
      "  backstay notify set pager --mail oncall@example.com --severity critical --smtp mail.example.com:587 --user backstay --password-file /etc/backstay/smtp",
      "  backstay notify set chat --webhook-file /etc/backstay/chat-url",
      "  backstay notify set --heartbeat https://monitor.example.com/ping/x",
      "  backstay notify set syslog --command 'logger -t backstay'"
    })
final class SetNotifyTargetCommand extends CliCommand {
  @Parameters(
      arity = "0..1",
      paramLabel = "NAME",
      description = "Name of the target. Default: mail, webhook, command or heartbeat.")
  private Optional<String> name = Optional.empty();

  @Option(
      names = "--mail",
      split = ",",
      paramLabel = "ADDRESS",
      description = "Send mail to these addresses.")
  private List<String> mail;

  @Option(
      names = "--smtp",
      paramLabel = "HOST:PORT",
      description = "The mail server. Default: localhost:25.")
  private String smtp;

  @Option(
      names = "--tls",
      paramLabel = "MODE",
      description =
          "starttls, implicit or none. Default: implicit for port 465, none for localhost, and otherwise starttls.")
  private NotifySettings.Tls tls;

  @Option(
      names = "--from",
      paramLabel = "ADDRESS",
      description = "The sender. Default: the first recipient.")
  private String from;

  @Option(
      names = "--user",
      paramLabel = "NAME",
      description = "The login at the mail server, or 'none'.")
  private String user;

  @Option(
      names = "--password-file",
      paramLabel = "FILE",
      description = "File with that user's password.")
  private Path passwordFile;

  @Option(
      names = "--webhook",
      paramLabel = "URL",
      description =
          "POST each notification to this URL as JSON. Slack and Mattermost display its field 'text'.")
  private String webhook;

  @Option(
      names = "--webhook-file",
      paramLabel = "FILE",
      description =
          "Like --webhook, but hides the URL from other users and from your shell's history.")
  private Path webhookFile;

  @Option(
      names = "--heartbeat",
      paramLabel = "URL",
      description =
          "Request this URL every minute while there are no findings, so that an outside service notices a dead group.")
  private String heartbeat;

  @Option(
      names = "--heartbeat-file",
      paramLabel = "FILE",
      description = "Like --heartbeat, with the URL in a file.")
  private Path heartbeatFile;

  @Option(
      names = "--command",
      paramLabel = "LINE",
      description =
          "Run this shell command, with the message on stdin and its subject in BACKSTAY_SUBJECT.")
  private String command;

  @Option(
      names = "--format",
      paramLabel = "FORMAT",
      description = "What the command receives: text (default) or json.")
  private NotifySettings.Format format;

  @Option(
      names = "--severity",
      paramLabel = "LEVEL",
      description = "Ignore findings below this level: warning (default) or critical.")
  private NotifySettings.Severity severity;

  @Option(
      names = "--report",
      paramLabel = "HH:MM",
      description = "Send a daily report at this local time, or 'none'.")
  private String report;

  @Override
  public Integer call() throws Exception {
    if (Stream.of(mail, command, webhook, webhookFile, heartbeat, heartbeatFile)
            .filter(Objects::nonNull)
            .count()
        > 1)
      throw new IllegalArgumentException(
          "specify only one of --mail, --webhook, --heartbeat and --command; repeat the command for each target");
    NotifySettings.Type type =
        webhook != null
            ? NotifySettings.Type.WEBHOOK
            : heartbeat != null ? NotifySettings.Type.HEARTBEAT : null;
    NotifySettings change =
        NotifySettingsBuilder.builder()
            .type(type)
            .mail(mail)
            .smtp(smtp)
            .tls(tls)
            .from(from)
            .user(user)
            .passwordFile(absolute(passwordFile))
            .webhookFile(absolute(webhookFile))
            .heartbeatFile(absolute(heartbeatFile))
            .command(command)
            .format(format)
            .severity(severity)
            .report(report)
            .build();
    String target =
        name.or(() -> change.impliedType().map(Object::toString))
            .orElseThrow(() ->
                new IllegalArgumentException(
                    "specify --mail, --webhook, --heartbeat, --command, or the name of an existing target"));
    Optional<String> secret =
        change.secretFile().isPresent()
            ? Optional.of(
                NotifyTarget.parseSecret(Files.readString(Path.of(change.secretFile().get()))))
            : Optional.ofNullable(webhook != null ? webhook : heartbeat);

    if (cliContext.localGroup().readGroupFile().isOperatorHost())
      throw ErrorCode.WRONG_STATE
          .exception("this host runs no servers, so it sends no notifications")
          .next("run this command on the group's first host");
    NotifyStore store = new NotifyStore(cliContext.layout());
    store.put(
        target, NotifyTarget.of(Optional.ofNullable(store.targets().get(target)), change, secret));
    NotifyCommands.printTargets(cliContext);
    cliContext.printProgress("to try it: backstay notify test " + target);
    return 0;
  }

  private static String absolute(Path file) {
    return file == null ? null : file.toAbsolutePath().toString();
  }
}
