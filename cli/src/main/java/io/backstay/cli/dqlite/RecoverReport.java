package io.backstay.cli.dqlite;

import io.backstay.dqlite.ClusterRebuilder;
import io.backstay.dqlite.RaftPosition;
import io.backstay.dqlite.RecoverableState;
import java.util.List;

/**
 * The new directories, from which the nodes can start.
 *
 * @param newest the state in the new directories
 * @param term the last term in their log
 * @param index the last index in their log
 */
record RecoverReport(
    InspectReport.NewestRecoverableState newest, long term, long index, List<RecoveredNode> made) {

  /**
   * @param otherFiles files carried over from this node's copy, such as certificates
   * @param hadCopy whether there was a copy of this node
   */
  record RecoveredNode(
      InspectReport.Node node, String directory, boolean hadCopy, List<String> otherFiles) {
    static RecoveredNode of(ClusterRebuilder.RebuiltNode rebuiltNode) {
      return new RecoveredNode(
          InspectReport.Node.of(rebuiltNode.node()),
          rebuiltNode.directory().toString(),
          rebuiltNode.hadCopy(),
          rebuiltNode.otherFiles());
    }
  }

  static RecoverReport of(
      RecoverableState recoverableState, List<ClusterRebuilder.RebuiltNode> made) {
    RaftPosition end = ClusterRebuilder.rebuiltLogEnd(recoverableState);
    return new RecoverReport(
        InspectReport.NewestRecoverableState.of(recoverableState),
        end.term(),
        end.index(),
        made.stream().map(RecoveredNode::of).toList());
  }
}
