package io.backstay.cli.dqlite;

import io.backstay.dqlite.ClusterMember;
import io.backstay.dqlite.NodeDirectoryCopy;
import io.backstay.dqlite.NodeFileDamage;
import io.backstay.dqlite.NodeRole;
import io.backstay.dqlite.RaftPosition;
import io.backstay.dqlite.RecoverableState;
import io.backstay.dqlite.RecoverableState.Completeness;
import io.backstay.dqlite.SplitBrainEvidence;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Describes the copies of a cluster's node directories.
 *
 * @param newest the newest state that can be built by combining all copies; null if there is none
 */
record InspectReport(@Nullable NewestRecoverableState newest, List<NodeCopyInfo> copies) {

  /**
   * @param directories directories of the copies that contain this state
   * @param acknowledged whether the state contains all changes that the cluster acknowledged
   * @param votersNeeded number of intact voter copies needed to prove that no acknowledged change
   *     is missing
   * @param split null if all copies belong to the same cluster
   */
  record NewestRecoverableState(
      long term,
      long index,
      List<String> directories,
      List<Node> members,
      Completeness acknowledged,
      int votersNeeded,
      List<String> wholeVoters,
      @Nullable Divergence split) {
    static NewestRecoverableState of(RecoverableState recoverableState) {
      return new NewestRecoverableState(
          recoverableState.endPosition().term(),
          recoverableState.endPosition().index(),
          recoverableState.newestCopies().stream()
              .map(copy -> copy.directory().toString())
              .toList(),
          recoverableState.configuration().members().stream().map(Node::of).toList(),
          recoverableState.completeness(),
          recoverableState.voterCopiesNeeded(),
          recoverableState.intactVoters().stream().map(ClusterMember::address).toList(),
          recoverableState.detectSplitCluster().map(Divergence::of).orElse(null));
    }
  }

  /**
   * Describes copies that have diverged into two clusters.
   *
   * @param index first log index at which the clusters differ
   * @param recovered directories of the recovered cluster
   * @param old directories of old nodes that continued separately
   */
  record Divergence(long index, List<String> recovered, List<String> old) {
    static Divergence of(SplitBrainEvidence split) {
      return new Divergence(split.index(), names(split.recovered()), names(split.old()));
    }

    private static List<String> names(List<NodeDirectoryCopy> copies) {
      return copies.stream().map(copy -> copy.directory().toString()).toList();
    }
  }

  /**
   * @param id a decimal string, because some programs cannot handle 20-digit numbers
   */
  record Node(String id, String address, NodeRole role) {
    static Node of(ClusterMember member) {
      return new Node(member.idText(), member.address(), member.role());
    }
  }

  /**
   * @param node null if the directory does not identify its node
   * @param electionTerm last term in which the node took part in an election
   * @param snapshotIndex null without a snapshot
   * @param log first and last index of each readable part of the log
   */
  record NodeCopyInfo(
      String directory,
      @Nullable Node node,
      long electionTerm,
      long lastTerm,
      long lastIndex,
      Long snapshotIndex,
      String log,
      boolean isDamaged,
      List<NodeFileDamage> damages) {
    static NodeCopyInfo of(NodeDirectoryCopy copy) {
      RaftPosition end = copy.endPosition();
      return new NodeCopyInfo(
          copy.directory().toString(),
          copy.node().map(Node::of).orElse(null),
          copy.term(),
          end.term(),
          end.index(),
          copy.snapshotIndex().orElse(null),
          copy.formatLogRanges(),
          copy.isDamaged(),
          copy.damages());
    }
  }

  static InspectReport of(List<NodeDirectoryCopy> copies, Optional<RecoverableState> newest) {
    return new InspectReport(
        newest.map(NewestRecoverableState::of).orElse(null),
        newest.map(RecoverableState::copies).orElse(copies).stream()
            .map(NodeCopyInfo::of)
            .toList());
  }

  boolean isGood() {
    return newest != null
        && List.of(Completeness.ALL, Completeness.UNCONFIRMED).contains(newest.acknowledged())
        && copies.stream().noneMatch(NodeCopyInfo::isDamaged);
  }
}
