package io.backstay.host.failure;

import io.backstay.client.status.SimulatedFailure;
import io.backstay.device.SmallFile;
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
 * The simulated failures of a group (rule P18), one file each. Commands write the files, and each
 * server reads the ones that apply to it.
 */
public record SimulatedFailures(Path directory) {
  /** Interval at which servers read the files. */
  public static final Duration LOOK_EVERY = Duration.ofMillis(200);

  private static final String ENDING = ".json";

  /** The failures that have not ended yet. */
  public List<SimulatedFailure> at(Instant now) throws IOException {
    List<SimulatedFailure> found = new ArrayList<>();
    for (Path file : files()) {
      try {
        SimulatedFailure one =
            Cbor.json().readValue(Files.readAllBytes(file), SimulatedFailure.class);
        if (one.isAt(now)) found.add(one);
      } catch (NoSuchFileException e) {
        continue; // The failure was ended while the files were being read.
      }
    }
    found.sort(Comparator.comparing(SimulatedFailure::id));
    return List.copyOf(found);
  }

  public void begin(SimulatedFailure failure) throws IOException {
    Files.createDirectories(directory);
    SmallFile.replace(
        directory.resolve(failure.id() + ENDING), Cbor.json().writeValueAsBytes(failure));
  }

  /** Ends all simulated failures now. */
  public void end() throws IOException {
    for (Path file : files()) Files.deleteIfExists(file);
  }

  private List<Path> files() throws IOException {
    List<Path> files = new ArrayList<>();
    try (DirectoryStream<Path> all = Files.newDirectoryStream(directory, "*" + ENDING)) {
      all.forEach(files::add);
    } catch (NoSuchFileException e) {
      return List.of();
    }
    return files;
  }
}
