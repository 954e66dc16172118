package io.backstay.cli.process;

import io.backstay.archive.PoolKitCopier;
import io.backstay.archive.encryption.KitMonitor;
import io.backstay.device.LinuxPoolMounts;
import io.backstay.platform.Directory;
import io.backstay.server.ServerConfig;
import io.backstay.wire.EncryptionInfo;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Describes an encrypted archive on this host, for {@code status} and {@code doctor}. */
final class EncryptionReporter {
  private static final Logger LOG = LoggerFactory.getLogger(EncryptionReporter.class);

  private final ServerConfig config;
  private final String keyId;
  private final String keyFile;
  private final KitMonitor kit;
  private final Map<String, Boolean> sharesDiskWithKey = new ConcurrentHashMap<>();
  private volatile Optional<PoolKitCopier> pool = Optional.empty();

  /**
   * @param server the directory that receives the group's newest kit
   */
  EncryptionReporter(ServerConfig config, String keyId, Directory server) {
    this.config = config;
    this.keyId = keyId;
    this.keyFile = config.encryptionKeyFile().orElseThrow();
    this.kit =
        new KitMonitor(
            server,
            keyId,
            () ->
                config.pool().isEmpty()
                    || pool.filter(copier -> copier.hasCopiedKey(keyId)).isPresent());
  }

  void watchPool(PoolKitCopier copier) {
    pool = Optional.of(copier);
  }

  EncryptionInfo info() {
    List<String> data =
        config.pool().isEmpty()
            ? List.of(config.directory())
            : pool.map(PoolKitCopier::disksWithKit).orElse(List.of());
    data.stream().filter(this::isUnchecked).forEach(this::check);
    return new EncryptionInfo(
        keyId,
        keyFile,
        kit.state(),
        data.stream().filter(path -> sharesDiskWithKey.getOrDefault(path, false)).findFirst(),
        data.stream().filter(this::isUnchecked).findFirst());
  }

  private boolean isUnchecked(String path) {
    return !sharesDiskWithKey.containsKey(path);
  }

  private void check(String path) {
    try {
      sharesDiskWithKey.put(path, LinuxPoolMounts.areOnSameDisk(Path.of(keyFile), Path.of(path)));
    } catch (IOException e) {
      LOG.debug(
          "cannot tell whether {} and {} are on the same disk: {}", keyFile, path, e.toString());
    }
  }
}
