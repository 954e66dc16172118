package io.backstay.sim.flow;

import io.backstay.model.Compression;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;

/**
 * Changes the settings of volumes and their primary archive at random times. It has its own random
 * source, so it does not affect worlds without such changes.
 */
final class SettingsMutator {
  private final boolean change;
  private final RandomGenerator random;

  /** The settings change in one in seven worlds. */
  SettingsMutator(long seed) {
    this.change = seed % 7 == 0;
    this.random = new SplittableRandom(seed);
  }

  boolean isDue() {
    return change && random.nextInt(4) == 0;
  }

  /**
   * The next version of the catalog's record.
   *
   * @param first the volume's first record, with all proxies of the group
   */
  UnaryOperator<VolumeRecord> next(VolumeRecord first) {
    List<String> proxies = someOf(first.shipping().orElseThrow().proxies());
    LogReleasePolicy releasePolicy =
        random.nextInt(3) == 0 ? LogReleasePolicy.ARCHIVE : LogReleasePolicy.PROXY;
    Compression compression = random.nextBoolean() ? Compression.NONE : Compression.DEFAULT;
    long rate = random.nextInt(6) == 0 ? 64 << 10 : 0;
    int cutSeconds = 1 + random.nextInt(8);
    int one = random.nextInt(first.allArchives().size());
    return now -> {
      String primary = now.allArchives().get(one % now.allArchives().size());
      WriteLogConfig log = now.log().orElseThrow();
      List<String> former = former(now.shipping().orElseThrow(), proxies);
      VolumeRecord next =
          now.withLogSettings(
              log.withPolicyAndCutInterval(log.onFull(), cutSeconds),
              new ShippingSettings(proxies, releasePolicy, compression, rate, 0L, former));
      // From now on, the log also goes to that archive, even if it is missing data (rule R6).
      return primary.equals(now.primary())
          ? next
          : next.withPrimary(primary).withVersion(next.version());
    };
  }

  private static List<String> former(ShippingSettings now, List<String> proxies) {
    return now.allProxies().stream().filter(proxy -> !proxies.contains(proxy)).toList();
  }

  /** A subset of the proxies, in a different order. */
  private List<String> someOf(List<String> all) {
    List<String> some = new ArrayList<>(all);
    if (some.size() > 1 && random.nextInt(3) > 0) some.remove(random.nextInt(some.size()));
    return random.nextBoolean() ? some.reversed() : some;
  }
}
