package io.backstay.workflow.dqlite;

import io.backstay.activity.DqliteRecoveryActivities;
import io.backstay.dqlite.NodeDirectoryReplacer;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.wire.DqliteDirectorySwap;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.temporal.workflow.QueryMethod;
import io.temporal.workflow.UpdateMethod;
import io.temporal.workflow.UpdateValidatorMethod;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.List;

/**
 * Recovers a dqlite or cowsql cluster that has lost most of its nodes, on hosts that run Backstay
 * storage servers. Prepares new directories and installs them once an operator approves.
 */
@WorkflowInterface
public interface RecoverDqliteWorkflow {
  String TYPE = "RecoverDqlite";

  /**
   * @param cluster an arbitrary name that identifies the cluster in the approval
   * @param nodes the directory of each surviving node: {@code [ADDRESS=][HOST:]/absolute/path}
   */
  record Input(String cluster, List<String> nodes) implements RunInput<Result> {
    private static final int NODES_MAX = 100;

    public Input {
      Names.requireValidUnquarantined("cluster", cluster);
      if (nodes == null || nodes.isEmpty() || nodes.size() > NODES_MAX)
        throw new IllegalArgumentException("specify between 1 and 100 node directories");
      nodes = List.copyOf(nodes);
      nodes.forEach(Input::parse);
    }

    private static DqliteRecoveryPlan.NodeSpec parse(String node) {
      int equals = node.indexOf('=');
      boolean hasAddress = equals > 0 && equals < node.indexOf('/');
      HostPath hostPath =
          HostPath.parse("directory", hasAddress ? node.substring(equals + 1) : node);
      return new DqliteRecoveryPlan.NodeSpec(
          hasAddress ? node.substring(0, equals) : null, hostPath.host(), hostPath.path());
    }

    public List<DqliteRecoveryPlan.NodeSpec> nodeSpecs() {
      return nodes.stream().map(Input::parse).toList();
    }

    @Override
    public String volume() {
      return cluster;
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RECOVER;
    }

    @Override
    public String summary() {
      return "recover the dqlite cluster " + cluster;
    }
  }

  /**
   * @param address the node's address in its cluster
   * @param server storage server on the node's host
   * @param old where the node's previous directory was moved
   */
  record Node(String address, String server, String path, String old) {}

  /**
   * @param complete whether all acknowledged changes are known to be present
   * @param term last term of the log
   * @param index last index of the log
   */
  record Result(String cluster, boolean complete, long term, long index, List<Node> nodes) {
    static Result of(DqliteRecoveryActivities.PreparedRecovery made) {
      DqliteDirectorySwap exchange = made.exchange();
      return new Result(
          exchange.cluster(),
          made.isComplete(),
          exchange.endTerm(),
          exchange.endIndex(),
          exchange.nodes().stream()
              .map(node ->
                  new Node(
                      node.address(),
                      node.server(),
                      node.path(),
                      NodeDirectoryReplacer.oldPath(node.path(), exchange.run())))
              .toList());
    }
  }

  @WorkflowMethod(name = TYPE)
  Result run(Input input);

  /** The open question; null if there is none. */
  @QueryMethod(
      name = "approvalRequest",
      description = "the question that an operator must answer, or null")
  RecoverWorkflow.ApprovalRequest pendingRequest();

  @UpdateMethod(
      name = "respond",
      description =
          "approves or refuses replacing the directories: use 'backstay run approve' or"
              + " 'backstay run reject'")
  void respond(RecoverWorkflow.ApprovalResponse response);

  @UpdateValidatorMethod(updateName = "respond")
  void validateResponse(RecoverWorkflow.ApprovalResponse response);
}
