package io.backstay.cli.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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
public class WrittenVolume implements AutoCloseable {
  private final ScratchGroup group;
  private final String name;
  private final VolumeWriter writer;

  public WrittenVolume(ScratchGroup group, String name, long sizeBytes, RandomGenerator random) {
    this.group = group;
    this.name = name;
    this.writer = new VolumeWriter(name, sizeBytes, random, group.time());
  }

  /**
   * Adds the volume to the group. The client does not write yet.
   *
   * @param options options for {@code volume add}
   */
  public void add(String... options) throws IOException, InterruptedException, RefusedException {
    List<String> line = new ArrayList<>(List.of("volume", "add", name, "--kind", "logged"));
    line.addAll(List.of(options));
    group.succeed(line.toArray(String[]::new));
    join(show().path("storage").asText());
  }

  /** Makes the client write to this storage server as well. */
  public void join(String storage) throws IOException, InterruptedException, RefusedException {
    writer.join(storage, new CurrentAddress(storage));
  }

  /** The writer caches no data, so it may continue on a restored volume. */
  private final class CurrentAddress implements VolumeWriter.Address {
    private final String storage;
    private String uri;

    CurrentAddress(String storage) throws RefusedException {
      this.storage = storage;
      this.uri = address(storage);
    }

    @Override
    public String find() {
      return uri;
    }

    @Override
    public void refused() throws IOException {
      try {
        String current = address(storage);
        if (current.startsWith("nbd")) uri = current;
      } catch (RefusedException | IllegalArgumentException e) {
        throw new IOException("cannot look up the address of " + name, e);
      }
    }
  }

  /** The volume's NBD URI on this storage server. */
  public String address(String storage) throws RefusedException {
    JsonNode shown = show();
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
  public JsonNode show() throws RefusedException {
    return group.succeed("volume", "show", name).path("volume");
  }

  /** Restores the current state from each archive and compares every byte. Pauses the client. */
  public void compareCopies(Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    long gid = pauseAndSnapshot();
    for (JsonNode archive : show().path("archives")) {
      awaitPoint(archive.asText(), gid);
      compare(archive.asText(), gid);
      say.accept(archive.asText() + " contains every byte that was written");
    }
  }

  /** Pauses the client, takes a snapshot, and returns the snapshot's gid. */
  public long pauseAndSnapshot() throws IOException, InterruptedException, RefusedException {
    writer.client().pause();
    return group.succeed("snapshot", "take", name).path("gid").asLong();
  }

  public void awaitPoint(String archive, long gid) throws InterruptedException, RefusedException {
    group.await(
        "gid %d of %s to reach %s".formatted(gid, name, archive),
        () -> group.ask("point", "list", name, "--archive", archive),
        points -> points.json().valueStream().anyMatch(point -> point.path("gid").asLong() == gid));
  }

  /** Restores a point and compares every byte. The client must not have written since. */
  public void compare(String archive, long gid) throws IOException, RefusedException {
    Path restored = group.directory().resolveSibling("%s-%s.img".formatted(name, archive));
    String[] line = {
      "restore", name, "--gid", "" + gid, "--archive", archive, "--to", "" + restored
    };
    group.succeed(line);
    try (InputStream image = new BufferedInputStream(Files.newInputStream(restored))) {
      Optional<String> difference = writer.difference(image);
      if (difference.isPresent())
        throw differs(
            "gid %d on %s differs from what was written".formatted(gid, archive), difference.get());
    }
    Files.delete(restored);
  }

  private static RefusedException differs(String message, String found) {
    return new RefusedException(
        Refusal.of(RefusalCode.VERIFICATION_FAILED, message)
            .attempted("compare all copies with the data that was written")
            .found(found)
            .next("run the command again with --no-cleanup, and report this as a bug"));
  }

  @Override
  public void close() {
    writer.close();
  }
}
