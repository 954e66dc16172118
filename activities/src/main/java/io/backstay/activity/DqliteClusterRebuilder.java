package io.backstay.activity;

import io.backstay.dqlite.ClusterConfiguration;
import io.backstay.dqlite.ClusterMember;
import io.backstay.dqlite.ClusterRebuilder;
import io.backstay.dqlite.NodeDirectoryCopy;
import io.backstay.dqlite.NodeDirectoryReader;
import io.backstay.dqlite.NodeRole;
import io.backstay.dqlite.RaftPosition;
import io.backstay.dqlite.RecoverableState;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.SignedContent;
import io.backstay.wire.DqliteDirectorySwap;
import io.backstay.wire.DqliteFile;
import io.backstay.wire.DqliteNodeLocation;
import io.backstay.wire.DqliteRecoveryCommand;
import io.backstay.wire.Reply;
import io.temporal.failure.ApplicationFailure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Copies the directories of all nodes to this host, builds new ones as {@code backstay dqlite
 * recover} does, and sends them back.
 */
final class DqliteClusterRebuilder {
  private static final int TRIES = 3;

  private final ActivityRpcClient calls;
  private final Runnable heartbeat;

  /**
   * @param heartbeat called after each part is transferred; may throw to abort
   */
  DqliteClusterRebuilder(ActivityRpcClient calls, Runnable heartbeat) {
    this.calls = calls;
    this.heartbeat = heartbeat;
  }

  /**
   * @param work an empty directory on this host
   */
  DqliteRecoveryActivities.PreparedRecovery prepare(
      DqliteRecoveryActivities.ClusterSpec clusterSpec, Path work)
      throws IOException, BackstayException {
    rollBack(clusterSpec); // Removes the directories of an earlier attempt.
    List<Reply.DqliteDirectoryInfo> found = new ArrayList<>();
    List<Path> directories = new ArrayList<>();
    for (DqliteNodeLocation place : clusterSpec.places()) {
      Path copy = Files.createDirectories(work.resolve("copies").resolve("" + found.size()));
      found.add(copy(place, copy));
      directories.add(copy);
    }
    RecoverableState alone = newest(directories);
    List<String> addresses = addresses(clusterSpec.places(), alone);
    // Name each copy after its node's address, so the copy counts as a vote even without info.yaml.
    for (int i = 0; i < addresses.size(); i++)
      directories.set(
          i, Files.move(directories.get(i), directories.get(i).resolveSibling(addresses.get(i))));
    RecoverableState recoverableState = newest(directories).requireOneCluster();
    ClusterConfiguration members = members(recoverableState.configuration(), addresses);
    List<ClusterRebuilder.RebuiltNode> made =
        ClusterRebuilder.write(recoverableState, members, work.resolve("ready"));
    List<DqliteDirectorySwap.Node> exchanged = new ArrayList<>();
    for (int i = 0; i < addresses.size(); i++) {
      String address = addresses.get(i);
      String server = clusterSpec.places().get(i).server();
      Reply.DqliteDirectoryInfo directoryInfo = found.get(i);
      for (ClusterRebuilder.RebuiltNode node : made)
        if (node.node().address().equals(address))
          send(node.directory(), server, directoryInfo.path(), clusterSpec.run());
      exchanged.add(
          new DqliteDirectorySwap.Node(
              server, directoryInfo.path(), address, directoryInfo.state()));
    }
    RaftPosition end = ClusterRebuilder.rebuiltLogEnd(recoverableState);
    return new DqliteRecoveryActivities.PreparedRecovery(
        new DqliteDirectorySwap(
            clusterSpec.cluster(), clusterSpec.run(), end.term(), end.index(), exchanged),
        describeState(recoverableState, addresses),
        describeLoss(recoverableState),
        recoverableState.completeness() == RecoverableState.Completeness.ALL);
  }

  private Reply.DqliteDirectoryInfo copy(DqliteNodeLocation place, Path copy) throws IOException {
    Reply.DqliteDirectoryInfo found =
        call(
            place.server(),
            new DqliteRecoveryCommand.ExamineNodeDirectory(place.path()),
            Reply.DqliteDirectoryInfo.class);
    for (DqliteFile file : found.files()) {
      try (var out = Files.newOutputStream(copy.resolve(file.name()))) {
        long offset = 0;
        while (offset < file.sizeBytes()) {
          var read = new DqliteRecoveryCommand.ReadNodeFile(found.path(), file.name(), offset);
          Bytes part = call(place.server(), read, Reply.DqliteFileChunk.class).bytes();
          if (part.size() == 0) break; // The file shrank; the node's state will show this.
          out.write(part.toArray());
          offset += part.size();
          heartbeat.run();
        }
      }
    }
    return found;
  }

  /** Retries a command after a lost connection, so that a long transfer need not start over. */
  private <T extends Reply> T call(
      String server, DqliteRecoveryCommand command, Class<T> expected) {
    for (int tries = 1; ; tries++) {
      try {
        return calls.call(server, command, expected);
      } catch (ApplicationFailure e) {
        if (e.isNonRetryable() || tries == TRIES) throw e;
      }
    }
  }

  private RecoverableState newest(List<Path> directories) throws IOException, BackstayException {
    List<NodeDirectoryCopy> copies = new ArrayList<>();
    for (Path directory : directories) {
      copies.add(NodeDirectoryReader.read(directory));
      heartbeat.run();
    }
    return RecoverableState.assemble(copies)
        .orElseThrow(() ->
            ErrorCode.CORRUPT
                .exception("none of the nodes has usable data")
                .next(
                    "copy the directories to one host, then run 'backstay dqlite inspect'"
                        + " to see the damage"));
  }

