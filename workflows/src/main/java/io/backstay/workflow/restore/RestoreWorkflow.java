package io.backstay.workflow.restore;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.WorkResult;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.wire.Cbor;
import io.backstay.wire.GrantCodec;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Writes the image of a point to a file or block device. Works without the catalog. */
@WorkflowInterface
public interface RestoreWorkflow {
  String TYPE = "Restore";

  /**
   * Specify at most one of gid, at and label. The default is the newest point.
   *
   * @param at selects the newest point that is valid for this time
   * @param maxGap longest period of missing writes before {@code at}, such as "15m"; null for the
   *     volume's default
   * @param to {@code [HOST:]/absolute/path}
   * @param overwrite true if the target may contain data, in which case an operator has to approve
   *     the run
   * @param rateLimit such as "100MiB/s"; null for no limit
   * @param archive server name; null to use the primary archive, unless it lacks the point or
   *     another archive has a newer point
   * @param grant see {@link GrantCodec}: a signed {@link io.backstay.model.PathPermission} for the
   *     target. Without a grant, the run waits for approval, unless the target is a new file in a
   *     restore directory
   */
  record Input(
      String volume,
      Long gid,
      Instant at,
      String label,
      String maxGap,
      String to,
      Boolean overwrite,
      String rateLimit,
      String archive,
      String grant)
      implements RunInput<Result> {
    /** Temporal itself limits an id to 1000 characters. */
    private static final int TARGET_CHARACTERS_MAX = 800;

    /** Matches ids such as "restore/vol0/srv/x.img" and "restore/vol0/n1:/srv/x.img". */
    private static final Pattern ID =
        Pattern.compile("restore/[^/]+(?:/(?=[^/]+:/))?(.*)", Pattern.DOTALL);

    private static final Pattern HASH = Pattern.compile("/[0-9a-f]{32,}");

    public Input {
      Names.requireValid("volume", volume);
      overwrite = Objects.requireNonNullElse(overwrite, false);
      new PointSelector(gid, at, label, maxGap);
      HostPath.parse("target", to);
      RateParser.parse(rateLimit);
      if (archive != null) Names.requireValid("server", archive);
      GrantCodec.decode(grant);
    }

    public PointSelector pointSelector() {
      return new PointSelector(gid, at, label, maxGap);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RESTORE;
    }

    @Override
    public boolean needsGrant() {
      return overwrite;
    }

    /** The id contains the target path or its hash, so only one run at a time writes the target. */
    @Override
    public String workflowId() {
      String target = to.length() <= TARGET_CHARACTERS_MAX ? to : "/" + Cbor.hash(to);
      return "restore/" + volume + (target.startsWith("/") ? "" : "/") + target;
    }

    /** The restore target in this id; empty for other run types, or if the path was hashed. */
    public static Optional<String> destinationFromWorkflowId(String workflowId) {
      Matcher id = ID.matcher(workflowId);
      return id.matches()
          ? Optional.of(id.group(1)).filter(schedule -> !HASH.matcher(schedule).matches())
          : Optional.empty();
    }

    @Override
    public String summary() {
      return "restore of %s to %s".formatted(volume, to);
    }
  }

  /**
   * @param path the target path, prefixed with the host if the input named one
   * @param bytesWritten payload bytes written; zero ranges of an empty target are not written
   * @param sha256 always null, because a restore does not read back what it wrote
   * @param time time of the restored point
   * @param gapSeconds seconds from the point to the requested time; null if no time was requested
   * @param gapEvidence reason why the point is valid for the requested time; null if no time was
   *     requested
   * @param archive source of the data
   * @param newer a newer point at another archive, if the user explicitly chose an archive; null if
   *     there is none
   * @param unreachable the primary archive, if it was unreachable and may have a newer point;
   *     otherwise null
   */
  record Result(
      String volume,
      long gid,
      String path,
      long bytesWritten,
      long sizeBytes,
      double seconds,
      @Nullable String sha256,
      Instant time,
      Double gapSeconds,
      ChosenPoint.@Nullable StillValidReason gapEvidence,
      String archive,
      RestoreArchiveChoice.@Nullable NewerPoint newer,
      @Nullable String unreachable) {

    public static Result of(Input input, RestorePlan plan, WorkResult.Restored done) {
      return new Result(
          plan.volume(),
          done.gid(),
          input.to(),
          done.bytesWritten(),
          done.sizeBytes(),
          done.seconds(),
          null,
          plan.pointTime(),
          plan.gap().map(ChosenPoint.GapToRequestedTime::seconds).orElse(null),
          plan.gap().map(ChosenPoint.GapToRequestedTime::evidence).orElse(null),
          plan.archive(),
          plan.newer().orElse(null),
          plan.unreachable().orElse(null));
    }
  }

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
