package io.backstay.storage.log;

import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.SharedMemoryStore;
import java.util.Objects;

/**
 * The files, devices and settings of a logged volume.
 *
 * @param createdVersion as in {@link io.backstay.model.VolumeRecord}
 * @param directory the volume's own directory, for durable files other than the log
 * @param dataPath the data device: a file or block device
 * @param logPath the log device: a file or block device
 */
public record LogContext(
    String volume,
    long createdVersion,
    Directory directory,
    DeviceProvider devices,
    SharedMemoryStore memories,
    Env env,
    String dataPath,
    String logPath,
    LogSettings settings) {
  public LogContext {
    Objects.requireNonNull(volume, "volume");
    Objects.requireNonNull(directory, "directory");
    Objects.requireNonNull(devices, "devices");
    Objects.requireNonNull(memories, "memories");
    Objects.requireNonNull(env, "env");
    Objects.requireNonNull(dataPath, "dataPath");
    Objects.requireNonNull(logPath, "logPath");
    Objects.requireNonNull(settings, "settings");
  }
}
