package io.backstay.workflow.volume;

import io.backstay.model.Compression;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.policy.Plan;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The settings of a volume's log that can be changed while the volume is in use.
 *
 * @param proxies in order of preference
 * @param bytesPerSecondMax maximum rate of the log from the storage server; 0 for no limit
 * @param diffBytesPerSecondMax maximum rate of diffs from a proxy to an archive; 0 for no limit
 * @param cutSeconds how often a cut is made while there are writes
 */
public record VolumeLogSettings(
    List<String> proxies,
    LogReleasePolicy releaseOn,
    Compression compression,
    long bytesPerSecondMax,
    long diffBytesPerSecondMax,
    int cutSeconds,
    LogFullPolicy onLogFull) {
  public VolumeLogSettings {
    proxies = List.copyOf(proxies);
  }

  /** The requested changes, with the fields of {@link VolumeLogSettings}. Empty means no change. */
  public record Update(
      Optional<List<String>> proxies,
      Optional<LogReleasePolicy> releaseOn,
      Optional<Compression> compression,
      Optional<Long> bytesPerSecondMax,
      Optional<Long> diffBytesPerSecondMax,
      Optional<Integer> cutSeconds,
      Optional<LogFullPolicy> onLogFull) {}

  /**
   * A changed setting.
   *
   * @param setting name of the setting's command-line option
   * @param from previous value, for display, in the same format as {@code to}
   */
  public record Change(String setting, String from, String to) {}

  /** The settings of a logged volume. */
  public static VolumeLogSettings of(VolumeRecord record) {
    ShippingSettings shipping = record.shipping().orElseThrow();
    WriteLogConfig log = record.log().orElseThrow();
    return new VolumeLogSettings(
        shipping.proxies(),
        shipping.releaseOn(),
        shipping.compression(),
        shipping.bytesPerSecondMax(),
        shipping.diffBytesPerSecondMax(),
        log.cutSeconds(),
        log.onFull());
  }

  VolumeLogSettings with(Update update) {
    return new VolumeLogSettings(
        update.proxies().orElse(proxies),
        update.releaseOn().orElse(releaseOn),
        update.compression().orElse(compression),
        update.bytesPerSecondMax().orElse(bytesPerSecondMax),
        update.diffBytesPerSecondMax().orElse(diffBytesPerSecondMax),
        update.cutSeconds().orElse(cutSeconds),
        update.onLogFull().orElse(onLogFull));
  }

  /**
   * The next version of the record, with these settings. Removed proxies remain listed as former
   * proxies, because they may still have diffs.
   */
  VolumeRecord applyTo(VolumeRecord record) {
    List<String> former =
        record.shipping().orElseThrow().allProxies().stream()
            .filter(proxy -> !proxies.contains(proxy))
            .toList();
    return record.withLogSettings(
        record.log().orElseThrow().withPolicyAndCutInterval(onLogFull, cutSeconds),
        new ShippingSettings(
            proxies, releaseOn, compression, bytesPerSecondMax, diffBytesPerSecondMax, former));
  }

  List<Change> changesTo(VolumeLogSettings later) {
    Map<String, String> then = later.displayValues();
    List<Change> changes = new ArrayList<>();
    displayValues()
        .forEach((setting, now) -> {
          if (!now.equals(then.get(setting)))
            changes.add(new Change(setting, now, then.get(setting)));
        });
    return changes;
  }

  /** All settings in human-readable form, keyed by option name, in a fixed order. */
  public Map<String, String> displayValues() {
    Map<String, String> words = new LinkedHashMap<>();
    words.put("proxy", proxies.isEmpty() ? "none" : String.join(", ", proxies));
    words.put("release-on", releaseOn.externalName());
    words.put("compression", compression.toString());
    words.put("log-rate-limit", rate(bytesPerSecondMax));
    words.put("diff-rate-limit", rate(diffBytesPerSecondMax));
    words.put("cut-interval", Plan.formatDuration(Duration.ofSeconds(cutSeconds)));
    words.put("on-log-full", onLogFull.externalName());
    return words;
  }

  private static String rate(long bytesPerSecond) {
    return bytesPerSecond == 0 ? "none" : Plan.formatBytes(bytesPerSecond) + "/s";
  }
}
