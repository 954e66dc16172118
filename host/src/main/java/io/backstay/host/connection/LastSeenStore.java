package io.backstay.host.connection;

import com.fasterxml.jackson.core.type.TypeReference;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;

/** Stores when each server last reported its status, to show how long it has been "unknown". */
final class LastSeenStore {
  private final Path file;
  private final Map<String, Instant> last;

  private LastSeenStore(Path file, Map<String, Instant> last) {
    this.file = file;
    this.last = new TreeMap<>(last);
  }

  /** Reads the stored times. An unreadable file counts as empty. */
  static LastSeenStore read(Path file) {
    try {
      byte[] json = Files.readAllBytes(file);
      return new LastSeenStore(
          file, Cbor.jsonMapper().readValue(json, new TypeReference<Map<String, Instant>>() {}));
    } catch (IOException e) {
      return new LastSeenStore(file, Map.of());
    }
  }

  void recordSeen(String server, Instant now) {
    last.put(server, now);
  }

  Map<String, Instant> all() {
    return Map.copyOf(last);
  }

  /** Best effort: the status is correct even if this cannot be stored. */
  void write() {
    try {
      Files.write(file, Cbor.jsonMapper().writeValueAsBytes(last));
    } catch (IOException e) {
      // The next status will show an older last-seen time, which is harmless.
    }
  }
}
