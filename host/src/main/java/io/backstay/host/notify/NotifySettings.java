package io.backstay.host.notify;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonValue;
import io.backstay.client.schedule.DailyTimeParser;
import io.backstay.client.settings.Settings;
import io.backstay.host.group.ServerSettings;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The options of {@code notify set}, for one target. A secret is named by the file whose first line
 * contains it.
 *
 * @param type needed only if the other options do not imply it
 * @param mail the recipients' addresses
 * @param smtp HOST:PORT of the mail server; localhost:25 by default
 * @param tls by default, none for localhost, implicit for port 465, and otherwise starttls
 * @param from the sender's address
 * @param user the login at the mail server, or "none"
 * @param passwordFile contains that user's password
 * @param webhookFile contains the URL that receives each notification as JSON
 * @param heartbeatFile contains the URL that is requested every minute while there is no finding of
 *     this severity
 * @param command run by sh, with the notification on its standard input
 * @param format what the command receives; text by default
 * @param severity the lowest severity of the findings that are sent; warning by default
 * @param report the local time of the daily report, such as 07:00, or "none"
 */
@RecordBuilder
@JsonInclude(JsonInclude.Include.NON_NULL)
public record NotifySettings(
    @Nullable Type type,
    @Nullable List<String> mail,
    @Nullable String smtp,
    @Nullable Tls tls,
    @Nullable String from,
    @Nullable String user,
    @Nullable String passwordFile,
    @Nullable String webhookFile,
    @Nullable String heartbeatFile,
    @Nullable String command,
    @Nullable Format format,
    @Nullable Severity severity,
    @Nullable String report) {
  public enum Type {
    MAIL,
    WEBHOOK,
    COMMAND,
    HEARTBEAT;

    @JsonValue
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public enum Tls {
    STARTTLS,
    IMPLICIT,
    NONE;

    @JsonValue
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public enum Format {
    TEXT,
    JSON;

    @JsonValue
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** In ascending order. */
  public enum Severity {
    WARNING,
    CRITICAL;

    @JsonValue
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public NotifySettings {
    if (mail != null) mail.forEach(MailSender::requireAddress);
    if (from != null) MailSender.requireAddress(from);
    if (smtp != null) smtp = ServerSettings.address(smtp);
    passwordFile = Settings.absolutePath(passwordFile);
    webhookFile = Settings.absolutePath(webhookFile);
    heartbeatFile = Settings.absolutePath(heartbeatFile);
    report =
        Settings.normaliseOptional(
            report, text -> DailyTimeParser.parseTime("--report", text).toString());
  }

  /** The type of target that these options describe; empty if they name no destination. */
  public Optional<Type> impliedType() {
    if (type != null) return Optional.of(type);
    if (mail != null) return Optional.of(Type.MAIL);
    if (command != null) return Optional.of(Type.COMMAND);
    if (webhookFile != null) return Optional.of(Type.WEBHOOK);
    return Optional.of(Type.HEARTBEAT).filter(_ -> heartbeatFile != null);
  }

  /** The file with the target's password or URL. */
  public Optional<String> secretFile() {
    return Stream.of(passwordFile, webhookFile, heartbeatFile).filter(Objects::nonNull).findFirst();
  }

  /**
   * @throws IllegalArgumentException if a target of this type would ignore an option
   */
  void requireApplicableTo(Type target) {
    List<String> names = new ArrayList<>(Settings.names(this));
    names.removeAll(List.of("type", "severity"));
    names.removeAll(
        switch (target) {
          case MAIL -> List.of("mail", "smtp", "tls", "from", "user", "passwordFile", "report");
          case WEBHOOK -> List.of("webhookFile", "report");
          case COMMAND -> List.of("command", "format", "report");
          case HEARTBEAT -> List.of("heartbeatFile");
        });
    if (!names.isEmpty())
      throw new IllegalArgumentException(
          "a %s target does not accept: %s".formatted(target, String.join(", ", names)));
  }
}
