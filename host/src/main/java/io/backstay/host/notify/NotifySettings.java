package io.backstay.host.notify;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.device.AtomicFiles;
import io.backstay.host.group.GroupLayout;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * The receivers of notifications.
 *
 * @param command run by {@code sh}, with the notification on stdin
 * @param webhook receives the notification by HTTP POST
 */
public record NotifySettings(
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> command,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> webhook) {
  public static final NotifySettings NONE = new NotifySettings(Optional.empty(), Optional.empty());
  private static final int TIMEOUT_SECONDS = 30;

  public static NotifySettings read(GroupLayout layout) throws IOException {
    return Files.exists(layout.notifySettingsFile())
        ? Cbor.jsonMapper()
            .readValue(Files.readAllBytes(layout.notifySettingsFile()), NotifySettings.class)
        : NONE;
  }

  public void write(GroupLayout layout) throws IOException {
    AtomicFiles.replace(layout.notifySettingsFile(), Cbor.jsonMapper().writeValueAsBytes(this));
  }

  /** Sends the notification to all receivers, and throws if any of them did not accept it. */
  public void sendNotification(Notification notification) throws IOException, InterruptedException {
    byte[] body = Cbor.jsonMapper().writeValueAsBytes(notification);
    if (command.isPresent()) run(command.get(), body);
    if (webhook.isPresent()) post(webhook.get(), body);
  }

  private static void run(String line, byte[] body) throws IOException, InterruptedException {
    Process process =
        new ProcessBuilder("sh", "-c", line)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    try (OutputStream in = process.getOutputStream()) {
      in.write(body);
    } catch (IOException e) {
      // The command may ignore its input: only its exit code counts.
    }
    if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
      process.destroyForcibly();
      throw new IOException("'%s' did not finish within %d s".formatted(line, TIMEOUT_SECONDS));
    }
    if (process.exitValue() != 0)
      throw new IOException("'%s' exited with code %d".formatted(line, process.exitValue()));
  }

  private static void post(String url, byte[] body) throws IOException {
    HttpURLConnection connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
    connection.setConnectTimeout(TIMEOUT_SECONDS * 1000);
    connection.setReadTimeout(TIMEOUT_SECONDS * 1000);
    connection.setRequestMethod("POST");
    connection.setRequestProperty("Content-Type", "application/json");
    connection.setDoOutput(true);
    try (OutputStream out = connection.getOutputStream()) {
      out.write(body);
    }
    int status = connection.getResponseCode();
    if (status / 100 != 2) throw new IOException("%s answered HTTP %d".formatted(url, status));
  }
}
