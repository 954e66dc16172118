package io.backstay.cli.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** A logged volume of a {@link ScratchGroup}, and a client that writes to it continuously. */
public class WorkloadVolume implements AutoCloseable {
  private final ScratchGroup group;
  private final String name;
  private final VolumeWriter writer;

  public WorkloadVolume(ScratchGroup group, String name, long sizeBytes, RandomGenerator random) {
    this.group = group;
    this.name = name;
    this.writer = new VolumeWriter(name, sizeBytes, random, group.env());
  }

  /**
   * Adds the volume to the group. The client does not write yet.
   *
   * @param options options for {@code volume add}
   */
  public void addToGroup(String... options)
      throws IOException, InterruptedException, BackstayException {
    List<String> line = new ArrayList<>(List.of("volume", "add", name, "--kind", "logged"));
    line.addAll(List.of(options));
    group.runChecked(line.toArray(String[]::new));
    startWritingToStorage(fetchStatus().path("storage").asText());
  }

  /** Makes the client write to this storage server as well. */
  public void startWritingToStorage(String storage)
      throws IOException, InterruptedException, BackstayException {
    writer.addStorage(storage, new CurrentUriResolver(storage));
  }

  /** The writer caches no data, so it may continue on a restored volume. */
  private final class CurrentUriResolver implements VolumeWriter.UriResolver {
    private final String storage;
    private String uri;

    CurrentUriResolver(String storage) throws BackstayException {
      this.storage = storage;
      this.uri = nbdUri(storage);
    }

    @Override
    public String resolve() {
      return uri;
    }

    @Override
    public void onRefused() throws IOException {
      try {
        String current = nbdUri(storage);
        if (current.startsWith("nbd")) uri = current;
      } catch (BackstayException | IllegalArgumentException e) {
        throw new IOException("cannot look up the address of " + name, e);
      }
    }
  }

  /** The volume's NBD URI on this storage server. */
  public String nbdUri(String storage) throws BackstayException {
    JsonNode shown = fetchStatus();
    List<JsonNode> places = new ArrayList<>(List.of(shown));
    shown.path("standbys").forEach(places::add);
    for (JsonNode place : places)
      if (place.path("storage").asText().equals(storage)) return place.path("nbdUri").asText();
    throw new IllegalArgumentException("%s does not serve %s".formatted(storage, name));
  }

  public VolumeWriter writer() {
    return writer;
  }

  /** The volume as reported by {@code volume show}. */
  public JsonNode fetchStatus() throws BackstayException {
    return group.runChecked("volume", "show", name).path("volume");
  }

  /** Restores the current state from each archive and compares every byte. Pauses the client. */
  public void restoreAndCompareArchives(Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    long gid = pauseAndSnapshot();
    for (JsonNode archive : fetchStatus().path("archives")) {
      awaitPoint(archive.asText(), gid);
      restoreAndCompare(archive.asText(), gid);
      onProgress.accept(archive.asText() + " contains every byte that was written");
    }
  }

  /** Pauses the client, takes a snapshot, and returns the snapshot's gid. */
  public long pauseAndSnapshot() throws IOException, InterruptedException, BackstayException {
    writer.continuousWriter().pause();
    return group.runChecked("snapshot", "take", name).path("gid").asLong();
  }

  public void awaitPoint(String archive, long gid) throws InterruptedException, BackstayException {
    group.pollUntil(
        "gid %d of %s to reach %s".formatted(gid, name, archive),
        () -> group.runJson("point", "list", name, "--archive", archive),
        points -> points.json().valueStream().anyMatch(point -> point.path("gid").asLong() == gid));
  }

  /** Restores a point and compares every byte. The client must not have written since. */
  public void restoreAndCompare(String archive, long gid) throws IOException, BackstayException {
    Path restored = group.directory().resolveSibling("%s-%s.img".formatted(name, archive));
    String[] line = {
      "restore", name, "--gid", "" + gid, "--archive", archive, "--to", "" + restored
    };
    group.runChecked(line);
    try (InputStream image = new BufferedInputStream(Files.newInputStream(restored))) {
      Optional<String> difference = writer.findDifference(image);
      if (difference.isPresent())
        throw mismatchError(
            "gid %d on %s differs from what was written".formatted(gid, archive), difference.get());
    }
    Files.delete(restored);
  }

  private static BackstayException mismatchError(String message, String found) {
    return ErrorCode.VERIFICATION_FAILED
        .exception(message)
        .attempted("compare all copies with the data that was written")
        .found(found)
        .next("run the command again with --no-cleanup, and report this as a bug");
  }

  @Override
  public void close() {
    writer.close();
  }
}
