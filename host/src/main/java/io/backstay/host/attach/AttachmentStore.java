package io.backstay.host.attach;

import io.backstay.device.AtomicFiles;
import io.backstay.device.FileDirectory;
import io.backstay.model.Names;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The attachments of one storage server, in one file each. They are kept only in the server's own
 * directory, so that no other host can make it mount anything.
 */
final class AttachmentStore {
  private static final String SUFFIX = ".json";

  private final Path server;

  /**
   * @param server the server's directory
   */
  AttachmentStore(Path server) {
    this.server = server;
  }

  /** Distinguishes this server's devices from those of other servers on the host. */
  String ownerId() {
    return Cbor.hash(server.toString()).substring(0, 8);
  }

  List<String> volumes() throws IOException {
    List<String> volumes = new ArrayList<>();
    if (!Files.isDirectory(directory())) return volumes;
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory(), "*" + SUFFIX)) {
      for (Path file : files) volumes.add(file.getFileName().toString().replace(SUFFIX, ""));
    }
    return volumes;
  }

  boolean contains(String volume) {
    return Files.exists(file(volume));
  }

  Optional<AttachmentSpec> find(String volume) throws IOException {
    try {
      return Optional.of(
          Cbor.jsonMapper()
              .readValue(AtomicFiles.readUntrusted(file(volume)), AttachmentSpec.class));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (IOException e) {
      throw new IOException(
          "cannot read %s. Delete it, and attach the volume again".formatted(file(volume)), e);
    }
  }

  /** Durable on return. */
  void put(AttachmentSpec attachment) throws IOException {
    FileDirectory.openShared(directory())
        .writeAtomically(
            attachment.volume() + SUFFIX, Cbor.jsonMapper().writeValueAsBytes(attachment));
  }

  /** Durable on return. */
  void remove(String volume) throws IOException {
    if (Files.deleteIfExists(file(volume))) FileDirectory.openOrCreate(directory()).sync();
  }

  private Path directory() {
    return server.resolve("attachments");
  }

  private Path file(String volume) {
    return directory().resolve(Names.requireValid("volume", volume) + SUFFIX);
  }
}
