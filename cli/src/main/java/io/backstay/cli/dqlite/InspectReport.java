package io.backstay.cli.dqlite;

import io.backstay.dqlite.ClusterMember;
import io.backstay.dqlite.Damage;
import io.backstay.dqlite.Newest;
import io.backstay.dqlite.Newest.Acknowledged;
import io.backstay.dqlite.NodeCopy;
import io.backstay.dqlite.NodeRole;
import io.backstay.dqlite.Position;
import io.backstay.dqlite.SplitCluster;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Describes the copies of a cluster's node directories.
 *
 * @param newest the newest state that can be built by combining all copies; null if there is none
 */
record InspectReport(@Nullable State newest, List<Copy> copies) {

  /**
   * @param directories directories of the copies that contain this state
   * @param acknowledged whether the state contains all changes that the cluster acknowledged
   * @param votersNeeded number of intact voter copies needed to prove that no acknowledged change
   *     is missing
   * @param split null if all copies belong to the same cluster
   */
  record State(
      long term,
      long index,
      List<String> directories,
      List<Node> members,
      Acknowledged acknowledged,
      int votersNeeded,
      List<String> wholeVoters,
      @Nullable Split split) {
    static State of(Newest newest) {
      return new State(
          newest.position().term(),
          newest.position().index(),
          newest.newestCopies().stream().map(copy -> copy.directory().toString()).toList(),
          newest.configuration().members().stream().map(Node::of).toList(),
          newest.acknowledged(),
          newest.votersNeeded(),
          newest.wholeVoters().stream().map(ClusterMember::address).toList(),
          newest.split().map(Split::of).orElse(null));
    }
  }

  /**
   * Describes copies that have diverged into two clusters.
   *
   * @param index first log index at which the clusters differ
   * @param recovered directories of the recovered cluster
   * @param old directories of old nodes that continued separately
   */
  record Split(long index, List<String> recovered, List<String> old) {
    static Split of(SplitCluster split) {
      return new Split(split.index(), names(split.recovered()), names(split.old()));
    }

    private static List<String> names(List<NodeCopy> copies) {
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
  record Copy(
      String directory,
      @Nullable Node node,
      long electionTerm,
      long lastTerm,
      long lastIndex,
      Long snapshotIndex,
      String log,
      boolean isDamaged,
      List<Damage> damages) {
    static Copy of(NodeCopy copy) {
      Position end = copy.end();
      return new Copy(
          copy.directory().toString(),
          copy.node().map(Node::of).orElse(null),
          copy.term(),
          end.term(),
          end.index(),
          copy.snapshotIndex().orElse(null),
          copy.logText(),
          copy.isDamaged(),
          copy.damages());
    }
  }

  static InspectReport of(List<NodeCopy> copies, Optional<Newest> newest) {
    return new InspectReport(
        newest.map(State::of).orElse(null),
        newest.map(Newest::copies).orElse(copies).stream().map(Copy::of).toList());
  }

  boolean isGood() {
    return newest != null
        && List.of(Acknowledged.ALL, Acknowledged.UNCONFIRMED).contains(newest.acknowledged())
        && copies.stream().noneMatch(Copy::isDamaged);
  }
}
