package io.backstay.nbd;

import io.backstay.model.Names;
import io.backstay.net.TlsCredentials;
import io.backstay.platform.Env;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/** Serves each volume on its own Unix socket, {@code NAME.sock}, in an owner-only directory. */
public final class UnixSocketPublisher implements ExportPublisher, AutoCloseable {
  /** Longest path that fits into sockaddr_un for all clients, including Java clients. */
  private static final int PATH_BYTES_MAX = 105;

  /** Long enough to distinguish volumes and to hold a socket's temporary name. */
  private static final int NAME_CHARACTERS_MIN = 12;

  private static final String SUFFIX = ".sock";

  /** Volume names cannot begin with a dot. */
  private static final String DEVICE_SOCKET = ".devices";

  private final Path directory;
  private final NbdServer server;
  private final Map<String, NbdListener> listeners = new ConcurrentHashMap<>();

  /**
   * @param limits shared by all served volumes
   * @param credentials for TLS clients; operators may use all volumes
   * @param operators tests whether a key belongs to a current operator
   * @throws IOException naming the missing or invalid credentials file
   */
  public UnixSocketPublisher(
      Path directory,
      NbdLimits limits,
      TlsCredentials credentials,
      Predicate<String> operators,
      Env env,
      MeterRegistry registry)
      throws IOException {
    this.directory = directory;
    this.server = new NbdServer(env, limits, registry, credentials, operators);
  }

  /** Also serves all volumes at this address, but only to clients with a certificate. */
  public void listenTcp(String address) throws IOException {
    server.listenTcp(address, export -> true);
  }

  @Override
  public String open(Export export, Optional<ContentId> contentId) throws IOException {
    Path socket = socket(export.name());
    if (!Files.isDirectory(directory)) {
      Files.createDirectories(
          directory,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
    server.add(export, contentId, WriteCacheMode.DURABLE);
    try {
      NbdListener listener = server.listenUnix(socket, export.name());
      listeners.put(export.name(), listener);
      return listener.uri(server.find(export.name()).orElseThrow().exportName());
    } catch (IOException e) {
      server.removeExport(export.name());
      throw e;
    }
  }

  /** The socket's path, based on the volume's name, which is shortened if necessary. */
  private Path socket(String volume) throws IOException {
    int space = PATH_BYTES_MAX - directory.resolve(SUFFIX).toString().length();
    if (space < Math.min(volume.length(), NAME_CHARACTERS_MIN)) {
      throw new IOException(
          "cannot serve %s in %s: a socket path is limited to %d characters. Use a group directory with a shorter path"
              .formatted(volume, directory, PATH_BYTES_MAX));
    }
    return directory.resolve(Names.shortenWithChecksum(volume, space) + SUFFIX);
  }

  @Override
  public void close(String volume) {
    NbdListener listener = listeners.remove(volume);
    if (listener == null) return;
    listener.close();
    server.removeExport(volume);
  }

  @Override
  public List<String> clientDescriptions(String volume) {
    return server.clientDescriptions(volume);
  }

  /**
   * A served volume, as its attached device sees it.
   *
   * @param isConnected whether the device has a connection
   */
  public record DeviceExport(ContentId contentId, long sizeBytes, boolean isConnected) {}

  /** Empty if the volume is not being served. */
  public Optional<DeviceExport> deviceExport(String volume) {
    return server
        .find(volume)
        .flatMap(served ->
            served
                .contentId()
                .map(id ->
                    new DeviceExport(
                        id,
                        served.export().sizeBytes(),
                        served.clients().contains(NbdPeer.ATTACHED_DEVICE))));
  }

  /**
   * Starts listening for attached devices, if necessary, and returns the path of that socket. It is
   * separate so that these devices are not listed among the {@link #clientDescriptions}.
   */
  public synchronized Path ensureDeviceSocket() throws IOException {
    Path socket = directory.resolve(DEVICE_SOCKET);
    if (!listeners.containsKey(DEVICE_SOCKET))
      listeners.put(DEVICE_SOCKET, server.listenForDevices(socket));
    return socket;
  }

  /** Makes the volume's attached device reconnect. */
  public void forceDeviceReconnect(String volume, String reason) {
    server.find(volume).ifPresent(served -> served.disconnect(NbdPeer.ATTACHED_DEVICE, reason));
  }

  @Override
  public void close() {
    server.close();
  }
}
