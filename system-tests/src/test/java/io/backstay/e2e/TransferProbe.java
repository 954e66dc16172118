package io.backstay.e2e;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** The progress of a group's servers, read from their files so that no server has to be queried. */
final class TransferProbe {
  private static final Duration WAIT_MAX = Duration.ofMinutes(4);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

  private TransferProbe() {}

  private interface Progress {
    /** Number of durable bytes; -1 if nothing is transferred. */
    long bytes() throws IOException;
  }

  private static long await(String what, long bytes, Progress progress)
      throws IOException, InterruptedException {
    long until = Env.system().nanoTime() + WAIT_MAX.toNanos();
    while (Env.system().nanoTime() < until) {
      long durable = progress.bytes();
      if (durable >= bytes) return durable;
      Env.system().sleep(POLL_INTERVAL);
    }
    throw new AssertionError("%s is never seen at %d durable bytes".formatted(what, bytes));
  }

  /** Waits until the first archive has this number of bytes of an incoming image. */
  static long awaitBackedUp(LiveGroup group, String volume, long bytes)
      throws IOException, InterruptedException {
    return await(
        volume,
        bytes,
        () -> metadata(group, "a0/archive", volume).at("/partial/durable").asLong(-1));
  }

  /** Waits until the target of a restore has this number of bytes. */
  static long awaitRestored(LiveGroup group, Path target, long bytes)
      throws IOException, InterruptedException {
    return await(target.toString(), bytes, () -> restored(group, target));
  }

  private static long restored(LiveGroup group, Path target) throws IOException {
    try (var files = Files.list(group.directory().resolve("servers/a0/archive/targets"))) {
      for (Path file : files.filter(path -> !path.toString().endsWith(".tmp")).toList()) {
        JsonNode record = metadata(file);
        if (record.path("path").asText().equals(target.toString()))
          return record.path("durable").asLong();
      }
      return -1;
    }
  }

  /**
   * Waits until an operation has sent this number of bytes, or until the command has finished.
   *
   * @param server the name of its directory, such as {@code a0/archive}
   */
  static void awaitSent(
      LiveGroup group, String server, String volume, long bytes, LiveGroup.RunningCommand command)
      throws IOException, InterruptedException {
    while (command.process().isAlive()) {
      for (JsonNode entry : running(metadata(group, server, volume)))
        if (entry.at("/progress/bytesSent").asLong() >= bytes) return;
      Env.system().sleep(POLL_INTERVAL);
    }
  }

  /** The state of the volume at each server, and its unfinished operations. */
  static List<String> states(LiveGroup group, String volume) throws IOException {
    List<String> states = new ArrayList<>();
    for (String server : List.of("s0/storage", "a0/archive")) {
      JsonNode metadata = metadata(group, server, volume);
      StringBuilder state =
          new StringBuilder(server.substring(0, 2) + " " + metadata.path("state").asText());
      if (metadata.hasNonNull("partial")) state.append(", receiving");
      for (JsonNode entry : running(metadata))
        state.append(", ").append(entry.path("operation").asText());
      states.add(state.toString());
    }
    return states;
  }

  private static List<JsonNode> running(JsonNode metadata) {
    List<JsonNode> running = new ArrayList<>();
    for (JsonNode entry : metadata.at("/ledger/entries"))
      if (entry.path("state").asText().equals("RUNNING")) running.add(entry);
    return running;
  }

  private static JsonNode metadata(LiveGroup group, String server, String volume)
      throws IOException {
    return metadata(
        group.directory().resolve("servers/%s/volumes/%s/metadata".formatted(server, volume)));
  }

  /** Reads a metadata file. Such files are always replaced atomically. */
  private static JsonNode metadata(Path file) throws IOException {
    if (!Files.exists(file)) return Cbor.jsonMapper().createObjectNode();
    String text = Files.readString(file);
    return Cbor.jsonMapper().readTree(text.substring(text.indexOf('\n')));
  }
}
