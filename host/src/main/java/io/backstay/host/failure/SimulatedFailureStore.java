package io.backstay.host.failure;

import io.backstay.client.status.SimulatedFailure;
import io.backstay.device.AtomicFiles;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * The simulated failures of a group, one file each. Commands write the files, and each server reads
 * the ones that apply to it.
 */
public final class SimulatedFailureStore {
  /** Interval at which servers read the files. */
  public static final Duration POLL_INTERVAL = Duration.ofMillis(200);

  private static final String SUFFIX = ".json";

  private final Path directory;

  public SimulatedFailureStore(Path directory) {
    this.directory = directory;
  }

  public Path directory() {
    return directory;
  }

  /** The failures that have not ended yet. */
  public List<SimulatedFailure> activeAt(Instant now) throws IOException {
    List<SimulatedFailure> found = new ArrayList<>();
    for (Path file : files()) {
      try {
        SimulatedFailure failure =
            Cbor.jsonMapper().readValue(Files.readAllBytes(file), SimulatedFailure.class);
        if (failure.isActiveAt(now)) found.add(failure);
      } catch (NoSuchFileException e) {
        continue; // The failure was ended while the files were being read.
      }
    }
    found.sort(Comparator.comparing(SimulatedFailure::id));
    return List.copyOf(found);
  }

  public void add(SimulatedFailure failure) throws IOException {
    Files.createDirectories(directory);
    AtomicFiles.replace(
        directory.resolve(failure.id() + SUFFIX), Cbor.jsonMapper().writeValueAsBytes(failure));
  }

  /** Ends all simulated failures now. */
  public void clear() throws IOException {
    for (Path file : files()) Files.deleteIfExists(file);
  }

  private List<Path> files() throws IOException {
    List<Path> files = new ArrayList<>();
    try (DirectoryStream<Path> all = Files.newDirectoryStream(directory, "*" + SUFFIX)) {
      all.forEach(files::add);
    } catch (NoSuchFileException e) {
      return List.of();
    }
    return files;
  }
}
