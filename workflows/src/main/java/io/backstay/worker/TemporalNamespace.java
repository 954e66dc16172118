package io.backstay.worker;

import com.google.protobuf.util.Durations;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.namespace.v1.NamespaceConfig;
import io.temporal.api.namespace.v1.UpdateNamespaceInfo;
import io.temporal.api.workflowservice.v1.DescribeNamespaceRequest;
import io.temporal.api.workflowservice.v1.DescribeNamespaceResponse;
import io.temporal.api.workflowservice.v1.RegisterNamespaceRequest;
import io.temporal.api.workflowservice.v1.UpdateNamespaceRequest;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Temporal namespace of a group. The namespace stores the id of the group that owns it. Two
 * groups in one namespace would execute each other's runs and remove each other's schedules.
 */
final class TemporalNamespace {
  /** The namespace data key that holds the group's id. */
  static final String OWNER = "backstay-group";

  /** Key for the time until which runs are blocked while moving to another Temporal server. */
  private static final String LEAVING = "backstay-leaving-until";

  /** How long Temporal keeps the histories of completed runs. */
  static final Duration RETENTION = Duration.ofDays(30);

  private static final Logger LOG = LoggerFactory.getLogger(TemporalNamespace.class);

  private final WorkflowServiceStubs temporal;
  private final String name;
  private final String group;

  /**
   * @param group id of the group; "" for a group that does not exist yet
   */
  TemporalNamespace(WorkflowServiceStubs temporal, String name, String group) {
    this.temporal = temporal;
    this.name = name;
    this.group = group;
  }

  WorkflowServiceStubs temporal() {
    return temporal;
  }

  String name() {
    return name;
  }

  String group() {
    return group;
  }

  /**
   * Creates the namespace if it does not exist.
   *
   * @return whether this call created it
   * @throws BackstayException {@code wrong-group} if it belongs to another group
   * @throws StatusRuntimeException if Temporal cannot be reached, or if this worker is not allowed
   *     to create the missing namespace
   */
  boolean ensureExists() throws BackstayException {
    try {
      temporal
          .blockingStub()
          .registerNamespace(
              RegisterNamespaceRequest.newBuilder()
                  .setNamespace(name)
                  .setDescription("Backstay group: backups of block volumes")
                  .putData(OWNER, group)
                  .setWorkflowExecutionRetentionPeriod(Durations.fromSeconds(RETENTION.toSeconds()))
                  .build());
      LOG.info("created namespace {} with {} days of retention", name, RETENTION.toDays());
      return true;
    } catch (StatusRuntimeException e) {
      switch (e.getStatus().getCode()) {
        case ALREADY_EXISTS, PERMISSION_DENIED -> adopt();
        case UNIMPLEMENTED -> LOG.debug("this Temporal server cannot create namespaces");
        default -> throw e;
      }
      return false;
    }
  }

  /** With a shorter retention, runs would be missing from {@code run list}. */
  private void adopt() throws BackstayException {
    DescribeNamespaceResponse found = describe();
    requireOwned(found);
    boolean isMarked = owner(found).isPresent();
    long seconds = retention(found).toSeconds();
    if (isMarked && seconds >= RETENTION.toSeconds()) return;
    try {
      temporal
          .blockingStub()
          .updateNamespace(
              UpdateNamespaceRequest.newBuilder()
                  .setNamespace(name)
                  .setUpdateInfo(UpdateNamespaceInfo.newBuilder().putData(OWNER, group))
                  .setConfig(
                      NamespaceConfig.newBuilder()
                          .setWorkflowExecutionRetentionTtl(
                              Durations.fromSeconds(Math.max(seconds, RETENTION.toSeconds()))))
                  .build());
      LOG.info("namespace {} now belongs to this group", name);
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.UNAVAILABLE) throw e;
      LOG.warn(
          "cannot update namespace {} ({}): it keeps histories for {} s, and nothing prevents"
              + " another group from using it",
          name,
          e.getMessage(),
          seconds);
    }
    requireOwned(
        describe()); // If two groups claim the namespace at the same time, the last one wins.
  }

  /**
   * Prevents runs and schedules from starting in this namespace before the given time. A past time
   * lifts the restriction.
   *
   * @throws StatusRuntimeException if Temporal cannot be reached
   */
  void markMigrating(Instant until) {
    temporal
        .blockingStub()
        .updateNamespace(
            UpdateNamespaceRequest.newBuilder()
                .setNamespace(name)
                .setUpdateInfo(
                    UpdateNamespaceInfo.newBuilder()
                        .putData(OWNER, group)
                        .putData(LEAVING, until.toString()))
                .build());
  }

  /** Whether the group is moving to another Temporal server. */
  boolean isMigrating(Instant now) {
    try {
      String until = describe().getNamespaceInfo().getDataOrDefault(LEAVING, "");
      return !until.isEmpty() && now.isBefore(Instant.parse(until));
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.UNAVAILABLE) throw e;
      return false; // Some servers do not support namespaces.
    }
  }

  static Duration retention(DescribeNamespaceResponse found) {
    return Duration.ofSeconds(found.getConfig().getWorkflowExecutionRetentionTtl().getSeconds());
  }

  private DescribeNamespaceResponse describe() {
    return temporal
        .blockingStub()
        .describeNamespace(DescribeNamespaceRequest.newBuilder().setNamespace(name).build());
  }

  static Optional<String> owner(DescribeNamespaceResponse found) {
    return Optional.of(found.getNamespaceInfo().getDataOrDefault(OWNER, ""))
        .filter(owner -> !owner.isEmpty());
  }

  /**
   * Checks that no other group uses the namespace.
   *
   * @return whether the namespace exists
   * @throws BackstayException {@code wrong-group}
   * @throws StatusRuntimeException if Temporal cannot be reached
   */
  boolean requireOwned() throws BackstayException {
    try {
      requireOwned(describe());
      return true;
    } catch (StatusRuntimeException e) {
      return switch (e.getStatus().getCode()) {
        case NOT_FOUND -> false;
        case PERMISSION_DENIED, UNIMPLEMENTED -> true; // The namespace's owner is unknown.
        default -> throw e;
      };
    }
  }

  private void requireOwned(DescribeNamespaceResponse found) throws BackstayException {
    Optional<String> owner = owner(found);
    if (owner.isEmpty() || owner.get().equals(group)) return;
    throw ErrorCode.WRONG_GROUP
        .exception("Temporal namespace %s belongs to another Backstay group".formatted(name))
        .attempted("use the namespace for " + (group.isEmpty() ? "a new group" : "group " + group))
        .found("it belongs to group " + owner.get())
        .next(
            "backstay up --temporal %s --namespace ANOTHER; if that group is gone: temporal operator namespace update --namespace %s --data %s="
                .formatted(temporal.getOptions().getTarget(), name, OWNER));
  }
}
