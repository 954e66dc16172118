package io.backstay.host.notify;

import io.backstay.client.settings.Settings;
import io.backstay.client.status.Finding;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.MalformedURLException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URL;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import javax.net.ssl.HttpsURLConnection;

/**
 * A receiver of notifications.
 *
 * @param options complete, and without the names of secret files
 * @param secret the password of a mail server, or the URL of a webhook or heartbeat
 */
public record NotifyTarget(NotifySettings options, Optional<String> secret) {
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  /**
   * Creates or changes a target. What the change omits is kept, unless the type changes.
   *
   * @throws IllegalArgumentException if the result could not work. The message never contains the
   *     secret
   */
  public static NotifyTarget of(
      Optional<NotifyTarget> existing, NotifySettings change, Optional<String> newSecret) {
    NotifySettings.Type type =
        change
            .impliedType()
            .or(() -> existing.map(target -> target.options.type()))
            .orElseThrow(() ->
                new IllegalArgumentException(
                    "a new target needs a mail address, a webhook, a command or a heartbeat"));
    change.requireApplicableTo(type);
    Optional<NotifyTarget> base = existing.filter(target -> target.options.type() == type);
    NotifySettings options =
        NotifySettingsBuilder.builder(
                base.map(target -> Settings.merge(target.options, change)).orElse(change))
            .type(type)
            .passwordFile(null)
            .webhookFile(null)
            .heartbeatFile(null)
            .build();
    var target =
        new NotifyTarget(
            options,
            newSecret
                .or(() -> base.flatMap(NotifyTarget::secret))
                .filter(_ -> !Settings.NONE.equals(options.user())));
    switch (type) {
      case MAIL -> new MailSender(options, target.secret).validate();
      case WEBHOOK, HEARTBEAT -> target.url();
      case COMMAND -> {
        if (options.command() == null || options.command().isBlank())
          throw new IllegalArgumentException("the command is empty");
      }
    }
    return target;
  }

  /** Whether a new target with these options would need a secret that they do not name. */
  public static boolean lacksSecret(NotifySettings options) {
    return options.secretFile().isEmpty()
        && (Settings.optional(options.user()).isPresent()
            || options.type() == NotifySettings.Type.WEBHOOK
            || options.type() == NotifySettings.Type.HEARTBEAT);
  }

  /** The secret in the content of a secret file. */
  public static String parseSecret(String content) {
    return content
        .lines()
        .findFirst()
        .filter(line -> !line.isBlank())
        .orElseThrow(
            () -> new IllegalArgumentException("the first line of the secret file is empty"));
  }

  boolean wants(Finding finding) {
    return options.severity() != NotifySettings.Severity.CRITICAL
        || Notification.severityOf(finding) == NotifySettings.Severity.CRITICAL;
  }

  boolean isHeartbeat() {
    return options.type() == NotifySettings.Type.HEARTBEAT;
  }

  /** Returns once the target has accepted the notification. A heartbeat ignores its content. */
  void send(Notification notification, Env env) throws IOException, InterruptedException {
    switch (options.type()) {
      case MAIL -> new MailSender(options, secret).send(notification);
      case WEBHOOK -> request(Optional.of(Cbor.jsonMapper().writeValueAsBytes(notification)));
      case HEARTBEAT -> request(Optional.empty());
      case COMMAND -> run(notification, env);
    }
  }

  private URL url() {
    try {
      URI uri =
          new URI(
              secret
                  .orElseThrow(() ->
                      new IllegalArgumentException(
                          "a new %s needs a URL".formatted(options.type())))
                  .strip());
      if (uri.getHost() != null
          && ("http".equals(uri.getScheme()) || "https".equals(uri.getScheme())))
        return uri.toURL();
    } catch (URISyntaxException | MalformedURLException e) {
      // The exception's message would quote the URL.
    }
    throw new IllegalArgumentException("the URL must look like https://chat.example.com/hooks/x");
  }

  private void request(Optional<byte[]> json) throws IOException {
    HttpURLConnection connection = (HttpURLConnection) url().openConnection();
    if (connection instanceof HttpsURLConnection https)
      https.setSSLSocketFactory(SystemTrustStore.socketFactory());
    connection.setConnectTimeout((int) TIMEOUT.toMillis());
    connection.setReadTimeout((int) TIMEOUT.toMillis());
    // A redirected POST would lose its body, and still look successful.
    connection.setInstanceFollowRedirects(false);
    try {
      if (json.isPresent()) {
        connection.setRequestProperty("Content-Type", "application/json");
        connection.setDoOutput(true);
        try (OutputStream out = connection.getOutputStream()) {
          out.write(json.get());
        }
      }
      int status = connection.getResponseCode();
      if (status / 100 != 2) throw new IOException("HTTP status " + status);
    } catch (IOException e) {
      throw failure(url().getHost(), e);
    } finally {
      connection.disconnect();
    }
  }

  /** Describes a network error by its root cause. */
  static IOException failure(String server, Exception error) {
    Throwable cause = error;
    while (cause.getCause() != null) cause = cause.getCause();
    String reason =
        cause instanceof UnknownHostException
            ? "unknown host"
            : String.valueOf(cause.getMessage()).strip();
    return new IOException(server + ": " + reason, error);
  }

  private void run(Notification notification, Env env) throws IOException, InterruptedException {
    String input =
        options.format() == NotifySettings.Format.JSON
            ? Cbor.jsonMapper().writeValueAsString(notification)
            : notification.text();
    ProcessBuilder builder =
        new ProcessBuilder("sh", "-c", options.command())
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.INHERIT);
    builder.environment().put("BACKSTAY_SUBJECT", notification.subject());
    Process process = builder.start();
    // The input goes through a pipe, which needs no disk space. It is written in its own thread,
    // because the command may never read it.
    env.startVirtualThread("notification input", () -> writeInput(process, input));

    if (!process.waitFor(TIMEOUT)) {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.toHandle().destroyForcibly();
      throw new IOException(
          "the command did not finish within %d s".formatted(TIMEOUT.toSeconds()));
    }
    if (process.exitValue() != 0)
      throw new IOException("the command exited with code " + process.exitValue());
  }

  private static void writeInput(Process process, String input) {
    try (OutputStream out = process.getOutputStream()) {
      out.write((input + "\n").getBytes(StandardCharsets.UTF_8));
    } catch (IOException e) {
      // A command may ignore its input. Its exit code decides.
    }
  }

  /** Omits the secret. */
  @Override
  public String toString() {
    return Settings.describe(options);
  }
}
