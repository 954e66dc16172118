package io.backstay.diagnosis;

import java.util.List;
import java.util.function.Function;

/**
 * Facts about a host that the group's servers do not report.
 *
 * @param restores directory to which a restore may write without a grant
 * @param starting returns the steps that restart the named server
 */
public record Site(String restores, Function<String, List<Step>> starting) {
  /** Used by workers, which cannot see server processes. */
  public static final Site UNKNOWN = new Site("/var/tmp", _ -> List.of(new Step.Up(List.of())));

  List<Step> start(String server) {
    return starting.apply(server);
  }
}
