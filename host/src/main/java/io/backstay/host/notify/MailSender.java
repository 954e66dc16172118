package io.backstay.host.notify;

import io.backstay.client.settings.Settings;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.model.ServerRecord;
import jakarta.mail.Message;
import jakarta.mail.MessagingException;
import jakarta.mail.SendFailedException;
import jakarta.mail.Session;
import jakarta.mail.Transport;
import jakarta.mail.internet.AddressException;
import jakarta.mail.internet.InternetAddress;
import jakarta.mail.internet.MimeMessage;
import java.io.IOException;
import java.util.Date;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;

/**
 * Sends notifications through SMTP. If TLS is configured, it is required, and the server's
 * certificate is verified.
 */
final class MailSender {
  private static final int IMPLICIT_TLS_PORT = 465;

  private final NotifySettings options;
  private final Optional<String> password;
  private final String server;

  MailSender(NotifySettings options, Optional<String> password) {
    this.options = options;
    this.password = password;
    this.server = Objects.requireNonNullElse(options.smtp(), "localhost:25");
  }

  void send(Notification notification) throws IOException {
    try {
      MimeMessage message = new MimeMessage(Session.getInstance(properties()));
      message.setFrom(Objects.requireNonNullElse(options.from(), options.mail().getFirst()));
      message.setRecipients(Message.RecipientType.TO, String.join(",", options.mail()));
      message.setSubject(notification.subject(), "UTF-8");
      message.setSentDate(Date.from(notification.time()));
      message.setHeader(
          "Auto-Submitted", "auto-generated"); // RFC 3834: suppresses out-of-office replies
      message.setText(notification.text(), "UTF-8");
      if (password.isPresent()) Transport.send(message, options.user(), password.get());
      else Transport.send(message);
    } catch (MessagingException e) {
      if (e instanceof SendFailedException partial
          && partial.getValidSentAddresses() != null
          && partial.getValidSentAddresses().length > 0)
        throw new PartialDeliveryException(
            "some recipients were rejected by " + NotifyTarget.failure(server, e).getMessage());
      throw NotifyTarget.failure(server, e);
    }
  }

  private Properties properties() throws IOException {
    Properties properties = new Properties();
    properties.put("mail.smtp.host", ServerRecord.hostOfAddress(server));
    properties.put("mail.smtp.port", GroupConfigFile.parsePort(server));
    for (String limit : List.of("connectiontimeout", "timeout", "writetimeout"))
      properties.put("mail.smtp." + limit, Long.toString(NotifyTarget.TIMEOUT.toMillis()));
    properties.put("mail.smtp.sendpartial", true);
    if (tls() == NotifySettings.Tls.NONE) return properties;
    properties.put(
        tls() == NotifySettings.Tls.IMPLICIT
            ? "mail.smtp.ssl.enable"
            : "mail.smtp.starttls.required",
        true);
    properties.put("mail.smtp.ssl.checkserveridentity", true);
    properties.put("mail.smtp.ssl.socketFactory", SystemTrustStore.socketFactory());
    properties.put("mail.smtp.socketFactory.fallback", false);
    return properties;
  }

  private NotifySettings.Tls tls() {
    if (options.tls() != null) return options.tls();
    if (GroupConfigFile.parsePort(server) == IMPLICIT_TLS_PORT) return NotifySettings.Tls.IMPLICIT;
    return isLocal() ? NotifySettings.Tls.NONE : NotifySettings.Tls.STARTTLS;
  }

  private boolean isLocal() {
    return Set.of("localhost", "127.0.0.1", "::1").contains(ServerRecord.hostOfAddress(server));
  }

  /**
   * @throws IllegalArgumentException if the options are incomplete or unsafe
   */
  void validate() {
    if (options.mail() == null || options.mail().isEmpty())
      throw new IllegalArgumentException("specify at least one mail address");
    if (Settings.optional(options.user()).isPresent() != password.isPresent())
      throw new IllegalArgumentException("a login needs both a user and a password file");
    if (password.isPresent() && tls() == NotifySettings.Tls.NONE && !isLocal())
      throw new IllegalArgumentException("a password is sent to another host only with TLS");
  }

  static void requireAddress(String address) {
    try {
      new InternetAddress(address).validate();
    } catch (AddressException e) {
      throw new IllegalArgumentException(
          "'%s' is not a mail address such as admin@example.com".formatted(address), e);
    }
  }

  /** The other recipients have the message, so it must not be sent again. */
  static final class PartialDeliveryException extends IOException {
    PartialDeliveryException(String message) {
      super(message);
    }
  }
}