  /**
   * Uses the user's input, a directory's files or its host to determine which node the directory
   * belongs to.
   */
  private static List<String> addresses(
      List<DqliteNodeLocation> places, RecoverableState recoverableState) throws BackstayException {
    List<String> addresses = new ArrayList<>();
    for (int i = 0; i < places.size(); i++) {
      DqliteNodeLocation place = places.get(i);
      Optional<String> reported =
          recoverableState.copies().get(i).node().map(ClusterMember::address);
      String address =
          Optional.ofNullable(place.address())
              .or(() -> reported)
              .or(() -> onHost(recoverableState.configuration(), place.host()))
              .orElse("");
      Set<String> members =
          recoverableState.configuration().members().stream()
              .map(ClusterMember::address)
              .collect(Collectors.toSet());
      if (!members.contains(address))
        throw ErrorCode.BAD_INPUT
            .exception("cannot determine which cluster node this directory belongs to")
            .attempted("recover %s at %s".formatted(place.path(), place.server()))
            .found("the nodes " + String.join(", ", members.stream().sorted().toList()))
            .next("prefix the path with the node's address: ADDRESS=HOST:/path");
      addresses.add(address);
    }
    if (new HashSet<>(addresses).size() == addresses.size()) return addresses;
    throw ErrorCode.BAD_INPUT
        .exception("two directories belong to the same node")
        .found(String.join(", ", addresses))
        .next("specify one directory per node");
  }

  private static Optional<String> onHost(ClusterConfiguration cluster, String host) {
    List<String> there =
        cluster.members().stream()
            .map(ClusterMember::address)
            .filter(address -> address.startsWith(host + ":"))
            .toList();
    return there.size() == 1 ? Optional.of(there.getFirst()) : Optional.empty();
  }

  /** The previous membership if all nodes survive; otherwise the survivors, all as voters. */
  private static ClusterConfiguration members(ClusterConfiguration former, List<String> addresses) {
    if (addresses.size() == former.members().size()) return former;
    return new ClusterConfiguration(
        former.members().stream()
            .filter(member -> addresses.contains(member.address()))
            .map(member -> new ClusterMember(member.id(), member.address(), NodeRole.VOTER))
            .toList());
  }

  private void send(Path made, String server, String path, String run) throws IOException {
    List<Path> files;
    try (Stream<Path> all = Files.list(made)) {
      files = all.toList();
    }
    for (Path file : files) {
      long offset = 0;
      try (var in = Files.newInputStream(file)) {
        do {
          Bytes part = Bytes.of(in.readNBytes(DqliteRecoveryCommand.PART_BYTES));
          var write =
              new DqliteRecoveryCommand.WriteRecoveredFile(
                  path, run, file.getFileName().toString(), offset, part);
          call(server, write, Reply.Done.class);
          offset += part.size();
          heartbeat.run();
        } while (offset < Files.size(file));
      }
    }
  }

  private static String describeState(RecoverableState recoverableState, List<String> addresses) {
    return "%d of %d nodes remain (%s); the newest data ends at %s"
        .formatted(
            addresses.size(),
            recoverableState.configuration().members().size(),
            String.join(", ", addresses),
            recoverableState.endPosition());
  }

  private static String describeLoss(RecoverableState recoverableState) {
    return switch (recoverableState.completeness()) {
      case ALL ->
          "nothing: the old directories are kept, and the new ones contain all acknowledged"
              + " changes";
      case UNCONFIRMED ->
          "nothing, unless files were deleted from the directory; deletions cannot be"
              + " detected with only one node";
      case UNKNOWN ->
          "the last acknowledged changes, if they exist only on the missing nodes: %d of %d voters have a complete copy; %d are needed to rule this out"
              .formatted(
                  recoverableState.intactVoters().size(),
                  recoverableState.configuration().voters().size(),
                  recoverableState.voterCopiesNeeded());
      case SPLIT ->
          throw new IllegalStateException("a split cluster should have been refused earlier");
      case INCOMPLETE -> "acknowledged changes, because part of the log is lost on all nodes";
    };
  }

  void quarantine(
      DqliteDirectorySwap exchange, String originalRunId, Optional<SignedContent> grant) {
    for (int i = 0; i < exchange.nodes().size(); i++) {
      var quarantine =
          new DqliteRecoveryCommand.QuarantineOldDirectory(exchange, i, originalRunId, grant);
      call(exchange.nodes().get(i).server(), quarantine, Reply.Done.class);
      heartbeat.run();
    }
  }

  void install(DqliteDirectorySwap exchange) {
    for (DqliteDirectorySwap.Node node : exchange.nodes()) {
      var install =
          new DqliteRecoveryCommand.InstallRecoveredDirectory(node.path(), exchange.run());
      call(node.server(), install, Reply.Done.class);
      heartbeat.run();
    }
  }

  void rollBack(DqliteRecoveryActivities.ClusterSpec clusterSpec) {
    for (DqliteNodeLocation place : clusterSpec.places()) {
      var back = new DqliteRecoveryCommand.RollBackNodeDirectory(place.path(), clusterSpec.run());
      call(place.server(), back, Reply.Done.class);
      heartbeat.run();
    }
  }

  static void deleteRecursively(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) Files.delete(file);
    }
  }
}
