package io.backstay.diagnosis;

import java.util.List;
import java.util.function.Function;

/**
 * Facts about a host that the group's servers do not report.
 *
 * @param restores directory to which a restore may write without a grant
 * @param starting returns the steps that restart the named server
 * @param buckets names of the group's buckets, which are known even if all archives are lost
 */
public record Site(String restores, Function<String, List<Step>> starting, List<String> buckets) {
  public Site(String restores, Function<String, List<Step>> starting) {
    this(restores, starting, List.of());
  }

  /** Used by workers, which cannot see server processes. */
  public static final Site UNKNOWN = new Site("/var/tmp", _ -> List.of(new Step.Up(List.of())));

  List<Step> start(String server) {
    return starting.apply(server);
  }
}
