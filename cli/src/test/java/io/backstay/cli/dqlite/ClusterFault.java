package io.backstay.cli.dqlite;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Ways to break a dqlite cluster. Afterwards, no node runs. */
enum ClusterFault {
  /** All hosts lose power at the same time. */
  ALL_KILLED {
    @Override
    List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception {
      cluster.kill(nodes);
      return nodes;
    }
  },
  /** Only the minimum number of disks that still hold all acknowledged data is left. */
  DISKS_LOST {
    @Override
    List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception {
      int leader = cluster.leader();
      cluster.kill(nodes);
      List<Integer> left = new ArrayList<>(nodes);
      left.remove((Integer) leader);
      return left.subList(0, nodes.size() - nodes.size() / 2);
    }
  },
  /** The nodes die while they write a snapshot. */
  DURING_SNAPSHOT {
    @Override
    List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception {
      cluster.valueBytes(30_000);
      cluster.writeUntil(
          "a node writes a snapshot",
          () -> nodes.stream().anyMatch(node -> hasFile(cluster.home(node), "tmp-snapshot")));
      cluster.kill(nodes);
      cluster.valueBytes(10);
      return nodes;
    }
  },
  /** One node stopped long before the others, so its data is not the newest. */
  ONE_OLDER {
    @Override
    List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception {
      int older = nodes.getFirst();
      cluster.kill(List.of(older));
      cluster.write(50);
      cluster.kill(cluster.running());
      return nodes.subList(0, nodes.size() - nodes.size() / 2);
    }
  },
  /** A leader hangs. The others elect a new one and continue; the old leader has an older term. */
  LEADER_HANGS {
    @Override
    List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception {
      int leader = cluster.leader();
      cluster.freeze(leader);
      cluster.write(20);
      cluster.kill(nodes);
      return nodes;
    }
  },
  /** One node's log is truncated, and another's is damaged in the middle. */
  TORN_SEGMENTS {
    @Override
    List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception {
      cluster.kill(nodes);
      overwrite(newest(cluster.home(nodes.get(0)), "open-"), 20_000);
      overwrite(newest(cluster.home(nodes.get(1)), "0000"), 200);
      return nodes;
    }
  },
  /** A node that is missing its second-to-last segment would write wrong data. */
  MISSING_SEGMENTS {
    @Override
    List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception {
      cluster.kill(nodes);
      Files.delete(newest(cluster.home(nodes.get(0)), "0000"));
      return nodes;
    }
  },
  /** "closed segment is past last snapshot": the program refuses to start with such files. */
  PAST_LAST_SNAPSHOT {
    @Override
    List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception {
      cluster.kill(nodes);
      for (int node : nodes.subList(0, nodes.size() / 2)) {
        Path home = cluster.home(node);
        for (Path file : files(home, "snapshot-")) Files.delete(file);
        Files.delete(files(home, "0000").getFirst());
      }
      return nodes;
    }
  },
  /** Without its metadata files, a node takes part in elections as if it were new. */
  METADATA_LOST {
    @Override
    List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception {
      cluster.kill(nodes);
      for (int node : nodes)
        for (Path file : files(cluster.home(node), "metadata")) Files.delete(file);
      return nodes;
    }
  },
  /** A snapshot of each node is damaged. */
  SNAPSHOT_DAMAGED {
    @Override
    List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception {
      cluster.kill(nodes);
      for (int node : nodes.subList(0, nodes.size() / 2))
        for (Path file : files(cluster.home(node), "snapshot-"))
          if (!file.toString().endsWith(".meta")) overwrite(file, 300);
      return nodes;
    }
  };

  /** Breaks the cluster, and returns the nodes whose directories are left. */
  abstract List<Integer> inject(DqliteCluster cluster, List<Integer> nodes) throws Exception;

  static boolean hasFile(Path home, String prefix) {
    try {
      return !files(home, prefix).isEmpty();
    } catch (IOException e) {
      return false;
    }
  }

  /** Sorted by name. */
  static List<Path> files(Path home, String prefix) throws IOException {
    try (Stream<Path> all = Files.list(home)) {
      return all.filter(file -> file.getFileName().toString().startsWith(prefix)).sorted().toList();
    }
  }

  private static Path newest(Path home, String prefix) throws IOException {
    List<Path> files = files(home, prefix);
    return prefix.equals("open-") ? files.getFirst() : files.getLast();
  }

  private static void overwrite(Path file, int offset) throws IOException {
    byte[] damage = "damaged!".repeat(4).getBytes(StandardCharsets.US_ASCII);
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(damage), offset);
    }
  }
}
