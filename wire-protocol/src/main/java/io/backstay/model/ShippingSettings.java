package io.backstay.model;

import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Settings for sending the log of a volume to its archives: proxies, compression, limits.
 *
 * @param proxies server names, in the order in which the storage server tries them; if empty, the
 *     log is not sent
 * @param releaseOn servers that must have stored the log before the storage server discards it
 * @param compression how wdiffs are compressed
 * @param bytesPerSecondMax maximum rate at which the storage server sends log; 0 for no limit
 * @param diffBytesPerSecondMax maximum rate of diffs from a proxy to an archive; 0 for no limit
 * @param formerProxies proxies that were removed. They receive no more log, but still send their
 *     diffs to the archives
 */
public record ShippingSettings(
    List<String> proxies,
    LogReleasePolicy releaseOn,
    Compression compression,
    long bytesPerSecondMax,
    Long diffBytesPerSecondMax,
    List<String> formerProxies) {
  public ShippingSettings(
      List<String> proxies,
      LogReleasePolicy releasePolicy,
      Compression compression,
      long bytesPerSecondMax,
      Long diffBytesPerSecondMax) {
    this(proxies, releasePolicy, compression, bytesPerSecondMax, diffBytesPerSecondMax, List.of());
  }

  public static final ShippingSettings NONE =
      new ShippingSettings(List.of(), LogReleasePolicy.PROXY, Compression.DEFAULT, 0, 0L);

  public ShippingSettings {
    proxies = List.copyOf(proxies);
    releaseOn = Objects.requireNonNullElse(releaseOn, LogReleasePolicy.PROXY);
    compression = Objects.requireNonNullElse(compression, Compression.DEFAULT);
    diffBytesPerSecondMax = Objects.requireNonNullElse(diffBytesPerSecondMax, 0L);
    formerProxies = List.copyOf(formerProxies);
    List<String> all = Stream.concat(proxies.stream(), formerProxies.stream()).toList();
    for (String proxy : all) Names.requireValid("server", proxy);
    if (all.stream().distinct().count() != all.size())
      throw new IllegalArgumentException("a proxy appears twice in " + all);
    if (bytesPerSecondMax < 0 || diffBytesPerSecondMax < 0)
      throw new IllegalArgumentException(
          "rate limits must not be negative; got %d and %d"
              .formatted(bytesPerSecondMax, diffBytesPerSecondMax));
  }

  /** All proxies that may hold diffs of the volume. */
  public List<String> allProxies() {
    return Stream.concat(proxies.stream(), formerProxies.stream()).toList();
  }

  ShippingSettings withoutProxy(String proxy) {
    return new ShippingSettings(
        proxies.stream().filter(proxyName -> !proxyName.equals(proxy)).toList(),
        releaseOn,
        compression,
        bytesPerSecondMax,
        diffBytesPerSecondMax,
        formerProxies.stream().filter(proxyName -> !proxyName.equals(proxy)).toList());
  }

  /** The default settings, with these proxies. */
  public static ShippingSettings defaults(List<String> proxies) {
    return new ShippingSettings(proxies, LogReleasePolicy.PROXY, Compression.DEFAULT, 0, 0L);
  }
}
