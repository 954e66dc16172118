package io.backstay.workflow.volume;

import io.backstay.model.Compression;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.wlog.LogLayout;
import io.backstay.workflow.core.DurationParser;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** Starts protecting a volume: adds it to the catalog, its storage server and its archives. */
@WorkflowInterface
public interface AddVolumeWorkflow {
  String TYPE = "AddVolume";

  /**
   * @param kind "plain" or "logged"
   * @param device {@code [HOST:]/absolute/path} of the source. For a logged volume this is the data
   *     device, or null to have a file created
   * @param storage server name; null for the only storage server on the device's host
   * @param archive server name; null to choose one
   * @param sizeBytes size of a logged volume's new data file; must be a multiple of 4096
   * @param log absolute path of the log device of a logged volume; null to have a file created
   * @param logBytes size of a new log file; null for an eighth of the volume
   * @param tailBytes memory for the newest writes; null for 64 MiB
   * @param onLogFull "overflow" (default if null) or "block"
   * @param archives server names, primary first; an alternative to {@code archive}
   * @param proxies proxies for the log, in order of preference; null for all proxies of the group,
   *     sorted by name
   * @param releaseOn servers that must have stored the log before the storage server discards it:
   *     "proxy" (default if null) or "archive"
   * @param compression compression of the diffs: "zstd:1" (default if null), "snappy" and so on
   * @param rateLimit maximum rate of the log to the proxy, see {@link RateParser}; null for none
   * @param diffRateLimit maximum rate of the diffs from a proxy to an archive; null for none
   * @param cutInterval time between cuts in whole seconds, see {@link DurationParser}; null for 5 s
   * @param copies number of archives that store the volume; any that are not named are chosen
   *     automatically
   * @param spread "host", or a label such as "rack" or "datacenter", whose value must differ for
   *     each archive; null for no constraint
   */
  record Input(
      String volume,
      VolumeKind kind,
      String device,
      String storage,
      String archive,
      Long sizeBytes,
      String log,
      Long logBytes,
      Long tailBytes,
      LogFullPolicy onLogFull,
      List<String> archives,
      List<String> proxies,
      LogReleasePolicy releaseOn,
      Compression compression,
      String rateLimit,
      String diffRateLimit,
      String cutInterval,
      Integer copies,
      String spread)
      implements RunInput<Result> {
    private static final int COPIES_MAX = 9;

    /** For a plain volume. */
    public Input(String volume, VolumeKind kind, String device, String storage, String archive) {
      this(
          volume, kind, device, storage, archive, null, null, null, null, null, null, null, null,
          null, null, null, null, null, null);
    }

    public Input {
      Names.requireValid("volume", volume);
      Objects.requireNonNull(kind, "'kind' is missing: specify \"plain\" or \"logged\"");
      if (kind == VolumeKind.PLAIN) {
        HostPath.parse("device", device);
        if (Stream.of(
                sizeBytes,
                log,
                logBytes,
                tailBytes,
                onLogFull,
                proxies,
                releaseOn,
                compression,
                rateLimit,
                diffRateLimit,
                cutInterval)
            .anyMatch(Objects::nonNull))
          throw new IllegalArgumentException(
              "a plain volume requires a device and does not accept a size or log settings");
      } else {
        if (device != null) HostPath.parse("device", device);
        checkSize(device, sizeBytes);
        RateParser.parse(rateLimit);
        RateParser.parse(diffRateLimit);
        cutSeconds(cutInterval);
      }
      if (storage != null) Names.requireValid("server", storage);
      if (archive != null) Names.requireValid("server", archive);
      if (archive != null && archives != null)
        throw new IllegalArgumentException("specify \"archives\" or \"archive\", not both");
      archives = requireServerNames("archives", archives);
      proxies = requireServerNames("proxies", proxies);
      checkCopies(archives, copies, spread);
    }

    private static void checkCopies(List<String> archives, Integer copies, String spread) {
      int named = archives == null ? 0 : archives.size();
      if (copies != null && (copies < Math.max(1, named) || copies > COPIES_MAX))
        throw new IllegalArgumentException(
            "\"copies\" must be a number from %d to %d, not %d"
                .formatted(Math.max(1, named), COPIES_MAX, copies));
      if (spread == null) return;
      Names.requireValid("label", spread);
      if (Objects.requireNonNullElse(copies, named) < 2)
        throw new IllegalArgumentException("\"spread\" requires at least 2 copies");
    }

    /** Returns null for null. */
    public static List<String> requireServerNames(String field, List<String> servers) {
      if (servers == null) return null;
      servers.forEach(server -> Names.requireValid("server", server));
      if (servers.isEmpty() || servers.stream().distinct().count() != servers.size())
        throw new IllegalArgumentException(
            "\"%s\" must be a list of distinct servers, not %s".formatted(field, servers));
      return List.copyOf(servers);
    }

    static Optional<Integer> cutSeconds(String cutInterval) {
      if (cutInterval == null) return Optional.empty();
      Duration interval = DurationParser.parse(cutInterval);
      if (interval.toNanosPart() != 0
          || interval.toSeconds() < 1
          || interval.toSeconds() > WriteLogConfig.CUT_SECONDS_MAX)
        throw new IllegalArgumentException(
            "the cut interval must be a whole number of seconds from 1 to %d, not %s"
                .formatted(WriteLogConfig.CUT_SECONDS_MAX, cutInterval));
      return Optional.of((int) interval.toSeconds());
    }

    private static long nextSize(long sizeBytes) {
      return (Math.max(0, sizeBytes) / LogLayout.LOG_BLOCK + 1) * LogLayout.LOG_BLOCK;
    }

    private static void checkSize(String device, Long sizeBytes) {
      if ((device == null) == (sizeBytes == null))
        throw new IllegalArgumentException(
            "specify either a size or a data device for a logged volume");
      if (sizeBytes != null && (sizeBytes <= 0 || sizeBytes % LogLayout.LOG_BLOCK != 0))
        throw new IllegalArgumentException(
            "the size of a logged volume must be a multiple of %d (for example, %d); got %d"
                .formatted(LogLayout.LOG_BLOCK, nextSize(sizeBytes), sizeBytes));
    }

    public AddVolumePlan.Request toRequest() {
      Optional<HostPath> place =
          Optional.ofNullable(device).map(text -> HostPath.parse("device", text));
      Optional<AddVolumePlan.WriteLogSpec> wantedLog =
          kind == VolumeKind.PLAIN
              ? Optional.empty()
              : Optional.of(
                  new AddVolumePlan.WriteLogSpec(
                      Optional.ofNullable(log),
                      Optional.ofNullable(logBytes),
                      Optional.ofNullable(tailBytes),
                      Optional.ofNullable(onLogFull),
                      cutSeconds(cutInterval),
                      new ShippingSettings(
                          Objects.requireNonNullElse(proxies, List.of()),
                          releaseOn,
                          compression,
                          RateParser.parse(rateLimit),
                          RateParser.parse(diffRateLimit))));
      return new AddVolumePlan.Request(
          volume,
          kind,
          place.flatMap(HostPath::host),
          place.map(HostPath::path),
          Optional.ofNullable(sizeBytes),
          wantedLog,
          Optional.ofNullable(storage),
          archives != null ? archives : archive != null ? List.of(archive) : List.of(),
          Optional.ofNullable(copies),
          Optional.ofNullable(spread));
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.ADD_VOLUME;
    }

    @Override
    public String summary() {
      String what = device == null ? sizeBytes + " bytes" : device;
      return "add volume %s, %s, %s".formatted(volume, kind.externalName(), what);
    }

    /** The name of the step that adds the volume to the given server. */
    public static String stepName(String server) {
      return "add-volume/" + server;
    }
  }

  /**
   * @param archives archives that store the volume, primary first
   * @param proxies proxies for its log; empty for a plain volume
   */
  record Result(
      String volume,
      VolumeKind kind,
      long sizeBytes,
      String device,
      String storage,
      List<String> archives,
      List<String> proxies) {
    static Result of(VolumeRecord record) {
      return new Result(
          record.volume(),
          record.kind(),
          record.sizeBytes(),
          record.device(),
          record.storage(),
          record.allArchives(),
          record.shipping().map(ShippingSettings::proxies).orElse(List.of()));
    }
  }

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
