package io.backstay.nbd;

import io.backstay.model.Names;
import io.backstay.net.Credentials;
import io.backstay.seam.Time;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/** Serves each volume on its own Unix socket, {@code NAME.sock}, in an owner-only directory. */
public final class UnixDoor implements VolumeDoor, AutoCloseable {
  /** Longest path that fits into sockaddr_un for all clients, including Java clients. */
  private static final int PATH_BYTES_MAX = 105;

  /** Long enough to distinguish volumes and to hold a socket's temporary name. */
  private static final int NAME_CHARACTERS_MIN = 12;

  private static final String SUFFIX = ".sock";

  private final Path directory;
  private final NbdServer server;
  private final Map<String, NbdListener> listeners = new ConcurrentHashMap<>();

  /**
   * @param limits shared by all served volumes
   * @param credentials for TLS clients; operators may use all volumes
   * @param operators tests whether a key belongs to a current operator
   * @throws IOException naming the missing or invalid credentials file
   */
  public UnixDoor(
      Path directory,
      NbdLimits limits,
      Credentials credentials,
      Predicate<String> operators,
      Time time,
      MeterRegistry registry)
      throws IOException {
    this.directory = directory;
    this.server = new NbdServer(time, limits, registry, credentials, operators);
  }

  /** Also serves all volumes at this address, but only to clients with a certificate. */
  public void listen(String address) throws IOException {
    server.listenTcp(address, export -> true);
  }

  @Override
  public String open(Export export) throws IOException {
    Path socket = socket(export.name());
    if (!Files.isDirectory(directory)) {
      Files.createDirectories(
          directory,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
    server.add(export, WriteCache.DURABLE);
    try {
      NbdListener listener = server.listenUnix(socket, export.name());
      listeners.put(export.name(), listener);
      return listener.uri(export.name());
    } catch (IOException e) {
      server.remove(export.name());
      throw e;
    }
  }

  /** The socket's path, based on the volume's name, which is shortened if necessary. */
  private Path socket(String volume) throws IOException {
    int room = PATH_BYTES_MAX - directory.resolve(SUFFIX).toString().length();
    if (room < Math.min(volume.length(), NAME_CHARACTERS_MIN)) {
      throw new IOException(
          "cannot serve %s in %s: a socket path is limited to %d characters. Use a group directory with a shorter path"
              .formatted(volume, directory, PATH_BYTES_MAX));
    }
    return directory.resolve(Names.shortened(volume, room) + SUFFIX);
  }

  @Override
  public void close(String volume) {
    NbdListener listener = listeners.remove(volume);
    if (listener == null) return;
    listener.close();
    server.remove(volume);
  }

  @Override
  public List<String> clients(String volume) {
    return server.clients(volume);
  }

  @Override
  public void close() {
    server.close();
  }
}
