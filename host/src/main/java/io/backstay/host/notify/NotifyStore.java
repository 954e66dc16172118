package io.backstay.host.notify;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.status.Finding;
import io.backstay.device.AtomicFiles;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.Names;
import io.backstay.platform.Env;
import io.backstay.platform.TaskFailure;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDate;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** This host's notification targets, and the state of the deliveries to each. */
public final class NotifyStore {
  private static final int FORMAT = 2;
  private static final String FAILURE = ".failure";
  private static final String REJECTED = ".rejected";
  private static final String SENT = ".sent";

  private final GroupLayout layout;

  public NotifyStore(GroupLayout layout) {
    this.layout = layout;
  }

  private record TargetFile(int format, SortedMap<String, NotifyTarget> targets) {}

  /**
   * What a target has received.
   *
   * @param findings those that are not resolved yet, by id
   */
  record Sent(Map<String, Finding> findings, Optional<LocalDate> lastReport) {}

  /** A modifiable copy of the targets, by name. */
  public SortedMap<String, NotifyTarget> targets() throws IOException {
    Path file = layout.notifySettingsFile();
    if (!Files.exists(file)) return new TreeMap<>();
    try {
      JsonNode json = Cbor.jsonMapper().readTree(Files.readAllBytes(file));
      if (json.path("format").asInt() == FORMAT)
        return Cbor.jsonMapper().treeToValue(json, TargetFile.class).targets();
    } catch (JsonProcessingException e) {
      // The parser's message could quote a secret.
    }
    throw new IOException(
        "%s is damaged or has an older format; run 'backstay notify remove --all', and set the targets again"
            .formatted(file));
  }

  public void put(String name, NotifyTarget target) throws IOException {
    SortedMap<String, NotifyTarget> targets = targets();
    NotifyTarget before = targets.put(Names.requireValidUnquarantined("target", name), target);
    // The recipients may be new, and must learn of the current findings.
    if (!target.equals(before)) forget(name);
    write(targets);
  }

  public void remove(String name) throws IOException {
    SortedMap<String, NotifyTarget> targets = targets();
    targets.remove(name);
    write(targets);
    forget(name);
  }

  public void removeAll() throws IOException {
    write(new TreeMap<>());
  }

  /** The supervisor starts no notifier while the file is absent. */
  private void write(SortedMap<String, NotifyTarget> targets) throws IOException {
    if (targets.isEmpty()) Files.deleteIfExists(layout.notifySettingsFile());
    else
      AtomicFiles.replace(
          layout.notifySettingsFile(),
          Cbor.jsonMapper().writeValueAsBytes(new TargetFile(FORMAT, targets)));
  }

  private void forget(String name) throws IOException {
    Files.deleteIfExists(stateFile(name, SENT));
    clearFailure(name);
  }

  /** Sends a notification, and records for {@link #failures} whether the target accepted it. */
  public void deliver(String name, NotifyTarget target, Notification notification, Env env)
      throws IOException, InterruptedException {
    try {
      target.send(notification, env);
    } catch (MailSender.PartialDeliveryException e) {
      writeState(
          name, REJECTED, new TaskFailure("notify " + name, notification.time(), e.getMessage()));
      Files.deleteIfExists(stateFile(name, FAILURE));
      throw e;
    } catch (IOException e) {
      Instant since = failure(name).map(TaskFailure::since).orElse(notification.time());
      writeState(
          name, FAILURE, new TaskFailure("notify " + name, since, String.valueOf(e.getMessage())));
      throw e;
    }
    clearFailure(name);
  }

  /** The targets whose last delivery failed, by name. */
  public Map<String, TaskFailure> failures(Instant now) {
    Map<String, TaskFailure> failures = new TreeMap<>();
    try {
      for (String name : targets().keySet())
        failure(name)
            .or(() -> readState(name, REJECTED, TaskFailure.class))
            .ifPresent(failure -> failures.put(name, failure));
    } catch (IOException e) {
      failures.put(
          "all",
          new TaskFailure("read the notification targets", now, String.valueOf(e.getMessage())));
    }
    return failures;
  }

  Optional<TaskFailure> failure(String name) {
    return readState(name, FAILURE, TaskFailure.class);
  }

  void clearFailure(String name) throws IOException {
    Files.deleteIfExists(stateFile(name, REJECTED));
    Files.deleteIfExists(stateFile(name, FAILURE));
  }

  Sent sent(String name) {
    return readState(name, SENT, Sent.class)
        .orElseGet(() -> new Sent(new LinkedHashMap<>(), Optional.empty()));
  }

  void recordSent(String name, Sent sent) throws IOException {
    writeState(name, SENT, sent);
  }

  /** Damaged state counts as absent: a repeated notification is better than none. */
  private <T> Optional<T> readState(String name, String suffix, Class<T> type) {
    try {
      return Optional.of(
          Cbor.jsonMapper().readValue(Files.readAllBytes(stateFile(name, suffix)), type));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private void writeState(String name, String suffix, Record state) throws IOException {
    Files.createDirectories(layout.notifyStateDirectory());
    AtomicFiles.replace(stateFile(name, suffix), Cbor.jsonMapper().writeValueAsBytes(state));
  }

  private Path stateFile(String name, String suffix) {
    return layout.notifyStateDirectory().resolve(name + suffix);
  }
}
