package io.backstay.worker;

import java.util.Objects;

/**
 * The settings of a worker.
 *
 * @param access connection to Temporal
 * @param namespace the group's namespace; created if it does not exist
 * @param group id of the group, to which the namespace belongs
 * @param taskQueue {@link TemporalRunClient#TASK_QUEUE} outside tests
 */
public record WorkerSettings(
    TemporalClientConfig access,
    String namespace,
    String group,
    String taskQueue,
    TemporalKind temporal) {

  /** The kind of server at the address. */
  public enum TemporalKind {
    /** A Temporal server. */
    SERVER,
    /**
     * The Java test server. It never frees a dead worker's queue, so sticky queues are disabled.
     */
    TEST_SERVER
  }

  public WorkerSettings {
    Objects.requireNonNull(access, "access");
    Objects.requireNonNull(namespace, "namespace");
    Objects.requireNonNull(group, "group");
    Objects.requireNonNull(taskQueue, "taskQueue");
    Objects.requireNonNull(temporal, "temporal");
  }

  /** Settings for a worker that connects to a real Temporal server. */
  public static WorkerSettings of(TemporalClientConfig access, String namespace, String group) {
    return new WorkerSettings(
        access, namespace, group, TemporalRunClient.TASK_QUEUE, TemporalKind.SERVER);
  }
}
