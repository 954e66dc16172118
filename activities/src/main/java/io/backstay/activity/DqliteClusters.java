package io.backstay.activity;

import io.backstay.dqlite.ClusterMember;
import io.backstay.dqlite.Configuration;
import io.backstay.dqlite.CopyReader;
import io.backstay.dqlite.Newest;
import io.backstay.dqlite.NodeCopy;
import io.backstay.dqlite.NodeHome;
import io.backstay.dqlite.NodeRole;
import io.backstay.dqlite.Position;
import io.backstay.dqlite.Recovery;
import io.backstay.model.Bytes;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.wire.DqliteCommand;
import io.backstay.wire.DqliteExchange;
import io.backstay.wire.DqlitePlace;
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
 * Copies the directories of all nodes to this machine, makes new ones as {@code backstay raft
 * recover} does, and sends them back.
 */
final class DqliteClusters {
  private static final int TRIES = 3;

  private final ServerCalls calls;
  private final Runnable beat;

  /**
   * @param beat called after each part; throws to stop
   */
  DqliteClusters(ServerCalls calls, Runnable beat) {
    this.calls = calls;
    this.beat = beat;
  }

  /**
   * @param work an empty directory of this machine
   */
  DqliteActivities.Prepared prepare(DqliteActivities.Nodes nodes, Path work)
      throws IOException, RefusedException {
    putBack(nodes); // Removes the directories of an earlier attempt.
    List<Reply.DqliteFound> found = new ArrayList<>();
    List<Path> directories = new ArrayList<>();
    for (DqlitePlace place : nodes.places()) {
      Path copy = Files.createDirectories(work.resolve("copies").resolve("" + found.size()));
      found.add(copy(place, copy));
      directories.add(copy);
    }
    Newest alone = newest(directories);
    List<String> addresses = addresses(nodes.places(), alone);
    // A copy with the address of its node as its name counts as that node's vote, even without an
    // info.yaml.
    for (int i = 0; i < addresses.size(); i++)
      directories.set(
          i, Files.move(directories.get(i), directories.get(i).resolveSibling(addresses.get(i))));
    Newest newest = newest(directories).requireOneCluster();
    Configuration members = members(newest.configuration(), addresses);
    List<Recovery.Made> made = Recovery.write(newest, members, work.resolve("ready"));
    List<DqliteExchange.Node> exchanged = new ArrayList<>();
    for (int i = 0; i < addresses.size(); i++) {
      String address = addresses.get(i);
      String server = nodes.places().get(i).server();
      Reply.DqliteFound its = found.get(i);
      for (Recovery.Made one : made)
        if (one.node().address().equals(address))
          send(one.directory(), server, its.path(), nodes.run());
      exchanged.add(new DqliteExchange.Node(server, its.path(), address, its.state()));
    }
    Position end = Recovery.end(newest);
    return new DqliteActivities.Prepared(
        new DqliteExchange(nodes.cluster(), nodes.run(), end.term(), end.index(), exchanged),
        finding(newest, addresses),
        loses(newest),
        newest.acknowledged() == Newest.Acknowledged.ALL);
  }

  private Reply.DqliteFound copy(DqlitePlace place, Path copy) throws IOException {
    Reply.DqliteFound found =
        ask(place.server(), new DqliteCommand.FindDqlite(place.path()), Reply.DqliteFound.class);
    for (NodeHome.StoredFile file : found.files()) {
      try (var out = Files.newOutputStream(copy.resolve(file.name()))) {
        long offset = 0;
        while (offset < file.sizeBytes()) {
          var read = new DqliteCommand.ReadDqlite(found.path(), file.name(), offset);
          Bytes part = ask(place.server(), read, Reply.DqlitePart.class).bytes();
          if (part.size() == 0) break; // The node's state will show that the file has changed.
          out.write(part.toArray());
          offset += part.size();
          beat.run();
        }
      }
    }
    return found;
  }

  /** Repeats a command after a lost connection, so that a long transfer need not begin again. */
  private <T extends Reply> T ask(String server, DqliteCommand command, Class<T> expected) {
    for (int tries = 1; ; tries++) {
      try {
        return calls.ask(server, command, expected);
      } catch (ApplicationFailure e) {
        if (e.isNonRetryable() || tries == TRIES) throw e;
      }
    }
  }

