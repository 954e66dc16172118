package io.backstay.storage.log;

import io.backstay.seam.Devices;
import io.backstay.seam.Directory;
import io.backstay.seam.SharedMemories;
import io.backstay.seam.Time;
import java.util.Objects;

/**
 * The files, devices and settings of a logged volume.
 *
 * @param born as in {@link io.backstay.model.ProtectionRecord}
 * @param directory the volume's own directory, for durable files other than the log
 * @param dataPath the data device: a file or block device
 * @param logPath the log device: a file or block device
 */
public record VolumeParts(
    String volume,
    long born,
    Directory directory,
    Devices devices,
    SharedMemories memories,
    Time time,
    String dataPath,
    String logPath,
    LogSettings settings) {
  public VolumeParts {
    Objects.requireNonNull(volume, "volume");
    Objects.requireNonNull(directory, "directory");
    Objects.requireNonNull(devices, "devices");
    Objects.requireNonNull(memories, "memories");
    Objects.requireNonNull(time, "time");
    Objects.requireNonNull(dataPath, "dataPath");
    Objects.requireNonNull(logPath, "logPath");
    Objects.requireNonNull(settings, "settings");
  }
}
