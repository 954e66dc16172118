package io.backstay.host.config;

import static io.backstay.client.settings.Settings.NONE;

import io.backstay.client.settings.Settings;
import io.backstay.model.Compression;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.workflow.core.SizeParser;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The options of {@code volume add}, {@code volume set} and {@code volume attach}.
 *
 * @param size such as 20G; a volume can only grow
 * @param device absolute path of the data on the storage server's host. Without it, Backstay
 *     creates a file
 * @param storage the storage server; needed if there are several
 * @param archives the first is the primary. For a logged volume, all receive every change
 * @param replicas for a logged volume: archives that receive points only by replication
 * @param copies for a new volume: the number of archives, which Backstay chooses
 * @param spread for a new volume: a label, such as rack, that must differ for each copy
 * @param proxies in order of preference
 * @param standbys further storage servers, to which clients write the same data
 * @param log absolute path of the log device. Without it, Backstay creates a file
 * @param logRateLimit such as 100MiB/s, or "none"
 * @param diffRateLimit such as 100MiB/s, or "none"
 * @param cutInterval the time between restore points, such as 5s
 * @param share whether archives store data that it has in common with other volumes only once
 * @param attach whether it is the block device /dev/backstay/NAME
 * @param mount where that device is mounted
 * @param beforeCut a shell command that runs before each backup; "" for none
 * @param afterCut a shell command that runs once the backup's moment is fixed; "" for none
 * @param retention the volume's own policies, by archive or bucket
 */
@RecordBuilder
public record VolumeSettings(
    VolumeKind kind,
    String size,
    String device,
    String storage,
    List<String> archives,
    List<String> replicas,
    Integer copies,
    String spread,
    List<String> proxies,
    Map<String, Standby> standbys,
    String log,
    String logSize,
    String tailSize,
    LogFullPolicy onLogFull,
    LogReleasePolicy releaseOn,
    Compression compression,
    String logRateLimit,
    String diffRateLimit,
    String cutInterval,
    Boolean share,
    Boolean attach,
    String mount,
    String mountOptions,
    String beforeCut,
    String afterCut,
    Map<String, RetentionSettings> retention) {
  static final VolumeSettings DEFAULTS =
      VolumeSettingsBuilder.builder()
          .replicas(List.of())
          .standbys(Map.of())
          .onLogFull(LogFullPolicy.OVERFLOW)
          .releaseOn(LogReleasePolicy.PROXY)
          .compression(Compression.DEFAULT)
          .logRateLimit(NONE)
          .diffRateLimit(NONE)
          .cutInterval(WriteLogConfig.CUT_SECONDS + "s")
          .share(true)
          .attach(false)
          .mountOptions("")
          .beforeCut("")
          .afterCut("")
          .retention(Map.of())
          .build();

  /**
   * @param device absolute path on the standby's host. Without it, Backstay creates a file
   */
  public record Standby(String device) {
    public Standby {
      device = Settings.absolutePath(device);
    }
  }

  public VolumeSettings {
    size = Settings.size(size);
    logSize = Settings.size(logSize);
    tailSize = Settings.size(tailSize);
    device = Settings.absolutePath(device);
    log = Settings.absolutePath(log);
    mount = Settings.absolutePath(mount);
    archives = AddVolumeWorkflow.Input.requireServerNames("archives", archives);
    replicas = Settings.sorted(replicas);
    logRateLimit = Settings.rate(logRateLimit);
    diffRateLimit = Settings.rate(diffRateLimit);
    cutInterval = Settings.duration(cutInterval);
  }

  /**
   * What the catalog knows, without the temporary changes that Backstay makes while an archive is
   * down.
   */
  static VolumeSettingsBuilder of(VolumeRecord record) {
    var settings = VolumeSettingsBuilder.builder(DEFAULTS).share(record.allowsSharing());
    if (!record.hasDevice()) return settings;
    Predicate<String> isRegular = archive -> !record.substitutes().contains(archive);
    List<String> archives =
        Stream.concat(
                Stream.of(record.preferredPrimary().orElse(record.primary())),
                (record.log().isPresent() ? record.archives() : record.allArchives())
                    .stream().filter(isRegular))
            .distinct()
            .toList();
    settings
        .kind(record.kind())
        .size(Long.toString(record.sizeBytes()))
        .device(record.device())
        .storage(record.storage())
        .archives(archives);
    if (record.log().isEmpty()) return settings;
    WriteLogConfig log = record.log().get();
    ShippingSettings shipping = record.shipping().orElseThrow();
    Map<String, Standby> standbys = new TreeMap<>();
    record
        .standbys()
        .forEach(standby ->
            standbys.put(
                standby.storage(), new Standby(unlessManaged(record.volume(), standby.device()))));
    return settings
        .replicas(
            record.replicas().stream()
                .filter(isRegular.and(replica -> !archives.contains(replica)))
                .toList())
        .proxies(shipping.proxies())
        .standbys(standbys)
        .log(log.path())
        .logSize(Long.toString(log.sizeBytes()))
        .tailSize(Long.toString(log.tailBytes()))
        .onLogFull(log.onFull())
        .cutInterval(log.cutSeconds() + "s")
        .releaseOn(shipping.releaseOn())
        .compression(shipping.compression())
        .logRateLimit(Settings.formatRate(shipping.bytesPerSecondMax()))
        .diffRateLimit(Settings.formatRate(shipping.diffBytesPerSecondMax()));
  }

  /** The settings that would create this volume again. */
  VolumeSettings forExport(String name) {
    String ownDevice = kind == VolumeKind.LOGGED ? unlessManaged(name, device) : device;
    String ownLog = unlessManaged(name, log);
    return VolumeSettingsBuilder.builder(Settings.difference(DEFAULTS, this))
        .device(ownDevice)
        .size(ownDevice == null ? size : null)
        .log(ownLog)
        .build();
  }

  /** Null for a file in the storage server's own directory. */
  private static String unlessManaged(String volume, String path) {
    return path == null || Path.of(path).getParent().endsWith("storage/volumes/" + volume)
        ? null
        : path;
  }

  AddVolumeWorkflow.Input toAddInput(String name) {
    if (kind == null && size == null
        || device == null && (size == null || kind == VolumeKind.PLAIN))
      throw new IllegalArgumentException("a new volume needs a size, or a kind and a device");
    return new AddVolumeWorkflow.Input(
        name,
        Objects.requireNonNullElse(kind, VolumeKind.LOGGED),
        device,
        storage,
        null,
        bytes(size),
        log,
        bytes(logSize),
        bytes(tailSize),
        onLogFull,
        archives,
        proxies,
        releaseOn,
        compression,
        Settings.optional(logRateLimit).orElse(null),
        Settings.optional(diffRateLimit).orElse(null),
        cutInterval,
        copies,
        spread);
  }

  /** Only the settings that {@link #toSetInput} changes. */
  VolumeSettings logSettings() {
    return VolumeSettingsBuilder.builder()
        .proxies(proxies)
        .releaseOn(releaseOn)
        .compression(compression)
        .logRateLimit(logRateLimit)
        .diffRateLimit(diffRateLimit)
        .cutInterval(cutInterval)
        .onLogFull(onLogFull)
        .build();
  }

  SetVolumeWorkflow.Input toSetInput(String name) {
    return new SetVolumeWorkflow.Input(
        name,
        proxies,
        releaseOn,
        compression,
        logRateLimit,
        diffRateLimit,
        cutInterval,
        onLogFull,
        null,
        share);
  }

  private static Long bytes(String size) {
    return size == null ? null : SizeParser.parse(size);
  }
}