  private Newest newest(List<Path> directories) throws IOException, RefusedException {
    List<NodeCopy> copies = new ArrayList<>();
    for (Path directory : directories) {
      copies.add(CopyReader.read(directory));
      beat.run();
    }
    return Newest.of(copies)
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(RefusalCode.CORRUPT, "no node has data that can be used")
                    .next(
                        "copy the directories to one machine; 'backstay raft inspect' shows the damage")));
  }

  /**
   * Finds out which node each directory belongs to: from the user's input, from its files, or from
   * the host of its server.
   */
  private static List<String> addresses(List<DqlitePlace> places, Newest newest)
      throws RefusedException {
    List<String> addresses = new ArrayList<>();
    for (int i = 0; i < places.size(); i++) {
      DqlitePlace place = places.get(i);
      Optional<String> said = newest.copies().get(i).node().map(ClusterMember::address);
      String address =
          Optional.ofNullable(place.address())
              .or(() -> said)
              .or(() -> onHost(newest.configuration(), place.host()))
              .orElse("");
      Set<String> members =
          newest.configuration().members().stream()
              .map(ClusterMember::address)
              .collect(Collectors.toSet());
      if (!members.contains(address))
        throw new RefusedException(
            Refusal.of(RefusalCode.BAD_INPUT, "it is not clear which node of the cluster this is")
                .attempted("recover %s at %s".formatted(place.path(), place.server()))
                .found("the nodes " + String.join(", ", members.stream().sorted().toList()))
                .next("write the address of the node before its path: ADDRESS=NODE:/path"));
      addresses.add(address);
    }
    if (new HashSet<>(addresses).size() == addresses.size()) return addresses;
    throw new RefusedException(
        Refusal.of(RefusalCode.BAD_INPUT, "two directories are of the same node")
            .found(String.join(", ", addresses))
            .next("give one directory for each node"));
  }

  private static Optional<String> onHost(Configuration cluster, String host) {
    List<String> there =
        cluster.members().stream()
            .map(ClusterMember::address)
            .filter(address -> address.startsWith(host + ":"))
            .toList();
    return there.size() == 1 ? Optional.of(there.getFirst()) : Optional.empty();
  }

  /**
   * All members as before, if all nodes are left. Otherwise the nodes that are left, each as a
   * voter.
   */
  private static Configuration members(Configuration former, List<String> addresses) {
    if (addresses.size() == former.members().size()) return former;
    return new Configuration(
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
          Bytes part = Bytes.of(in.readNBytes(DqliteCommand.PART_BYTES));
          var write =
              new DqliteCommand.WriteDqlite(path, run, file.getFileName().toString(), offset, part);
          ask(server, write, Reply.Done.class);
          offset += part.size();
          beat.run();
        } while (offset < Files.size(file));
      }
    }
  }

  private static String finding(Newest newest, List<String> addresses) {
    return "%d of %d nodes are left (%s); the newest data end at %s"
        .formatted(
            addresses.size(),
            newest.configuration().members().size(),
            String.join(", ", addresses),
            newest.position());
  }

  private static String loses(Newest newest) {
    return switch (newest.acknowledged()) {
      case ALL ->
          "nothing: the old directories stay, and the new ones have all acknowledged changes";
      case UNCONFIRMED ->
          "nothing, unless files were deleted from the directory, which one node alone cannot show";
      case UNKNOWN ->
          "the last acknowledged changes, if only the missing nodes have them: %d of %d voters have a whole copy, %d are needed to be sure"
              .formatted(
                  newest.wholeVoters().size(),
                  newest.configuration().voters().size(),
                  newest.votersNeeded());
      case SPLIT -> throw new IllegalStateException("two clusters were refused before");
      case INCOMPLETE -> "acknowledged changes, because a part of the log is lost on all nodes";
    };
  }

  void putAside(DqliteExchange exchange, String originalRunId, Optional<Signed> grant) {
    for (int i = 0; i < exchange.nodes().size(); i++) {
      var aside = new DqliteCommand.PutAsideDqlite(exchange, i, originalRunId, grant);
      ask(exchange.nodes().get(i).server(), aside, Reply.Done.class);
      beat.run();
    }
  }

  void install(DqliteExchange exchange) {
    for (DqliteExchange.Node node : exchange.nodes()) {
      var install = new DqliteCommand.InstallDqlite(node.path(), exchange.run());
      ask(node.server(), install, Reply.Done.class);
      beat.run();
    }
  }

  void putBack(DqliteActivities.Nodes nodes) {
    for (DqlitePlace place : nodes.places()) {
      var back = new DqliteCommand.PutBackDqlite(place.path(), nodes.run());
      ask(place.server(), back, Reply.Done.class);
      beat.run();
    }
  }

  static void deleteAll(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) Files.delete(file);
    }
  }
}
