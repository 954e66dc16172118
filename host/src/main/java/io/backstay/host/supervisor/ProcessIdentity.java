package io.backstay.host.supervisor;

import io.backstay.device.AtomicFiles;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Identifies one process. The process id alone is not enough, because the system reuses ids.
 *
 * @param startTicks start time, in clock ticks since the host booted
 * @param bootId id of that boot
 */
public record ProcessIdentity(long pid, long startTicks, String bootId) {
  void write(Path file) throws IOException {
    AtomicFiles.replace(file, Cbor.jsonMapper().writeValueAsBytes(this));
  }

  /** Empty if the file does not exist or cannot be read. */
  static Optional<ProcessIdentity> read(Path file) {
    try {
      return Optional.of(
          Cbor.jsonMapper().readValue(Files.readAllBytes(file), ProcessIdentity.class));
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
