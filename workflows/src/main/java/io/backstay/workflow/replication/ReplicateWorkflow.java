package io.backstay.workflow.replication;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Optional;

/**
 * Copies the newest point of a volume to another archive. An archive that does not have the volume
 * yet is first added as a replica. Either side may be a bucket instead: an archive then uploads its
 * points, or fetches one point.
 */
@WorkflowInterface
public interface ReplicateWorkflow {
  String TYPE = "Replicate";

  /**
   * @param to name of the archive or bucket that gets the points
   * @param archive name of the source archive or bucket; null for the volume's primary archive
   * @param rateLimit such as "100MiB/s"; null for no limit
   * @param from "newest" to fall back to copying only the newest point if diffs cannot update the
   *     destination; null for all points
   * @param seed "[HOST:]/abs/path" of a file on the destination's host that contains most of the
   *     volume's data; null to send everything
   * @param merge true to merge adjacent diffs before sending, so that only snapshots and points in
   *     use are kept; null for false
   * @param point the point to fetch from a bucket; null for the newest
   */
  record Input(
      String volume,
      String to,
      String archive,
      String rateLimit,
      String from,
      String seed,
      Boolean merge,
      PointSelector point)
      implements RunInput<Result> {
    private static final String NEWEST = "newest";

    public Input(String volume, String to, String archive, String rateLimit, String from) {
      this(volume, to, archive, rateLimit, from, null, null);
    }

    public Input(
        String volume,
        String to,
        String archive,
        String rateLimit,
        String from,
        String seed,
        Boolean merge) {
      this(volume, to, archive, rateLimit, from, seed, merge, null);
    }

    public Input {
      Names.requireValid("volume", volume);
      if (to == null)
        throw new IllegalArgumentException("'to' is missing: specify the destination archive");
      Names.requireValid("server", to);
      if (archive != null) Names.requireValid("server", archive);
      RateParser.parse(rateLimit);
      if (from != null && !from.equals(NEWEST))
        throw new IllegalArgumentException(
            "'from' must be 'newest' or omitted, not '%s'".formatted(from));
      if (seed != null) HostPath.parse("seed", seed);
    }

    public Optional<HostPath> seedPath() {
      return Optional.ofNullable(seed).map(given -> HostPath.parse("seed", given));
    }

    public PointSelector pointSelector() {
      return point == null ? PointSelector.NEWEST : point;
    }

    boolean shouldMerge() {
      return merge != null && merge;
    }

    boolean isNewestOnly() {
      return from != null;
    }

    /**
     * Equal to the input of the replication that follows a backup, so a start attaches to that run.
     */
    public static Input fromPrimary(VolumeRecord record, String to) {
      return new Input(record.volume(), to, record.primary(), null, null);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.REPLICATE;
    }

    /** The id includes the destination, so that replications to two archives can run at once. */
    @Override
    public String workflowId() {
      return "replicate/%s/%s".formatted(volume, to);
    }

    @Override
    public String summary() {
      return "replicate %s to %s".formatted(volume, to);
    }
  }

  /**
   * @param method method used to send most of the data
   * @param gid newest point that both archives have now
   * @param points number of new points at the destination
   */
  record Result(
      String volume,
      String archive,
      String to,
      WorkResult.ReplicationMethod method,
      long gid,
      int points,
      long bytesSent,
      double seconds) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
