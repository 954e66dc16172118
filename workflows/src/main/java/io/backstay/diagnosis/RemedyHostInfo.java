package io.backstay.diagnosis;

import java.util.List;
import java.util.function.Function;

/**
 * Facts about a host that the group's servers do not report.
 *
 * @param restoreDirectory directory to which a restore may write without a grant
 * @param startStepsByServer returns the steps that restart the named server
 * @param buckets names of the group's buckets, which are known even if all archives are lost
 */
public record RemedyHostInfo(
    String restoreDirectory,
    Function<String, List<RemedyStep>> startStepsByServer,
    List<String> buckets) {
  public RemedyHostInfo(
      String restoreDirectory, Function<String, List<RemedyStep>> startStepsByServer) {
    this(restoreDirectory, startStepsByServer, List.of());
  }

  /** Used by workers, which cannot see server processes. */
  public static final RemedyHostInfo UNKNOWN =
      new RemedyHostInfo("/var/tmp", _ -> List.of(new RemedyStep.StartServers(List.of())));

  List<RemedyStep> startSteps(String server) {
    return startStepsByServer.apply(server);
  }
}
