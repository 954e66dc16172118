package io.backstay.activity;

import io.backstay.dqlite.ClusterMember;
import io.backstay.dqlite.Configuration;
import io.backstay.dqlite.CopyReader;
import io.backstay.dqlite.Newest;
import io.backstay.dqlite.NodeCopy;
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
import io.backstay.wire.DqliteFile;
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
 * Copies the directories of all nodes to this host, builds new ones as {@code backstay dqlite
 * recover} does, and sends them back.
 *
 * @param beat called after each part is transferred; may throw to abort
 */
record DqliteClusters(ServerCalls calls, Runnable beat) {
  private static final int TRIES = 3;

  /**
   * @param work an empty directory on this host
   */
  DqliteActivities.Prepared prepare(DqliteActivities.Nodes nodes, Path work)
      throws IOException, RefusedException {
    rollBack(nodes); // Removes the directories of an earlier attempt.
    List<Reply.DqliteFound> found = new ArrayList<>();
    List<Path> directories = new ArrayList<>();
    for (DqlitePlace place : nodes.places()) {
      Path copy = Files.createDirectories(work.resolve("copies").resolve("" + found.size()));
      found.add(copy(place, copy));
      directories.add(copy);
    }
    Newest alone = newest(directories);
    List<String> addresses = addresses(nodes.places(), alone);
    // Name each copy after its node's address, so the copy counts as a vote even without info.yaml.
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
      Reply.DqliteFound dqliteFound = found.get(i);
      for (Recovery.Made one : made)
        if (one.node().address().equals(address))
          send(one.directory(), server, dqliteFound.path(), nodes.run());
      exchanged.add(
          new DqliteExchange.Node(server, dqliteFound.path(), address, dqliteFound.state()));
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
    for (DqliteFile file : found.files()) {
      try (var out = Files.newOutputStream(copy.resolve(file.name()))) {
        long offset = 0;
        while (offset < file.sizeBytes()) {
          var read = new DqliteCommand.ReadDqlite(found.path(), file.name(), offset);
          Bytes part = ask(place.server(), read, Reply.DqlitePart.class).bytes();
          if (part.size() == 0) break; // The file shrank; the node's state will show this.
          out.write(part.toArray());
          offset += part.size();
          beat.run();
        }
      }
    }
    return found;
  }

  /** Retries a command after a lost connection, so that a long transfer need not start over. */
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
                Refusal.of(RefusalCode.CORRUPT, "none of the nodes has usable data")
                    .next(
                        "copy the directories to one host, then run 'backstay dqlite inspect'"
                            + " to see the damage")));
  }

  /**
   * Uses the user's input, a directory's files or its host to determine which node the directory
   * belongs to.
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
            Refusal.of(
                    RefusalCode.BAD_INPUT,
                    "cannot determine which cluster node this directory belongs to")
                .attempted("recover %s at %s".formatted(place.path(), place.server()))
                .found("the nodes " + String.join(", ", members.stream().sorted().toList()))
                .next("prefix the path with the node's address: ADDRESS=NODE:/path"));
      addresses.add(address);
    }
    if (new HashSet<>(addresses).size() == addresses.size()) return addresses;
    throw new RefusedException(
        Refusal.of(RefusalCode.BAD_INPUT, "two directories belong to the same node")
            .found(String.join(", ", addresses))
            .next("specify one directory per node"));
  }

  private static Optional<String> onHost(Configuration cluster, String host) {
    List<String> there =
        cluster.members().stream()
            .map(ClusterMember::address)
            .filter(address -> address.startsWith(host + ":"))
            .toList();
    return there.size() == 1 ? Optional.of(there.getFirst()) : Optional.empty();
  }

  /** The previous membership if all nodes survive; otherwise the survivors, all as voters. */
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
    return "%d of %d nodes remain (%s); the newest data ends at %s"
        .formatted(
            addresses.size(),
            newest.configuration().members().size(),
            String.join(", ", addresses),
            newest.position());
  }

  private static String loses(Newest newest) {
    return switch (newest.acknowledged()) {
      case ALL ->
          "nothing: the old directories are kept, and the new ones contain all acknowledged"
              + " changes";
      case UNCONFIRMED ->
          "nothing, unless files were deleted from the directory; deletions cannot be"
              + " detected with only one node";
      case UNKNOWN ->
          "the last acknowledged changes, if they exist only on the missing nodes: %d of %d voters have a complete copy; %d are needed to rule this out"
              .formatted(
                  newest.wholeVoters().size(),
                  newest.configuration().voters().size(),
                  newest.votersNeeded());
      case SPLIT ->
          throw new IllegalStateException("a split cluster should have been refused earlier");
      case INCOMPLETE -> "acknowledged changes, because part of the log is lost on all nodes";
    };
  }

  void setAside(DqliteExchange exchange, String originalRunId, Optional<Signed> grant) {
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

  void rollBack(DqliteActivities.Nodes nodes) {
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
