package io.backstay.host.group;

import io.backstay.client.settings.Settings;
import io.backstay.model.Role;
import io.backstay.net.HostPort;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.util.List;
import java.util.Objects;

/**
 * The options of {@code server set} that are stored on the server's host. Changing them restarts
 * the server.
 *
 * @param nbdListen for a storage server or an archive: HOST:PORT for NBD clients with a
 *     certificate, or "none"
 * @param restoreRoots directories in which a restore may create files without an operator's
 *     signature
 * @param volumeRoots directories in which volumes may be added without an operator's signature
 * @param buffers number of 1 MiB buffers for transfers, from 4 to 1024
 * @param compressors number of compression threads in a proxy; 1 to 16
 */
public record ServerSettings(
    String nbdListen,
    List<String> restoreRoots,
    List<String> volumeRoots,
    Integer buffers,
    Integer compressors) {
  public ServerSettings {
    nbdListen = Settings.normaliseOptional(nbdListen, ServerSettings::address);
    restoreRoots = paths(restoreRoots);
    volumeRoots = paths(volumeRoots);
    withLimits(ServerConfig.TransferLimits.DEFAULT, buffers, compressors);
  }

  /** Normalises HOST:PORT. */
  public static String address(String text) {
    try {
      HostPort address = HostPort.parse(text);
      if (address.port() == 0)
        throw new IllegalArgumentException("'%s' needs a port other than 0".formatted(text));
      return address.toString();
    } catch (IOException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  private static List<String> paths(List<String> paths) {
    return paths == null ? null : paths.stream().map(Settings::absolutePath).toList();
  }

  static ServerConfig.TransferLimits withLimits(
      ServerConfig.TransferLimits base, Integer buffers, Integer compressors) {
    return new ServerConfig.TransferLimits(
        Objects.requireNonNullElse(buffers, base.buffers()),
        base.durableEveryBytes(),
        base.durableEveryMillis(),
        compressors);
  }

  /**
   * @throws IllegalArgumentException if such a server would ignore a setting
   */
  public void requireApplicableTo(Role role) {
    if (!Settings.isEmpty(this) && !role.holdsVolumeData()
        || Settings.optional(nbdListen).isPresent() && role == Role.PROXY)
      throw new IllegalArgumentException("these settings do not apply to a " + role.externalName());
  }
}
